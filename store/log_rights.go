package store

import (
	"cmp"
	"context"
	"slices"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
)

// The caller's identity is in the context. The server adds it to each authenticated request; a call
// without one comes from the program itself.

// ownerOfNew returns the owner and groups of a log that the caller creates.
func ownerOfNew(ctx context.Context) (name string, groups []string) {
	p, _ := caller.In(ctx)
	return p.Name, slices.Clone(p.Groups)
}

// ownerOfNewVolume is ownerOfNew for a volume. An admin acts for the cluster, so the cluster's hosts may serve the
// volume, whatever groups the admin's token or certificate has.
func ownerOfNewVolume(ctx context.Context) (name string, groups []string) {
	name, groups = ownerOfNew(ctx)
	isAdmin := name != "" && !records.IsTenant(ctx)
	if isAdmin && !slices.Contains(groups, caller.HostsGroup) && len(groups) < caller.MaxGroups {
		groups = append(groups, caller.HostsGroup)
	}
	return name, groups
}

// giveFirstOwners gives the log of a new volume the owner and the further groups that its request names.
func (s *Store) giveFirstOwners(ctx context.Context, log *schema.LogRecord, wanted Ownership) error {
	before := holdersOf(log.Owner, log.Groups)
	if wanted.Owner != "" && wanted.Owner != log.Owner && records.IsTenant(ctx) {
		return refuse.As(ErrForeignLog, "only an admin may create a volume for %q: leave the owner out", wanted.Owner)
	}
	log.Owner = cmp.Or(wanted.Owner, log.Owner)
	if len(wanted.Groups) == 0 {
		return nil
	}
	log.Groups = slices.Compact(slices.Sorted(slices.Values(slices.Concat(log.Groups, wanted.Groups))))
	return cmp.Or(records.CheckOwnership(Ownership{Groups: log.Groups}), s.checkTransfer(ctx, before, log))
}

// mayRenew is MayWrite for the log's present writer, by the view. If it returns false, etcd must be
// read.
func (v *View) mayRenew(ctx context.Context, w WriterRef) bool {
	p, ok := caller.In(ctx)
	if !ok {
		return true
	}
	v.core.RLock()
	defer v.core.RUnlock()
	l := v.t.find(w.Log)
	if l == nil || l.Rec == nil {
		return false
	}
	is := func(daemonID string) bool {
		d := v.t.Daemons[daemonID]
		return d != nil && d.Rec != nil && d.Rec.IsBoundTo(p.Name)
	}
	return records.IsOwnedBy(l.Rec, p) || p.Is(caller.RoleDaemon) && l.Rec.IsRecovering() &&
		(slices.ContainsFunc(l.Rec.Replicas, func(r schema.ReplicaRecord) bool { return is(r.DaemonID) }) ||
			slices.ContainsFunc(v.t.copies.CopyHolders(v.t.idOf(w.Log), l.Rec), is))
}

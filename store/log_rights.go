package store

import (
	"context"
	"fmt"
	"slices"

	caller "github.com/gravenio/graven/identity"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// The caller's identity is in the context. The server adds it to each authenticated request; a call
// without one comes from the program itself.

// callerName is part of request hashes, so that only the same caller gets a stored answer.
func callerName(ctx context.Context) string {
	p, _ := caller.In(ctx)
	return p.Name
}

// ownerOfNew returns the owner and groups of a log that the caller creates.
func ownerOfNew(ctx context.Context) (name string, groups []string) {
	p, _ := caller.In(ctx)
	return p.Name, slices.Clone(p.Groups)
}

// mayOwn returns an error unless the caller is the log's owner, in one of its groups, or an admin.
// A log without an owner belongs to the admins.
func (l *logEntries) mayOwn(ctx context.Context) error {
	p, ok := caller.In(ctx)
	if !ok || isOwnedBy(&l.rec, p) {
		return nil
	}
	return l.foreign(p)
}

func (l *logEntries) foreign(p caller.Principal) error {
	owner := "nobody, so only an admin may use it"
	if l.rec.Owner != "" {
		owner = fmt.Sprintf("%q", l.rec.Owner)
	}
	const text = "belongs to %s; %s is neither its owner nor in one of its groups %q"
	if volumeOfLogName(l.rec.Name) != "" {
		return &messageError{ErrForeignLog, fmt.Sprintf("the volume "+text, owner, p, l.rec.Groups)}
	}
	return fmt.Errorf("%w: log %s "+text, ErrForeignLog, l.rec.Name, owner, p, l.rec.Groups)
}

// isOwnedBy says whether the caller has all rights on the log.
func isOwnedBy(l *schema.LogRecord, p caller.Principal) bool {
	return p.Owns(l.Owner, l.Groups)
}

// mayWrite returns an error unless the caller may write the log: its owners may, and to recover it,
// also daemons with a replica, or with a copy of the volume that the log belongs to.
func (s *Store) mayWrite(ctx context.Context, l *logEntries, recovering bool) error {
	p, ok := caller.In(ctx)
	if !ok || isOwnedBy(&l.rec, p) {
		return nil
	}
	if !p.Is(caller.RoleDaemon) {
		return l.foreign(p)
	}
	if !recovering {
		return fmt.Errorf("%w: a daemon may open log %s only to recover it, and not take it over from a writer", ErrForeignLog, l.rec.Name)
	}
	keys := make([]string, len(l.rec.Replicas))
	for i, r := range l.rec.Replicas {
		keys[i] = schema.PrefixDaemons + r.DaemonID
	}
	for _, id := range s.view.copyHolders(l.id, &l.rec, p.Name) {
		keys = append(keys, schema.PrefixDaemons+id)
	}
	es, _, err := s.db.Read(ctx, keys...)
	if err != nil {
		return err
	}
	for _, e := range es {
		if !e.Exists() {
			continue
		}
		rec, err := txn.Decode[schema.DaemonRecord](e)
		if err != nil {
			return err
		}
		if rec.IsBoundTo(p.Name) {
			return nil
		}
	}
	return fmt.Errorf("%w: no replica of log %s, and no copy of its volume, is on a daemon of %s", ErrForeignLog, l.rec.Name, p)
}

// mayRenew is mayWrite for the log's present writer, by the view. If it returns false, etcd must be
// read.
func (v *View) mayRenew(ctx context.Context, w WriterRef) bool {
	p, ok := caller.In(ctx)
	if !ok {
		return true
	}
	v.mu.RLock()
	defer v.mu.RUnlock()
	l := v.t.find(w.Log)
	if l == nil || l.rec == nil {
		return false
	}
	is := func(daemonID string) bool {
		d := v.t.daemons[daemonID]
		return d != nil && d.rec != nil && d.rec.IsBoundTo(p.Name)
	}
	return isOwnedBy(l.rec, p) || p.Is(caller.RoleDaemon) && l.rec.IsRecovering() &&
		(slices.ContainsFunc(l.rec.Replicas, func(r schema.ReplicaRecord) bool { return is(r.DaemonID) }) ||
			slices.ContainsFunc(v.t.copyHolders(v.t.idOf(w.Log), l.rec), is))
}

// boundName returns the certificate name to which the daemon's ID must be bound, or
// ErrForeignDaemon if it is bound to another name. Without authentication the binding is not
// changed.
func boundName(ctx context.Context, d *schema.DaemonRecord, id string) (string, error) {
	p, ok := caller.In(ctx)
	if !ok || p.Via == caller.ViaNothing {
		return d.Identity, nil
	}
	if d.Identity != "" && d.Identity != p.Name {
		return "", &DaemonError{
			DaemonID: id, Err: ErrForeignDaemon,
			Detail: fmt.Sprintf("it is bound to the name %q, not to the caller %s; delete the daemon to free its ID", d.Identity, p),
		}
	}
	return p.Name, nil
}

// checkDaemonCaller returns an error if the caller is not this daemon. A daemon that registered
// without a name is bound to one when it registers again.
func checkDaemonCaller(ctx context.Context, d *schema.DaemonRecord, id string) error {
	name, err := boundName(ctx, d, id)
	if err == nil && name != d.Identity {
		return &DaemonError{DaemonID: id, Detail: "it registered without a certificate name; register again", Err: ErrLeaseExpired}
	}
	return err
}

// isDaemonCaller is checkDaemonCaller by the view. If it returns false, etcd must be read.
func (v *View) isDaemonCaller(ctx context.Context, id string) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	d := v.t.daemons[id]
	return d != nil && d.rec != nil && checkDaemonCaller(ctx, d.rec, id) == nil
}

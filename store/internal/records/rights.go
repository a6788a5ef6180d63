package records

import (
	"context"
	"fmt"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Ownership is a log's owner and groups.
type Ownership struct {
	// Owner is a client's name; "" leaves it as it is.
	Owner string
	// Groups have the owner's rights; nil leaves them as they are.
	Groups []string
}

// NameRule describes the name of an owner or a group.
const NameRule = "must have 1 to 128 letters, digits or ._@:+|=- and begin with a letter or digit, not %q"

// CheckOwnership checks the names of the owner and the groups.
func CheckOwnership(o Ownership) error {
	if o.Owner == "" && o.Groups == nil {
		return refuse.Invalid("owner", "must be set, or groups")
	}
	if len(o.Groups) > caller.MaxGroups {
		return refuse.Invalid("groups", "must be at most %d, not %d", caller.MaxGroups, len(o.Groups))
	}
	if o.Owner != "" && caller.CheckName(o.Owner) != nil {
		return refuse.Invalid("owner", NameRule, refuse.Clip(o.Owner))
	}
	for _, g := range o.Groups {
		if caller.CheckName(g) != nil {
			return refuse.Invalid("groups", NameRule, refuse.Clip(g))
		}
	}
	return nil
}

// DescribeOwnership describes the log's owner and groups.
func DescribeOwnership(l *schema.LogRecord) string {
	return fmt.Sprintf("owner %q, groups %q", l.Owner, l.Groups)
}

// MayChangeOwner returns an error unless the caller is the log's owner or an admin. Members of its
// groups could otherwise lock the owner out.
func (l *Log) MayChangeOwner(ctx context.Context) error {
	p, ok := caller.In(ctx)
	if !ok || p.Is(caller.RoleAdmin) || p.Is(caller.RoleClient) && l.Rec.Owner != "" && l.Rec.Owner == p.Name {
		return nil
	}
	if !IsOwnedBy(&l.Rec, p) {
		return l.foreign(p)
	}
	if l.Rec.Owner == "" {
		return fmt.Errorf("%w: only admins may set the owner of log %s, because it has no owner", refuse.ErrForeignLog,
			l.Rec.Name)
	}
	return fmt.Errorf("%w: only %q, who owns log %s, and admins may change its owner; "+
		"the members of its groups may not", refuse.ErrForeignLog, l.Rec.Owner, l.Rec.Name)
}

// CallerName is part of request hashes, so that only the same caller gets a stored answer.
func CallerName(ctx context.Context) string {
	p, _ := caller.In(ctx)
	return p.Name
}

// MayOwn returns an error unless the caller is the log's owner, in one of its groups, or an admin.
// A log without an owner belongs to the admins.
func (l *Log) MayOwn(ctx context.Context) error {
	p, ok := caller.In(ctx)
	if !ok || IsOwnedBy(&l.Rec, p) {
		return nil
	}
	return l.foreign(p)
}

func (l *Log) foreign(p caller.Principal) error {
	owner := "nobody, so only an admin may use it"
	if l.Rec.Owner != "" {
		owner = fmt.Sprintf("%q", l.Rec.Owner)
	}
	const text = "belongs to %s; %s is neither its owner nor in one of its groups %q"
	if view.VolumeOfLogName(l.Rec.Name) != "" {
		return refuse.As(refuse.ErrForeignLog, "the volume "+text, owner, p, l.Rec.Groups)
	}
	return fmt.Errorf("%w: log %s "+text, refuse.ErrForeignLog, l.Rec.Name, owner, p, l.Rec.Groups)
}

// IsOwnedBy says whether the caller has all rights on the log.
func IsOwnedBy(l *schema.LogRecord, p caller.Principal) bool {
	return p.Owns(l.Owner, l.Groups)
}

// MayWrite returns an error unless the caller may write the log: its owners may, and to recover it,
// also daemons with a replica, or with a copy of the volume that the log belongs to.
func (s *Reader) MayWrite(ctx context.Context, l *Log, recovering bool) error {
	p, ok := caller.In(ctx)
	if !ok || IsOwnedBy(&l.Rec, p) {
		return nil
	}
	if !p.Is(caller.RoleDaemon) {
		return l.foreign(p)
	}
	if !recovering {
		return fmt.Errorf("%w: a daemon may open log %s only to recover it, and not take it over from a writer",
			refuse.ErrForeignLog, l.Rec.Name)
	}
	keys := make([]string, len(l.Rec.Replicas))
	for i, r := range l.Rec.Replicas {
		keys[i] = schema.PrefixDaemons + r.DaemonID
	}
	for _, id := range s.CopyHoldersOf(l.ID, &l.Rec, p.Name) {
		keys = append(keys, schema.PrefixDaemons+id)
	}
	es, _, err := s.DB.Read(ctx, keys...)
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
	return fmt.Errorf("%w: no replica of log %s, and no copy of its volume, is on a daemon of %s",
		refuse.ErrForeignLog, l.Rec.Name, p)
}

// CheckOwnershipIfSet also accepts the zero value.
func CheckOwnershipIfSet(o Ownership) error {
	if o.Owner == "" && len(o.Groups) == 0 {
		return nil
	}
	return CheckOwnership(o)
}

// IsTenant reports whether the caller is a client without an admin's rights.
func IsTenant(ctx context.Context) bool {
	p, ok := caller.In(ctx)
	return ok && !p.Is(caller.RoleAdmin)
}

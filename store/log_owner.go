package store

import (
	"context"
	"fmt"
	"slices"

	caller "github.com/gravenio/graven/identity"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// Ownership is a log's owner and groups.
type Ownership struct {
	// Owner is a client's name; "" leaves it as it is.
	Owner string
	// Groups have the owner's rights; nil leaves them as they are.
	Groups []string
}

const nameRule = "must have 1 to 128 letters, digits or ._@:+|=- and begin with a letter or digit, not %q"

func (o *Ownership) check() error {
	if o.Owner == "" && o.Groups == nil {
		return invalid("owner", "must be set, or groups")
	}
	if len(o.Groups) > caller.MaxGroups {
		return invalid("groups", "must be at most %d, not %d", caller.MaxGroups, len(o.Groups))
	}
	if o.Owner != "" && caller.CheckName(o.Owner) != nil {
		return invalid("owner", nameRule, clip(o.Owner))
	}
	for _, g := range o.Groups {
		if caller.CheckName(g) != nil {
			return invalid("groups", nameRule, clip(g))
		}
	}
	return nil
}

// SetLogOwner changes the owner or the groups of a log, and so of its volume. Only the owner and
// admins may do that. ifMatch is the ModRevision that the log must have, or 0.
//
// Errors: ErrInvalid, ErrNotFound, ErrForeignLog, ErrPrecondition, ErrQuotaExceeded, ErrConflict, ErrUnavailable;
// ErrLogInUse, as an InUseError, if a client would lose rights while a writer has the log open.
func (s *Store) SetLogOwner(ctx context.Context, idOrName string, to Ownership, ifMatch int64) error {
	if err := to.check(); err != nil {
		return err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	id, err := s.resolve(ctx, idOrName) // only once: another log may take the name before a retry
	if err != nil {
		return err
	}
	return s.db.Run(ctx, "change the owner of log "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		l, err := s.readLog(ctx, id)
		if err != nil {
			return err
		}
		if err := l.mayChangeOwner(ctx); err != nil {
			return err
		}
		if ifMatch != 0 && ifMatch != l.log.ModRevision {
			return fmt.Errorf("log %s was changed: %w", l.rec.Name, ErrPrecondition)
		}
		return s.trySetLogOwner(ctx, tx, l, to)
	})
}

func (s *Store) trySetLogOwner(ctx context.Context, tx *txn.Txn, l *logEntries, to Ownership) error {
	v, err := s.ownerVolume(ctx, l)
	if err != nil {
		return err
	}
	stored, err := s.readReconciliation(ctx, v)
	if err != nil {
		return err
	}
	stored.settle(tx, func(r *schema.ReconciledRecord) { r.Owners = "" })
	next := l.rec
	if to.Owner != "" {
		next.Owner = to.Owner
	}
	if to.Groups != nil {
		next.Groups = slices.Compact(slices.Sorted(slices.Values(to.Groups)))
	}
	if next.Owner == l.rec.Owner && slices.Equal(next.Groups, l.rec.Groups) {
		return tx.Commit(ctx)
	}
	if l.writerRec != nil && !next.KeepsRightsOf(&l.rec) { // the writer would continue, but could not renew its lease
		inUse := &InUseError{LogID: l.id, Writer: l.writerRec.Writer}
		if v != nil && s.view.route(v.id).VolumeID != "" {
			return &messageError{inUse, "rights can't be taken away while " + publishedText(v.rec.Name)}
		}
		return inUse
	}
	if err := s.chargeNewHolders(ctx, tx, v, &l.rec, &next); err != nil {
		return err
	}
	tx.Journal(s.entryOfLog(l, JournalEntry{Kind: JournalLogOwnerChanged, Detail: fmt.Sprintf("to %s; before: %s", describeOwnership(&next), describeOwnership(&l.rec))}))
	tx.If(l.log.Unchanged(), l.writer.Unchanged())
	tx.Put(l.log.Key, next)
	return tx.Commit(ctx)
}

// describeOwnership describes the log's owner and groups.
func describeOwnership(l *schema.LogRecord) string {
	return fmt.Sprintf("owner %q, groups %q", l.Owner, l.Groups)
}

// mayChangeOwner returns an error unless the caller is the log's owner or an admin. Members of its
// groups could otherwise lock the owner out.
func (l *logEntries) mayChangeOwner(ctx context.Context) error {
	p, ok := caller.In(ctx)
	if !ok || p.Is(caller.RoleAdmin) || p.Is(caller.RoleClient) && l.rec.Owner != "" && l.rec.Owner == p.Name {
		return nil
	}
	if !isOwnedBy(&l.rec, p) {
		return l.foreign(p)
	}
	if l.rec.Owner == "" {
		return fmt.Errorf("%w: only admins may set the owner of log %s, because it has no owner", ErrForeignLog, l.rec.Name)
	}
	return fmt.Errorf("%w: only %q, who owns log %s, and admins may change its owner; the members of its groups may not", ErrForeignLog, l.rec.Owner, l.rec.Name)
}

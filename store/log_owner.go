package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// Ownership is a log's owner and groups.
type Ownership = records.Ownership

// SetLogOwner changes the owner or the groups of a log, and so of its volume. Only the owner and
// admins may do that. ifMatch is the ModRevision that the log must have, or 0.
//
// Errors: ErrInvalid, ErrNotFound, ErrForeignLog, ErrPrecondition, ErrQuotaExceeded, ErrConflict, ErrUnavailable;
// ErrLogInUse, as an InUseError, if a client would lose rights while a writer has the log open. Without a
// writer, that is an ErrConflict while the volume is mapped to a host.
func (s *Store) SetLogOwner(ctx context.Context, idOrName string, to Ownership, ifMatch int64) error {
	if err := records.CheckOwnership(to); err != nil {
		return err
	}
	call, cancel := s.db.Deadline(ctx)
	defer cancel()
	id, err := s.records.Resolve(call, idOrName) // only once: another log may take the name before a retry
	if err != nil {
		return err
	}
	return s.runDisplacing(ctx, "change the owner of log "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		l, err := s.records.ReadLog(ctx, id)
		if err != nil {
			return err
		}
		if err := l.MayChangeOwner(ctx); err != nil {
			return err
		}
		if ifMatch != 0 && ifMatch != l.Entry.ModRevision {
			return fmt.Errorf("log %s was changed: %w", l.Rec.Name, ErrPrecondition)
		}
		return s.trySetLogOwner(ctx, tx, l, to)
	})
}

func (s *Store) trySetLogOwner(ctx context.Context, tx *txn.Txn, l *records.Log, to Ownership) error {
	v, err := s.ownerVolume(ctx, l)
	if err != nil {
		return err
	}
	stored, err := s.records.ReadReconciliation(ctx, v)
	if err != nil {
		return err
	}
	stored.Settle(tx, func(r *schema.ReconciledRecord) { r.Owners = "" })
	next := l.Rec
	if to.Owner != "" {
		next.Owner = to.Owner
	}
	if to.Groups != nil {
		next.Groups = slices.Compact(slices.Sorted(slices.Values(to.Groups)))
	}
	if next.Owner == l.Rec.Owner && slices.Equal(next.Groups, l.Rec.Groups) {
		return tx.Commit(ctx)
	}
	if l.WriterRec != nil && !next.KeepsRightsOf(&l.Rec) { // the writer would continue, but could not renew its lease
		inUse := &InUseError{LogID: l.ID, Writer: l.WriterRec.Writer}
		if v != nil && s.view.publications.Route(v.ID).VolumeID != "" {
			return refuse.As(inUse, "%s", "rights can't be taken away while "+records.PublishedText(v.Rec.Name))
		}
		return inUse
	}
	if v != nil && !next.KeepsRightsOf(&l.Rec) {
		if err := s.publications.CheckNotMapped(ctx, tx, v); err != nil {
			return err
		}
	}
	if err := s.chargeNewHolders(ctx, tx, v, &l.Rec, &next); err != nil {
		return err
	}
	if v != nil {
		if err := s.protection.AddGroups(ctx, tx, v.ID, &l.Rec, &next); err != nil {
			return err
		}
	}
	tx.Journal(s.records.EntryOfLog(l, JournalEntry{
		Kind: JournalLogOwnerChanged, Detail: fmt.Sprintf("to %s; before: %s", records.DescribeOwnership(&next),
			records.DescribeOwnership(&l.Rec)),
	}))
	tx.If(l.Entry.Unchanged(), l.Writer.Unchanged())
	tx.Put(l.Entry.Key, next)
	v.RaiseETag(tx)
	return tx.Commit(ctx)
}

package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/internal/volumes/successor"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// A volume's writer hands the volume over to a new log without a loss; volume/handover.go has its part. The
// successor is an ordinary log with a reserved name, until one transaction puts it in the old log's place. Each step
// compares the old log's writer, so no step takes effect after the volume's next open.

// Handover names a volume, and the writer of its log.
type Handover struct {
	Volume string
	Writer WriterRef // with the log's ID

	formerCapacity int64 // of that log, as last read
}

// PrepareHandover creates the successor of a volume's log.
//
// Errors: those of CreateLog and CommitHandover; ErrNameTaken if the log has a successor.
func (s *Store) PrepareHandover(ctx context.Context, h Handover, log CreateLogRequest) (*Log, error) {
	if err := log.checkForVolume(); err != nil {
		return nil, err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	v, err := s.records.ReadVolume(ctx, h.Volume)
	if err != nil {
		return nil, err
	}
	h.Volume, log.Name = v.ID, successor.LogName(v.ID)
	return s.createLog(ctx, creation{req: log, succeeds: &h})
}

// addSuccessor completes the record of a successor. It refuses what the commit would refuse, before a guest waits.
func (s *Store) addSuccessor(ctx context.Context, tx *txn.Txn, h *Handover, rec *schema.LogRecord) error {
	v, old, err := s.readForHandover(ctx, tx, *h)
	if err != nil {
		return err
	}
	rec.Owner, rec.Groups, rec.EpochsFrom, rec.Succeeds = old.Rec.Owner, old.Rec.Groups, old.Rec.Epoch, old.ID
	h.formerCapacity = old.Rec.CapacityBytes
	return s.admitHandover(ctx, txn.Unguarded(), v, rec)
}

// readForHandover reads a volume and its log for the log's writer.
func (s *Store) readForHandover(ctx context.Context, tx *txn.Txn, h Handover) (*records.Volume, *records.Log, error) {
	v, err := s.records.ReadVolume(ctx, h.Volume)
	if err != nil {
		return nil, nil, err
	}
	l, err := s.records.ReadLog(ctx, v.Rec.LogID)
	if err != nil {
		return nil, nil, err
	}
	if err := l.MayOwn(ctx); err != nil {
		return nil, nil, err
	}
	if l.ID != h.Writer.Log {
		return nil, nil, fmt.Errorf("volume %s has the log %s, not %s: %w",
			v.Rec.Name, l.ID, refuse.Clip(h.Writer.Log), ErrPrecondition)
	}
	if err := l.CheckWriter(h.Writer); err != nil {
		return nil, nil, err
	}

	restored, err := s.records.ReadReconciliation(ctx, v)
	if err == nil && restored.Due {
		err = refuse.As(ErrConflict, "etcd was restored: first run `graven volume reconcile %s`", v.Rec.Name)
	}
	tx.If(v.Entry.Unchanged(), l.Entry.Unchanged())
	return v, l, err
}

// admitHandover checks that a volume may get a log, and gives the volume's copies that log's rules.
func (s *Store) admitHandover(
	ctx context.Context, tx *txn.Txn, v *records.Volume, next *schema.LogRecord,
) error {
	hosts, err := s.records.ReadHosts(ctx, v.ID)
	switch {
	case err != nil:
		return err
	case !v.Rec.DeletingSince.IsZero():
		return refuse.As(ErrConflict, "volume %s is being deleted", v.Rec.Name)
	case len(hosts.List.Entries) > 1:
		return refuse.As(ErrConflict, "volume %s is being migrated: repeat the change afterwards", v.Rec.Name)
	}
	return s.copies.SetRules(ctx, tx, v.ID, next.Placement)
}

// CommitHandover deletes a volume's log, and gives the volume that log's successor. The successor's writer, whose ID
// the caller names, keeps its lease, so the volume is never taken for idle. The call may be repeated.
//
// Errors: ErrNotFound; ErrForeignLog; ErrSuperseded; ErrPrecondition if the volume has another log; ErrConflict;
// NoDiskError if the volume's copies can't meet the successor's rules.
func (s *Store) CommitHandover(ctx context.Context, h Handover, next WriterRef) error {
	return s.db.Run(ctx, "hand over volume "+h.Volume, func(ctx context.Context, tx *txn.Txn) error {
		l, err := s.records.ReadLog(ctx, next.Log)
		if err != nil {
			return err
		}
		v, old, err := s.readForHandover(ctx, tx, h)
		isDone := l.Rec.Succeeds == h.Writer.Log && view.VolumeOfLogName(l.Rec.Name) != ""
		switch {
		case errors.Is(err, ErrPrecondition) && isDone:
			return nil
		case err != nil:
			return err
		case l.Rec.Succeeds != old.ID || l.Rec.EpochsFrom != old.Rec.Epoch:
			return fmt.Errorf("this writer has not prepared log %s: %w", l.ID, ErrPrecondition)
		case l.WriterRec == nil || l.WriterRec.WriterID != next.WriterID:
			return &SupersededError{LogID: l.ID, Epoch: l.Rec.Epoch}
		}
		if err := cmp.Or(s.admitHandover(ctx, tx, v, &l.Rec), s.deleteLogRecord(ctx, tx, old)); err != nil {
			return err
		}

		rec := old.Rec.HandedTo(&l.Rec)
		entry := (&logReplacement{volume: v, old: old}).entry(&rec)
		entry.Kind = JournalVolumeReconfigured
		tx.Journal(s.records.EntryOfLog(&records.Log{ID: l.ID, Rec: rec}, entry))
		v.Rec.LogID = l.ID
		tx.If(l.Entry.Unchanged(), l.Writer.Unchanged())
		tx.Delete(old.Writer.Key)
		tx.Delete(schema.PrefixLogNames + l.Rec.Name)
		tx.Put(l.Entry.Key, rec)
		tx.Put(schema.PrefixLogNames+rec.Name, schema.LogNameRecord{Header: schema.NewHeader(), LogID: l.ID})
		tx.Put(v.Entry.Key, v.Rec)
		return tx.Commit(ctx)
	})
}

// AbortHandover deletes the successor of a volume's log, if there is one. Its errors are those of CommitHandover.
func (s *Store) AbortHandover(ctx context.Context, h Handover) error {
	return s.db.Run(ctx, "abort the handover of volume "+h.Volume, func(ctx context.Context, tx *txn.Txn) error {
		v, _, err := s.readForHandover(ctx, tx, h)
		if err != nil {
			return err
		}
		if err := s.deleteSuccessor(ctx, tx, v); err != nil {
			return err
		}
		return tx.Commit(ctx)
	})
}

// deleteSuccessor deletes the log that an interrupted handover has left. A writer in that log's first epoch has
// only prepared it. A later writer is a gateway whose commit a restored etcd has forgotten.
func (s *Store) deleteSuccessor(ctx context.Context, tx *txn.Txn, v *records.Volume) error {
	l, err := s.records.ReadLog(ctx, successor.LogName(v.ID))
	switch {
	case errors.Is(err, ErrNotFound), err == nil && l.Rec.Succeeds == "":
		return nil
	case err != nil:
		return err
	case l.WriterRec != nil && !l.WriterRec.Recovering && l.Rec.Epoch > l.Rec.EpochsFrom+1:
		return &InUseError{LogID: l.ID, Writer: l.WriterRec.Writer}
	}
	tx.Delete(l.Writer.Key)
	tx.Delete(schema.PrefixLogNames + l.Rec.Name)
	return s.deleteLogRecord(ctx, tx, l)
}

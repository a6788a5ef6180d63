package store

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// protectFlatten refuses a writer that would flatten a volume with clones. ReleaseOrigins checks again.
func (s *Store) protectFlatten(ctx context.Context, tx *txn.Txn, o *opening, l *records.Log, v *records.Volume) error {
	if v == nil || o.req.Name != view.FlattenName || v.Rec.Origin == nil {
		return nil
	}
	return s.records.CheckFlattenable(ctx, tx, v, l)
}

// ReleaseOrigins makes a flattened clone an ordinary volume, and lets its origins free what they
// kept for it. w is the writer of the volume's log; its Log field is not used. checkpoint names a
// checkpoint of the volume that shares no objects. That checkpoint or a newer checkpoint must be
// registered, because a recovery starts from the registered checkpoint.
//
// If the volume is the last clone of a deleted origin, ReleaseOrigins returns that origin's ID. The
// caller removes the origin's objects from a folder or a bucket, and repeats the call with the ID as
// emptied, until the result is "". So a record names the objects until they are gone.
//
// Errors: those of ReportVolume; ErrConflict if the checkpoint is not registered, if the volume has
// clones, or if other clones need the emptied origin.
func (s *Store) ReleaseOrigins(ctx context.Context, idOrName string, w WriterRef, checkpoint, emptied string) (toEmpty string, err error) {
	if checkpoint == "" || len(checkpoint) > view.MaxCheckpoint {
		return "", refuse.Invalid("checkpoint", "must have 1 to %d bytes, not %d", view.MaxCheckpoint, len(checkpoint))
	}
	if emptied != "" {
		if err := refuse.CheckUUID("emptied_origin", emptied); err != nil {
			return "", err
		}
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	what := "release the origins of volume " + refuse.Clip(idOrName)
	try := func(change func(tx *txn.Txn, v *records.Volume) error) error {
		return s.db.Run(ctx, what, func(ctx context.Context, tx *txn.Txn) error {
			v, err := s.readFlattened(ctx, tx, idOrName, w, checkpoint)
			if err != nil || v.Rec.Origin == nil {
				return err
			}
			return change(tx, v)
		})
	}
	if emptied != "" {
		err := try(func(tx *txn.Txn, v *records.Volume) error {
			return s.tryDropOrigin(ctx, tx, v, emptied)
		})
		if err != nil {
			return "", err
		}
	}
	err = try(func(tx *txn.Txn, v *records.Volume) error {
		return s.tryReleaseOrigins(ctx, tx, v)
	})
	if last, ok := errors.AsType[*lastCloneError](err); ok {
		return last.id, nil
	}
	return "", err
}

// readFlattened reads a volume whose origins a writer wants to release. It returns an error unless
// that is safe, and otherwise adds the comparisons that guard this decision.
func (s *Store) readFlattened(
	ctx context.Context, tx *txn.Txn, idOrName string, w WriterRef, checkpoint string,
) (*records.Volume, error) {
	v, err := s.records.ReadVolume(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	report := txn.At[schema.VolumeReportRecord](schema.PrefixVolumeReports + v.ID)
	l, err := s.records.ReadLog(ctx, v.Rec.LogID, report)
	if err != nil {
		return nil, err
	}
	if err := s.records.MayWrite(ctx, l, l.Rec.IsRecovering()); err != nil {
		return nil, err
	}
	if err := l.CheckWriter(w); err != nil || v.Rec.Origin == nil {
		return v, err
	}
	if !isCheckpointSince(report.Rec.Checkpoint, checkpoint) {
		return nil, fmt.Errorf("volume %s: the registered checkpoint is %q, which may need the origins: "+
			"report checkpoint %s first: %w",
			v.Rec.Name, report.Rec.Checkpoint, refuse.Clip(checkpoint), ErrConflict)
	}
	tx.If(l.Entry.Unchanged())
	return v, s.records.CheckFlattenable(ctx, tx, v, l)
}

// isCheckpointSince reports whether a checkpoint is another one, or follows it. A name begins with
// the checkpoint's number, in 16 hexadecimal digits.
func isCheckpointSince(name, other string) bool {
	number, _, _ := strings.Cut(name, "-")
	otherNumber, _, _ := strings.Cut(other, "-")
	return name == other || len(number) == len(otherNumber) && number > otherNumber
}

func (s *Store) tryReleaseOrigins(ctx context.Context, tx *txn.Txn, v *records.Volume) error {
	if err := s.releaseOrigin(ctx, tx, v.Entry, v.Rec.Origin, v.ID, v.Rec.Name); err != nil {
		return err
	}
	next := v.Rec
	next.Origin = nil
	tx.If(v.Entry.Unchanged())
	tx.Put(v.Entry.Key, next)
	return tx.Commit(ctx)
}

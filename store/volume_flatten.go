package store

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

const (
	kindFlatten = "flatten"
	// flattenName is the writer's name of a command or an agent that flattens an idle volume.
	flattenName = "volume flatten"
)

// protectFlatten refuses a writer that would flatten a volume with clones. It must follow
// protectWaitingClones. ReleaseOrigins checks again, because older servers know neither this rule
// nor checkNotFlattening.
func (s *Store) protectFlatten(ctx context.Context, tx *txn.Txn, o *opening, l *logEntries, v *volumeEntries) error {
	if v == nil || o.req.Name != flattenName || v.rec.Origin == nil {
		return nil
	}
	return s.checkFlattenable(ctx, tx, v, l)
}

// checkNotFlattening returns an error if the volume can't be cloned, because a job or its writer
// flattens it. Otherwise it adds the comparison that no such job is created concurrently. The caller
// compares that the volume and its writer are unchanged.
func (s *Store) checkNotFlattening(ctx context.Context, tx *txn.Txn, v *snapshotVolume) error {
	if v.rec.Origin == nil {
		return nil
	}
	queues, err := s.readQueues(ctx, []string{v.id})
	if err != nil {
		return err
	}
	for _, job := range queues[0].rec.Jobs {
		if job.Kind == kindFlatten {
			return &messageError{ErrConflict, fmt.Sprintf("job %s flattens volume %s: clone the volume when the job has ended, or cancel the job", job.JobID, v.rec.Name)}
		}
	}
	if w := v.log.writerRec; w != nil && w.Name == flattenName {
		return &messageError{ErrConflict, fmt.Sprintf("volume %s is being flattened: clone it when that is done", v.rec.Name)}
	}
	tx.If(queues[0].entry.Unchanged())
	return nil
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
	if checkpoint == "" || len(checkpoint) > maxCheckpoint {
		return "", invalid("checkpoint", "must have 1 to %d bytes, not %d", maxCheckpoint, len(checkpoint))
	}
	if emptied != "" {
		if err := checkUUID("emptied_origin", emptied); err != nil {
			return "", err
		}
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	what := "release the origins of volume " + clip(idOrName)
	try := func(change func(tx *txn.Txn, v *volumeEntries) error) error {
		return s.db.Run(ctx, what, func(ctx context.Context, tx *txn.Txn) error {
			v, err := s.readFlattened(ctx, tx, idOrName, w, checkpoint)
			if err != nil || v.rec.Origin == nil {
				return err
			}
			return change(tx, v)
		})
	}
	if emptied != "" {
		err := try(func(tx *txn.Txn, v *volumeEntries) error {
			return s.tryDropOrigin(ctx, tx, v, emptied)
		})
		if err != nil {
			return "", err
		}
	}
	err = try(func(tx *txn.Txn, v *volumeEntries) error {
		return s.tryReleaseOrigins(ctx, tx, v)
	})
	if last, ok := errors.AsType[*lastCloneError](err); ok {
		return last.id, nil
	}
	return "", err
}

// readFlattened reads a volume whose origins a writer wants to release. It returns an error unless
// that is safe, and otherwise adds the comparisons that guard this decision.
func (s *Store) readFlattened(ctx context.Context, tx *txn.Txn, idOrName string, w WriterRef, checkpoint string) (*volumeEntries, error) {
	v, err := s.readVolume(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	report := txn.At[schema.VolumeReportRecord](schema.PrefixVolumeReports + v.id)
	l, err := s.readLog(ctx, v.rec.LogID, report)
	if err != nil {
		return nil, err
	}
	if err := s.mayWrite(ctx, l, l.rec.IsRecovering()); err != nil {
		return nil, err
	}
	if err := l.checkWriter(w); err != nil || v.rec.Origin == nil {
		return v, err
	}
	if !isCheckpointSince(report.Rec.Checkpoint, checkpoint) {
		return nil, fmt.Errorf("volume %s: the registered checkpoint is %q, which may need the origins: report checkpoint %s first: %w",
			v.rec.Name, report.Rec.Checkpoint, clip(checkpoint), ErrConflict)
	}
	tx.If(l.log.Unchanged())
	return v, s.checkFlattenable(ctx, tx, v, l)
}

// isCheckpointSince reports whether a checkpoint is another one, or follows it. A name begins with
// the checkpoint's number, in 16 hexadecimal digits.
func isCheckpointSince(name, other string) bool {
	number, _, _ := strings.Cut(name, "-")
	otherNumber, _, _ := strings.Cut(other, "-")
	return name == other || len(number) == len(otherNumber) && number > otherNumber
}

// checkFlattenable returns an error if the volume has clones, whose tables name the objects of its
// origins. Otherwise it adds the comparison that no clone is created concurrently.
func (s *Store) checkFlattenable(ctx context.Context, tx *txn.Txn, v *volumeEntries, l *logEntries) error {
	err := s.checkNoClones(ctx, tx, v, l)
	if errors.Is(err, ErrConflict) {
		err = fmt.Errorf("volume %s can't be flattened, because it has clones, which read the objects of its origins: flatten or delete them first: %w", v.rec.Name, ErrConflict)
	}
	return err
}

func (s *Store) tryReleaseOrigins(ctx context.Context, tx *txn.Txn, v *volumeEntries) error {
	if err := s.releaseOrigin(ctx, tx, v.volume, v.rec.Origin, v.id, v.rec.Name); err != nil {
		return err
	}
	next := v.rec
	next.Origin = nil
	tx.If(v.volume.Unchanged())
	tx.Put(v.volume.Key, next)
	return tx.Commit(ctx)
}

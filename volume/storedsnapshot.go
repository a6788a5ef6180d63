package volume

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// OpenStoredSnapshot returns a snapshot as the store's newest checkpoint has it, without the volume's log, so also while a gateway serves the volume.
// recorded is the name of the registered checkpoint, or "". That gateway does not know of the reader, and may merge the snapshot's objects: a read then
// fails with [ErrDamaged], and the snapshot has to be opened again.
func OpenStoredSnapshot(ctx context.Context, store objects.Store, volume, snapshot format.ID, recorded string) (*Snapshot, error) {
	c := &checker{store: store, id: volume, recorded: recorded}
	top, _, err := c.needed(ctx)
	if err != nil {
		return nil, err
	}
	if top == nil {
		return nil, ErrNoSnapshot
	}
	v, err := newVolume(Options{ID: volume, Store: store, Log: noLog{}, Ring: 8 * headReserve, AbsentAfter: time.Nanosecond, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	v.setLayout(&format.Head{Version: top.Version, Size: top.Size, Checkpoint: c.top, LastSegment: top.LastSegment, LastTerm: top.LastTerm}, top, nil, nil)
	all := v.Snapshots()
	var s *Snapshot
	if i := slices.IndexFunc(all, func(s SnapshotInfo) bool { return s.ID == snapshot }); i < 0 {
		err = ErrNoSnapshot
	} else {
		s, err = v.OpenSnapshot(ctx, all[i].Name)
	}
	if err != nil {
		v.life.cancel()
		return nil, err
	}
	s.alone = true
	return s, nil
}

// noLog is the log of a volume that only reads from its store.
type noLog struct{ Log }

// MaxPayload implements [Log].
func (noLog) MaxPayload() int { return block }

// AwaitQuorum implements [Log].
func (noLog) AwaitQuorum(context.Context) error { return nil }

// Err implements [Log].
func (noLog) Err() error { return nil }

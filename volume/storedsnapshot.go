package volume

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// OpenStoredSnapshot opens a snapshot from the store's newest checkpoint. It does not use the
// volume's log, so a gateway may serve the volume meanwhile. recorded is the name of the registered
// checkpoint, or "". The gateway does not know of the reader, and may compact the snapshot's
// objects. A read then fails with [ErrDamaged], and the caller must open the snapshot again.
func OpenStoredSnapshot(ctx context.Context, store objects.Store, volume, snapshot format.ID, recorded string) (*Snapshot, error) {
	return OpenEncryptedSnapshot(ctx, store, volume, snapshot, recorded, Encryption{})
}

// OpenEncryptedSnapshot is [OpenStoredSnapshot] for a volume that may be encrypted.
func OpenEncryptedSnapshot(
	ctx context.Context, store objects.Store, volume, snapshot format.ID, recorded string, e Encryption,
) (*Snapshot, error) {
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
	v.store.givesUp, v.opts.Encryption = true, e
	head := &format.Head{Size: top.Size, Checkpoint: c.top, LastSegment: top.LastSegment, LastTerm: top.LastTerm}
	v.setLayout(head, top, nil, nil)
	all := v.Snapshots()
	var s *Snapshot
	if i := slices.IndexFunc(all, func(s SnapshotInfo) bool { return s.ID == snapshot }); i < 0 {
		err = ErrNoSnapshot
	} else if err = v.useKeys(ctx, top); err == nil {
		s, err = v.OpenSnapshot(ctx, all[i].Name)
	}
	if err != nil {
		v.life.cancel()
		return nil, err
	}
	s.standalone = true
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

package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/compress"
	"github.com/gravenio/graven/volume/internal/layout"
)

// # Encrypting plain blocks
//
// An encrypted clone of a plain volume has plain blocks: those below the first segment of its oldest data key. A
// flatten encrypts them with that key, from the last plain object to the first, and each checkpoint that names new
// objects lowers the key's first segment accordingly. So a reference still selects its key, no map or snapshot changes,
// and the volume can be read at any step.
//
// Shared objects are encrypted while they are copied. A store may also hold plain objects that are the volume's own,
// which a flatten of 0.10.0 has copied. These follow the shared objects in the table, and so go first. The collector
// may move them and a hold may pin them, so a step of the checkpoint replaces them, by merged objects.

// encryptTurnBytes limits how long the encryption of own objects delays a checkpoint.
const encryptTurnBytes = 128 << 20

// isPlain reports whether an encrypted volume stores a block as plaintext. An object may have plain blocks if this is
// true of the first reference of its entry.
func isPlain(top *format.Checkpoint, ref format.Ref) bool {
	return top != nil && top.Keys != nil && ref.Kind() == format.KindSegment && ref.Number() < top.Keys.Firsts[0]
}

// hasPlain reports whether an encrypted volume or its snapshots may have plain blocks.
func hasPlain(top *format.Checkpoint) bool {
	return len(top.Objects) > 0 && isPlain(top, top.Objects[0].First)
}

// ownPlain returns the volume's own objects with plain blocks, the last entry first, and their size.
func ownPlain(top *format.Checkpoint, volume format.ID) (all []layout.Shared, bytes int64) {
	for _, e := range slices.Backward(top.Objects) {
		if isPlain(top, e.First) && top.Authors[e.Author].Volume == volume {
			o, _ := layout.Find(top, e.First) // the table has it
			all = append(all, layout.Shared{Object: o, First: e.First})
			bytes += o.LeastSize()
		}
	}
	return all, bytes
}

// encryptObject builds an object in buf that has the blocks of the intact object b, with the same references and
// without plaintext or compression. A block that was lost stays lost.
func (k *keyring) encryptObject(
	top *format.Checkpoint, b []byte, from layout.Object, name format.Name, buf []byte,
) ([]byte, error) {
	o, err := format.Parse(b, from.Name)
	if err != nil {
		return nil, err
	}
	next := format.Trailer{Name: name}
	if name.Kind == format.KindSegment {
		next.Unordered, next.Encrypted = o.Unordered, true
	}

	built, content := format.NewBuilder(next, buf), make([]byte, block)
	for one := range o.All() {
		stored := o.Stored(b, one)
		isLost := stored == nil
		if isLost || format.IsMasked(stored) {
			clear(content)
		} else if err := compress.Expand(content, stored); err != nil {
			return nil, &DamagedError{from.String(), err}
		}
		if !isLost && isPlain(top, one.Ref) {
			k.ciphers[0].Encrypt(content, content, one.Place)
		}
		switch {
		case name.Kind == format.KindMerged && isLost:
			built.Move(one.Place, one.Ref, content, format.Sum(content, one.Ref)^1) // as AddDamaged does
		case name.Kind == format.KindMerged:
			built.Move(one.Place, one.Ref, content, format.Sum(content, one.Ref))
		case isLost:
			_, _ = built.AddDamaged(one.Place) // it never fails
		default:
			_, _ = built.Add(one.Place, func(p []byte) error { copy(p, content); return nil }) // nor does this
		}
	}
	object, _ := built.Finish()
	return object, nil
}

// encryptTurn asks a checkpoint to encrypt some of the volume's own plain objects.
type encryptTurn struct {
	flattener *flattener
	objects   int // at most

	// The result; guarded by state.mu.
	checkpoint uint64 // the number of the checkpoint before the turn's
	ended      bool
	err        error
}

// encryptOwn returns when a committed checkpoint has no plain object of the volume's own. It calls progress with the
// bytes that are left.
func (f *flattener) encryptOwn(ctx context.Context, limit *rate.Limiter, progress func(left int64)) error {
	defer f.checkpoints.encrypting.Store(nil)
	for {
		own, left := ownPlain(f.state.top(), f.state.id)
		progress(left)
		if len(own) == 0 {
			return nil
		}

		turn := &encryptTurn{flattener: f}
		budget := int64(min(encryptTurnBytes, float64(limit.Limit())*flattenTurn.Seconds()))
		for ; turn.objects < len(own) && budget > 0; turn.objects++ {
			n := own[turn.objects].LeastSize()
			if err := awaitPace(ctx, limit, int(n)); err != nil {
				return err
			}
			budget -= n
		}

		f.checkpoints.encrypting.Store(turn)
		err := f.checkpointUntil(ctx, func() bool {
			return turn.ended && f.state.layout.Head().Checkpoint.Number > turn.checkpoint
		})
		if err != nil {
			return err
		}
		if turn.err != nil {
			return turn.err
		}
	}
}

// run is the turn's step of a checkpoint. The checkpoint goes on after an error.
func (t *encryptTurn) run(ctx context.Context, m *merger) {
	err := t.encrypt(ctx, m)
	m.state.mu.Lock()
	defer m.state.mu.Unlock()
	t.checkpoint, t.ended, t.err = m.Before.Number, true, err
}

func (t *encryptTurn) encrypt(ctx context.Context, m *merger) error {
	if hasClones(m.Top) {
		return ErrHasClones
	}
	own, _ := ownPlain(m.Top, m.state.id)
	for i, o := range own[:min(len(own), t.objects)] {
		if i > 0 && (m.IsAwaited() || m.state.checkpointDue()) {
			return nil
		}
		name := m.upload.name(format.KindMerged, m.NewObject())
		o.Encrypted = true
		one, cancel := context.WithTimeout(ctx, storeTimeout)
		size, err := t.flattener.copyObject(one, m.Top, o, name, nil)
		cancel()
		switch {
		case errors.Is(err, context.DeadlineExceeded): // the next turn waits for the store
			m.Drop(layout.Object{Name: name}, 0) // the PUT may have succeeded
			return nil
		case err != nil:
			return fmt.Errorf("encrypt object %s: %w", o.Name, err)
		}
		m.Drop(o.Object, size)
		m.Encrypted(o.First, name.Number.Number)
	}
	return nil
}

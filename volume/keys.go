package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/lookup"
)

// # Keys
//
// The blocks of an encrypted volume are ciphertext in the log, in stages, in objects and in the host's read cache.
// Checksums cover the ciphertext, so only reads and writes of the disk need the data keys; see keyring.go.
//
// # Invariants
//
//   - An encrypted disk begins with a checkpoint, and each checkpoint has the wrapped keys. They count, and not the
//     caller's copy, which may come from a restored etcd.
//   - A volume's data keys never change. No block is read or written with keys that lack the checkpoint's digest.
//   - A clone has the data keys of its origin, and one more for its own segments. The blocks of a plain origin
//     stay plain until a flatten; see encrypt.go.
//   - A volume that its caller takes for encrypted is never opened, or recovered, as a plain volume.
//   - Once Rewrap has returned, no open and no recovery from the newest checkpoint needs the former master key.

// ErrKeys means that the data keys of an encrypted volume are missing or wrong.
var ErrKeys = errors.New("volume: its keys can't be used")

// Encryption is what the caller knows of a volume's keys. It is zero for a plain volume.
type Encryption struct {
	// Wrapped is the caller's copy. A new disk gets these keys.
	Wrapped format.WrappedKeys
	// Unwrap returns the data keys, one after the other.
	Unwrap func(context.Context, format.WrappedKeys) ([]byte, error)
	// Lazy leaves the call of Unwrap to the first read or write, or to a flatten that encrypts.
	Lazy bool
}

func (e *Encryption) isOn() bool { return e.Wrapped != format.WrappedKeys{} }

// fits returns an error if a volume's checkpoint lacks the keys that the caller expects.
func (e *Encryption) fits(top *format.Checkpoint) error {
	if e.isOn() && top.Keys == nil {
		return fmt.Errorf("%w: it is encrypted, and its store has no checkpoint with keys", ErrKeys)
	}
	return nil
}

// giveKeys completes the first checkpoint of a disk. inherited are the keys of a clone's origin, or nil.
func (v *Volume) giveKeys(ctx context.Context, top *format.Checkpoint, inherited *format.Keys) error {
	if e := &v.opts.Encryption; e.isOn() {
		top.Keys = layout.FirstKeys(e.Wrapped, inherited, top.LastSegment)
	} else if inherited != nil {
		return fmt.Errorf("%w: its origin is encrypted, and it has no keys", ErrKeys)
	}
	return v.useKeys(ctx, top)
}

// useKeys takes the keys of the checkpoint with which the volume is opened.
func (v *Volume) useKeys(ctx context.Context, top *format.Checkpoint) error {
	e := &v.opts.Encryption
	if top.Keys == nil {
		return e.fits(top)
	}
	v.keys = newKeyring(top.Keys, e.Unwrap)
	v.flattener.keys = v.keys
	if e.Lazy {
		return nil
	}
	return v.keys.unlock(&request{Context: ctx})
}

// WrappedKeys returns the keys in the newest checkpoint; zero unless the volume is encrypted.
func (v *Volume) WrappedKeys() format.WrappedKeys {
	if k := v.state.top().Keys; k != nil {
		return k.WrappedKeys
	}
	return format.WrappedKeys{}
}

// Rewrap returns when a committed checkpoint has the volume's data keys in another wrapping. The disk may be in use.
// After an error, the volume has either wrapping.
func (v *Volume) Rewrap(ctx context.Context, wrapped format.WrappedKeys) error {
	if v.keys == nil || wrapped.Digest != v.keys.Digest {
		return fmt.Errorf("%w: the new wrapping has other data keys", ErrKeys)
	}
	var before uint64
	next := func() *layout.Merge {
		before = v.state.layout.Head().Checkpoint.Number
		return v.state.layout.RewrapMerge(wrapped)
	}
	if err := v.checkpoints.runUntil(ctx, next, func(*layout.Merge) bool { return true }); err != nil {
		return err
	}
	// Without log and etcd, only its second copy proves that the checkpoint counts.
	return v.state.await(ctx, func() bool { return v.checkpoints.copied > before })
}

// findKeys refuses to recover an encrypted disk without its keys. recorded is the registered checkpoint: the
// master key of an older checkpoint may have been destroyed, so the caller's copy then counts.
func (r *Recovery) findKeys(recorded format.Number) error {
	e, keys := &r.v.opts.Encryption, r.top.Keys
	if keys == nil && slices.ContainsFunc(r.segments, func(d layout.Directory) bool { return d.Encrypted }) {
		return fmt.Errorf("%w: its segments are encrypted, and its store has no checkpoint with keys", ErrKeys)
	}
	if keys != nil && keys.Digest == e.Wrapped.Digest && lookup.Compare(r.number, recorded) < 0 {
		r.top.Keys = &format.Keys{WrappedKeys: e.Wrapped, Firsts: keys.Firsts}
	}
	return e.fits(r.top)
}

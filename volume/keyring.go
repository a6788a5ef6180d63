package volume

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/gravenio/graven/internal/volumes/datakeys"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/xts"
)

// keyring encrypts and decrypts blocks. It is nil for a plain volume, whose blocks its methods leave as they are.
//
// Blocks enter the volume in two places, and leave it in two:
//
//	Start, appendWrites  a record of the log               seal
//	stageWrite           a piece of a stage                sealTo
//	locate               from the log or a stage           openLogged
//	readRuns             from the store or the read cache  keyOf; windows have plaintext
type keyring struct {
	*format.Keys
	unwrap func(context.Context, format.WrappedKeys) ([]byte, error)

	turn     chan struct{} // a semaphore for unlock
	unlocked atomic.Bool
	ciphers  []*xts.Cipher // constant once unlocked is set
	buffers  sync.Pool
}

func newKeyring(keys *format.Keys, unwrap func(context.Context, format.WrappedKeys) ([]byte, error)) *keyring {
	return &keyring{Keys: keys, unwrap: unwrap, turn: make(chan struct{}, 1)}
}

func (k *keyring) isLocked() bool { return k != nil && !k.unlocked.Load() }

// unlock gets the data keys, unless it has them. It must have succeeded before blocks are sealed or opened.
func (k *keyring) unlock(r *request) error {
	if !k.isLocked() {
		return nil
	}
	return k.fetch(r)
}

func (k *keyring) fetch(r *request) error {
	switch {
	case k.unwrap == nil:
		return fmt.Errorf("%w: it is encrypted with master key %s", ErrKeys, k.MasterKey)
	case r.noWait:
		return errWait
	}
	select {
	case k.turn <- struct{}{}:
		defer func() { <-k.turn }()
	case <-r.Done():
		return context.Cause(r)
	}
	if k.unlocked.Load() {
		return nil
	}
	keys, err := k.unwrap(r.Context, k.WrappedKeys)
	if err != nil {
		return err
	}
	if datakeys.Digest(keys) != k.Digest || len(keys) != len(k.Firsts)*datakeys.Size {
		return fmt.Errorf("%w: master key %s has yielded other keys than its checkpoint needs", ErrKeys, k.MasterKey)
	}
	for key := range slices.Chunk(keys, datakeys.Size) {
		k.ciphers = append(k.ciphers, xts.New((*[datakeys.Size]byte)(key)))
	}
	k.unlocked.Store(true)
	return nil
}

func (k *keyring) own() *xts.Cipher { return k.ciphers[len(k.ciphers)-1] }

// seal returns the stored form of blocks at an offset, which is valid until the caller releases buf.
func (k *keyring) seal(p []byte, off uint64) (sealed []byte, buf *[]byte) {
	if k == nil {
		return p, nil
	}
	if buf, _ = k.buffers.Get().(*[]byte); buf == nil || len(*buf) < len(p) {
		buf = new(make([]byte, len(p)))
	}
	k.sealTo(*buf, p, off)
	return (*buf)[:len(p)], buf
}

func (k *keyring) release(buf *[]byte) {
	if buf != nil {
		k.buffers.Put(buf)
	}
}

// sealTo is seal into the caller's buffer.
func (k *keyring) sealTo(to, p []byte, off uint64) {
	if k == nil {
		copy(to, p)
		return
	}
	k.own().Encrypt(to, p, off/block)
}

// openLogged decrypts blocks that no segment has yet.
func (k *keyring) openLogged(p []byte, place uint64) {
	if k != nil {
		k.own().Decrypt(p, place)
	}
}

// keyOf returns the key of a run, or nil if the run is plain. A run has the blocks of one segment, and so one key.
// A flatten gives plain blocks a key, so the request's checkpoint decides; state.objectOf keeps that true.
func (k *keyring) keyOf(top *format.Checkpoint, ref format.Ref) *xts.Cipher {
	if k == nil {
		return nil
	}
	if i := top.Keys.Index(ref); i >= 0 {
		return k.ciphers[i]
	}
	return nil
}

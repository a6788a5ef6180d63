package sim

import (
	"context"
	"crypto/sha512"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/gravenio/graven/internal/volumes/datakeys"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/xts"
)

// Master keys are numbered. The model wraps nothing: it knows each volume's data keys, and refuses a master key
// that was destroyed. Clones keep their first master key.

// masters is the state of the master keys of the world's disk; guarded by the world's lock.
type masters struct {
	newest int
	oldest int // earlier keys are destroyed
}

// dataKeys returns nil for a plain volume. Every second clone of a plain disk is encrypted.
func (w *world) dataKeys(id format.ID) []byte {
	own := sha512.Sum512(id[:])
	switch {
	case id == w.id && w.encrypted:
		return own[:]
	case id != w.id && (w.encrypted || id[1]%2 == 1):
		return append(w.dataKeys(w.id), own[:]...)
	}
	return nil
}

func (w *world) wrapped(id format.ID, master int) format.WrappedKeys {
	return format.WrappedKeys{Digest: datakeys.Digest(w.dataKeys(id)), MasterKey: strconv.Itoa(master)}
}

// encryption is what a gateway gets from an etcd that was restored to before all rotations.
func (w *world) encryption(id format.ID) volume.Encryption {
	if w.dataKeys(id) == nil {
		return volume.Encryption{}
	}
	unwrap := func(_ context.Context, k format.WrappedKeys) ([]byte, error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if n, _ := strconv.Atoi(k.MasterKey); id == w.id && n < w.masters.oldest {
			return nil, fmt.Errorf("master key %d was destroyed", n)
		}
		return w.dataKeys(id), nil
	}
	return volume.Encryption{Wrapped: w.wrapped(id, 0), Unwrap: unwrap}
}

// encrypt gives the world's disk a key. The log's history then takes all data for ciphertext, so a write that is not
// encrypted makes it differ from the disk.
func (w *world) encrypt() {
	w.encrypted = true
	w.log.cipher = xts.New((*[datakeys.Size]byte)(w.dataKeys(w.id)))
}

// rotate gives the disk a new master key, and destroys the former keys, unless the gateway ends before.
func (w *world) rotate(v *volume.Volume) {
	w.mu.Lock()
	w.masters.newest++
	next := w.masters.newest
	w.mu.Unlock()
	if v.Rewrap(context.Background(), w.wrapped(w.id, next)) != nil {
		return
	}
	if !w.spread && w.current(v) && !w.hasProven(next) {
		w.ledger.fail("the store alone does not prove that the disk has master key %d", next)
	}
	at, _ := format.ParseNumber(v.Stats().Checkpoint)
	for done, end := false, time.Now().Add(time.Minute); !done && v.Err() == nil && time.Now().Before(end); {
		w.pause(20 * time.Millisecond)
		w.mu.Lock()
		recorded, _ := format.ParseNumber(w.recorded)
		if done = w.now == v && recorded.Number >= at.Number; done {
			w.masters.oldest = next
		}
		w.mu.Unlock()
	}
}

// hasProven reports whether the second copy of some checkpoint has a master key.
func (w *world) hasProven(master int) bool {
	return slices.ContainsFunc(w.store.names(w.id), func(name string) bool {
		n, _ := format.ParseName(name)
		if n.Kind != format.KindCopy {
			return false
		}
		n.Kind = format.KindCheckpoint
		top, err := format.DecodeCheckpoint([]byte(w.store.content(name)), n)
		return err == nil && top.Keys != nil && top.Keys.WrappedKeys == w.wrapped(w.id, master)
	})
}

// checkWrongKeys opens the disk with keys that it does not have.
func (w *world) checkWrongKeys() string {
	l, _ := w.log.newestHead()
	w.checks++
	o, other := w.options(l.open(), checker+w.checks), make([]byte, datakeys.Size)
	o.Store, o.Encryption.Wrapped.Digest = w.store.alone(w.id), datakeys.Digest(other)
	o.Encryption.Unwrap = func(context.Context, format.WrappedKeys) ([]byte, error) { return other, nil }
	v, err := volume.Open(context.Background(), o)
	if err == nil {
		w.kill(v)
	}
	if !errors.Is(err, volume.ErrKeys) {
		return fmt.Sprintf("keys violated: the open with wrong keys has returned %v", err)
	}
	return ""
}

package store

import (
	"fmt"
	"slices"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// MaxKeys limits the number of keys. A new key displaces the oldest retired one if necessary.
const MaxKeys = 16

// KeyState is the state of a grant key.
type KeyState = schema.KeyState

// The states of a key, in this order. etcd has the private half only of a published and of the
// signing key.
const (
	KeyPublished = schema.KeyPublished // being distributed to the daemons
	KeySigning   = schema.KeySigning
	KeyVerifying = schema.KeyVerifying // its grants are still accepted
	KeyRetired   = schema.KeyRetired   // its grants are accepted only to reconnect
)

// publishKey adds a key that will sign later. After a rollback the versions continue far above
// those that daemons may have seen.
func publishKey(r *schema.KeyRingRecord, generation uint64) error {
	if len(r.Keys) >= MaxKeys {
		i := slices.IndexFunc(r.Keys, func(k schema.RingKey) bool { return k.State == KeyRetired })
		if i < 0 {
			return &KeyError{KeyID: r.Keys[0].ID, Detail: fmt.Sprintf("there are already %d keys, which is the limit; retire old ones first", len(r.Keys))}
		}
		r.Keys = slices.Delete(r.Keys, i, i+1)
	}
	advanceKeysVersion(r, generation)
	r.Keys = append(r.Keys, view.FreshKey(KeyPublished, r.KeysVersion))
	return nil
}

// promotePublishedKey makes the published key the signing key, and deletes the private half of the
// previous one.
func promotePublishedKey(r *schema.KeyRingRecord, generation uint64) {
	old, next := r.Newest(KeySigning), r.Newest(KeyPublished)
	old.State, old.Seed = KeyVerifying, nil
	next.State = KeySigning
	advanceKeysVersion(r, generation)
}

// retireKey retires a key, and reports whether that changed anything.
func retireKey(r *schema.KeyRingRecord, id string, generation uint64) (changed bool, err error) {
	switch k := r.Find(id); {
	case k == nil:
		return false, fmt.Errorf("key %s: %w", refuse.Clip(id), ErrNotFound)
	case k.State == KeyRetired:
		return false, nil
	case k.State != KeyVerifying:
		return false, &KeyError{KeyID: id, Detail: "it is " + string(k.State) + "; rotate the keys, and retire it when another key signs"}
	default:
		k.State = KeyRetired
	}
	advanceKeysVersion(r, generation)
	return true, nil
}

func advanceKeysVersion(r *schema.KeyRingRecord, generation uint64) {
	r.KeysVersion = max(r.KeysVersion+1, generation<<view.GenerationShift)
}

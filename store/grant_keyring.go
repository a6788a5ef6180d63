package store

import (
	"crypto/ed25519"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/grant"
	"github.com/gravenio/graven/store/internal/schema"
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

func freshKey(state KeyState, since uint64) schema.RingKey {
	seed := make([]byte, ed25519.SeedSize)
	rand.Read(seed) // never fails
	k, err := schema.KeyFromSeed(seed)
	if err != nil {
		panic(err) // the seed has the right length
	}
	k.State, k.Since, k.CreatedAt = state, since, time.Now().UTC()
	return k
}

func freshRing() schema.KeyRingRecord {
	return schema.KeyRingRecord{Header: schema.Header{V: schema.KeyRingVersion}, KeysVersion: 1, Keys: []schema.RingKey{freshKey(KeySigning, 1)}}
}

// signingKey returns the key that signs grants.
func signingKey(r *schema.KeyRingRecord) (grant.Key, error) {
	k := r.Newest(KeySigning)
	if k == nil {
		return grant.Key{}, fmt.Errorf("%w: the grant keys have not been read yet", ErrUnavailable)
	}
	return grant.NewKey(k.Seed)
}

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
	r.Keys = append(r.Keys, freshKey(KeyPublished, r.KeysVersion))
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
		return false, fmt.Errorf("key %s: %w", clip(id), ErrNotFound)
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
	r.KeysVersion = max(r.KeysVersion+1, generation<<generationShift)
}

// publicKeys returns the public keys in base64, by key ID: those whose grants are accepted, and
// those whose grants are accepted only to reconnect.
func publicKeys(r *schema.KeyRingRecord) (keys, retired map[string]string) {
	keys, retired = map[string]string{}, map[string]string{}
	for _, k := range r.Keys {
		to := keys
		if k.State == KeyRetired {
			to = retired
		}
		to[k.ID] = grant.EncodeKey(k.Public)
	}
	return keys, retired
}

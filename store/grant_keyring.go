package store

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/grant"
)

// ringSchema is the schema version of the grant keys. Schema 1 had one key; it is converted with
// the first change.
const ringSchema = 2

// MaxKeys limits the number of keys. A new key displaces the oldest retired one if necessary.
const MaxKeys = 16

// KeyState is the state of a grant key.
type KeyState string

// The states of a key, in this order. etcd has the private half only of a published and of the
// signing key.
const (
	KeyPublished KeyState = "published" // being distributed to the daemons
	KeySigning   KeyState = "signing"
	KeyVerifying KeyState = "verifying" // its grants are still accepted
	KeyRetired   KeyState = "retired"   // its grants are accepted only to reconnect
)

// keyRing has all grant keys in one value, so that one comparison guards each change. Exactly one
// key signs.
type keyRing struct {
	version
	KeysVersion uint64    `json:"keys_version"`
	Keys        []ringKey `json:"keys"` // the newest last
}

type ringKey struct {
	ID        string            `json:"id"`
	State     KeyState          `json:"state"`
	Seed      []byte            `json:"seed,omitempty"`
	Public    ed25519.PublicKey `json:"public"`
	CreatedAt time.Time         `json:"created_at,omitzero"`
	// Since is the version of the key ring in which the key was published.
	Since uint64 `json:"since"`
}

func freshKey(state KeyState, since uint64) ringKey {
	seed := make([]byte, ed25519.SeedSize)
	rand.Read(seed) // never fails
	k, err := keyOf(seed)
	if err != nil {
		panic(err) // the seed has the right length
	}
	k.State, k.Since, k.CreatedAt = state, since, time.Now().UTC()
	return k
}

func keyOf(seed []byte) (ringKey, error) {
	k, err := grant.NewKey(seed)
	if err != nil {
		return ringKey{}, err
	}
	return ringKey{ID: k.ID(), Seed: seed, Public: ed25519.NewKeyFromSeed(seed).Public().(ed25519.PublicKey)}, nil
}

func freshRing() keyRing {
	return keyRing{version: version{ringSchema}, KeysVersion: 1, Keys: []ringKey{freshKey(KeySigning, 1)}}
}

// decodeRing decodes a key ring, or the single key of schema 1.
func decodeRing(key string, value []byte) (keyRing, error) {
	var v version
	if err := json.Unmarshal(value, &v); err != nil {
		return keyRing{}, fmt.Errorf("store: value of %s: %w", key, err)
	}
	if v.V != ringSchema {
		old, err := decode[keyRecord](key, value) // and refuses any other version
		if err != nil {
			return keyRing{}, err
		}
		k, err := keyOf(old.Seed)
		if err != nil {
			return keyRing{}, fmt.Errorf("store: value of %s: %w", key, err)
		}
		k.State, k.Since = KeySigning, 1
		return keyRing{version: version{ringSchema}, KeysVersion: 1, Keys: []ringKey{k}}, nil
	}
	var r keyRing
	if err := json.Unmarshal(value, &r); err != nil {
		return r, fmt.Errorf("store: value of %s: %w", key, err)
	}
	if err := r.check(); err != nil {
		return r, fmt.Errorf("store: value of %s: %w", key, err)
	}
	return r, nil
}

func (r *keyRing) check() error {
	signing := 0
	for _, k := range r.Keys {
		if len(k.Public) != ed25519.PublicKeySize {
			return fmt.Errorf("key %.80s has a public key of %d bytes, not %d", k.ID, len(k.Public), ed25519.PublicKeySize)
		}
		if k.State == KeySigning {
			signing++
		}
	}
	if signing != 1 {
		return fmt.Errorf("%d keys are in state signing; there must be one", signing)
	}
	return nil
}

// signingKey returns the key that signs grants.
func signingKey(r *keyRing) (grant.Key, error) {
	k := r.in(KeySigning)
	if k == nil {
		return grant.Key{}, fmt.Errorf("%w: the grant keys have not been read yet", ErrUnavailable)
	}
	return grant.NewKey(k.Seed)
}

// in returns the newest key in a state, or nil.
func (r *keyRing) in(s KeyState) *ringKey {
	for i := len(r.Keys) - 1; i >= 0; i-- {
		if r.Keys[i].State == s {
			return &r.Keys[i]
		}
	}
	return nil
}

func (r *keyRing) find(id string) *ringKey {
	for i := range r.Keys {
		if r.Keys[i].ID == id {
			return &r.Keys[i]
		}
	}
	return nil
}

// clone returns a copy whose keys can be changed.
func (r *keyRing) clone() keyRing {
	c := *r
	c.version, c.Keys = version{ringSchema}, slices.Clone(r.Keys)
	return c
}

// publishKey adds a key that will sign later. After a rollback the versions continue far above those
// that daemons may have seen.
func publishKey(r *keyRing, life uint64) error {
	if len(r.Keys) >= MaxKeys {
		i := slices.IndexFunc(r.Keys, func(k ringKey) bool { return k.State == KeyRetired })
		if i < 0 {
			return &KeyError{KeyID: r.Keys[0].ID, Detail: fmt.Sprintf("there are already %d keys, which is the limit; retire old ones first", len(r.Keys))}
		}
		r.Keys = slices.Delete(r.Keys, i, i+1)
	}
	advanceKeysVersion(r, life)
	r.Keys = append(r.Keys, freshKey(KeyPublished, r.KeysVersion))
	return nil
}

// promotePublishedKey makes the published key the signing key, and deletes the private half of the previous
// one.
func promotePublishedKey(r *keyRing, life uint64) {
	old, next := r.in(KeySigning), r.in(KeyPublished)
	old.State, old.Seed = KeyVerifying, nil
	next.State = KeySigning
	advanceKeysVersion(r, life)
}

// retireKey retires a key, and reports whether that changed anything.
func retireKey(r *keyRing, id string, life uint64) (changed bool, err error) {
	switch k := r.find(id); {
	case k == nil:
		return false, fmt.Errorf("key %s: %w", clip(id), ErrNotFound)
	case k.State == KeyRetired:
		return false, nil
	case k.State != KeyVerifying:
		return false, &KeyError{KeyID: id, Detail: "it is " + string(k.State) + "; rotate the keys, and retire it when another key signs"}
	default:
		k.State = KeyRetired
	}
	advanceKeysVersion(r, life)
	return true, nil
}

func advanceKeysVersion(r *keyRing, life uint64) {
	r.KeysVersion = max(r.KeysVersion+1, life<<generationShift)
}

// publicKeys returns the public keys in base64, by key ID: those whose grants are accepted, and those
// whose grants are accepted only to reconnect.
func publicKeys(r *keyRing) (keys, retired map[string]string) {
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

package schema

import (
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/auth/grant"
)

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

// KeyRingRecord has all grant keys in one value, so that one comparison guards each change. Exactly
// one key signs.
type KeyRingRecord struct {
	Header
	KeysVersion uint64    `json:"keys_version"`
	Keys        []RingKey `json:"keys"` // the newest last
}

func (r *KeyRingRecord) check() error {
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

// Newest returns the newest key in a state, or nil.
func (r *KeyRingRecord) Newest(s KeyState) *RingKey {
	for i := len(r.Keys) - 1; i >= 0; i-- {
		if r.Keys[i].State == s {
			return &r.Keys[i]
		}
	}
	return nil
}

// Find returns the key with this ID, or nil.
func (r *KeyRingRecord) Find(id string) *RingKey {
	for i := range r.Keys {
		if r.Keys[i].ID == id {
			return &r.Keys[i]
		}
	}
	return nil
}

// Clone returns a copy whose keys can be changed.
func (r *KeyRingRecord) Clone() KeyRingRecord {
	c := *r
	c.Header, c.Keys = Header{KeyRingVersion}, slices.Clone(r.Keys)
	return c
}

// RingKey is a grant key. Seed is its private half.
type RingKey struct {
	ID        string            `json:"id"`
	State     KeyState          `json:"state"`
	Seed      []byte            `json:"seed,omitempty"`
	Public    ed25519.PublicKey `json:"public"`
	CreatedAt time.Time         `json:"created_at,omitzero"`
	// Since is the version of the key ring in which the key was published.
	Since uint64 `json:"since"`
}

// SingleKeyRecord is version 1 of the grant keys: a single signing key.
type SingleKeyRecord struct {
	Header
	Seed []byte `json:"seed"`
}

// PeriodRecord has the period that new grants name.
type PeriodRecord struct {
	Header
	Period uint64 `json:"period"`
}

// KeyFromSeed returns the key that an Ed25519 seed defines, without a state.
func KeyFromSeed(seed []byte) (RingKey, error) {
	k, err := grant.NewKey(seed)
	if err != nil {
		return RingKey{}, err
	}
	return RingKey{ID: k.ID(), Seed: seed, Public: ed25519.NewKeyFromSeed(seed).Public().(ed25519.PublicKey)}, nil
}

// DecodeKeyRing decodes a key ring, or the single key of schema 1.
func DecodeKeyRing(key string, value []byte) (KeyRingRecord, error) {
	var v Header
	if err := json.Unmarshal(value, &v); err != nil {
		return KeyRingRecord{}, fmt.Errorf("store: value of %s: %w", key, err)
	}
	if v.V != KeyRingVersion {
		old, err := Decode[SingleKeyRecord](key, value) // and refuses any other version
		if err != nil {
			return KeyRingRecord{}, err
		}
		k, err := KeyFromSeed(old.Seed)
		if err != nil {
			return KeyRingRecord{}, fmt.Errorf("store: value of %s: %w", key, err)
		}
		k.State, k.Since = KeySigning, 1
		return KeyRingRecord{Header: Header{KeyRingVersion}, KeysVersion: 1, Keys: []RingKey{k}}, nil
	}
	var r KeyRingRecord
	if err := json.Unmarshal(value, &r); err != nil {
		return r, fmt.Errorf("store: value of %s: %w", key, err)
	}
	if err := r.check(); err != nil {
		return r, fmt.Errorf("store: value of %s: %w", key, err)
	}
	return r, nil
}

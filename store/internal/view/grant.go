package view

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/internal/auth/revocation"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
)

// GrantRules are the rules by which a daemon checks grants; see package grant.
type GrantRules struct {
	KeysVersion uint64
	// Keys and Retired have public keys in base64, by key ID; nil if the daemon has them already.
	Keys, Retired map[string]string
	Period        uint64
	PeriodLength  time.Duration
}

// PeriodRow is the present grant period, and when this server saw it start, by its monotonic clock.
type PeriodRow struct {
	N   uint64
	Mod int64
	At  time.Time
}

// Granting holds the keys and the period with which grants are made.
type Granting struct {
	Ring   *schema.KeyRingRecord
	Period uint64
}

// Granting returns the view's keys and period.
func (v *View) Granting() (*Granting, error) {
	v.RLock()
	defer v.RUnlock()
	return v.Tables.Granting()
}

// Granting returns the keys and the period with which grants are made.
func (t *Tables) Granting() (*Granting, error) {
	if t.Ring == nil || t.Period.Mod == 0 {
		return nil, fmt.Errorf("%w: the grant keys have not been read yet", refuse.ErrUnavailable)
	}
	return &Granting{t.Ring, t.Period.N}, nil
}

// Rules returns the rules, without the keys for a daemon that has them.
func (g *Granting) Rules(length time.Duration, has uint64) GrantRules {
	r := GrantRules{KeysVersion: g.Ring.KeysVersion, Period: g.Period, PeriodLength: length}
	if has != r.KeysVersion {
		r.Keys, r.Retired = PublicKeys(g.Ring)
	}
	return r
}

// Write returns a grant to write the log in its newest epoch. key is the client's, or "".
func (g *Granting) Write(
	ctx context.Context, cluster, logID string, rec *schema.LogRecord, key string,
) (string, error) {
	c := claimsOf(ctx, cluster, logID, rec, key)
	c.Rights, c.Epoch, c.Nonce = grant.RightWrite, rec.Epoch, rec.Nonce
	return g.sign(c)
}

// Read returns a grant to read the log's replicas.
func (g *Granting) Read(ctx context.Context, cluster, logID string, rec *schema.LogRecord, key string) (string, error) {
	c := claimsOf(ctx, cluster, logID, rec, key)
	c.Rights = grant.RightRead
	return g.sign(c)
}

func claimsOf(ctx context.Context, cluster, logID string, rec *schema.LogRecord, key string) grant.Claims {
	c := grant.Claims{Cluster: cluster, LogID: logID, ClientKey: key, Holder: revocation.HolderIn(ctx)}
	for _, r := range rec.Replicas {
		c.Replicas = append(c.Replicas, grant.Replica{ReplicaID: r.ReplicaID, DaemonID: r.DaemonID, State: string(r.State)})
	}
	return c
}

func (g *Granting) sign(c grant.Claims) (string, error) {
	signer, err := SigningKey(g.Ring)
	if err != nil {
		return "", err
	}
	c.Period = g.Period
	token, err := grant.Sign(signer, c)
	if err != nil {
		return "", fmt.Errorf("grant for log %s: %w", c.LogID, err)
	}
	return token, nil
}

// Store returns a grant to use copies of volumes.
func (g *Granting) Store(c grant.StoreClaims) (string, error) {
	signer, err := SigningKey(g.Ring)
	if err != nil {
		return "", err
	}
	c.Period = g.Period
	token, err := grant.SignStore(signer, c)
	if err != nil {
		return "", fmt.Errorf("grant for the copies of volume %s: %w", c.VolumeID, err)
	}
	return token, nil
}

// FreshKey creates a grant key.
func FreshKey(state schema.KeyState, since uint64) schema.RingKey {
	seed := make([]byte, ed25519.SeedSize)
	rand.Read(seed) // never fails
	k, err := schema.KeyFromSeed(seed)
	if err != nil {
		panic(err) // the seed has the right length
	}
	k.State, k.Since, k.CreatedAt = state, since, time.Now().UTC()
	return k
}

// SigningKey returns the key that signs grants.
func SigningKey(r *schema.KeyRingRecord) (grant.Key, error) {
	k := r.Newest(schema.KeySigning)
	if k == nil {
		return grant.Key{}, fmt.Errorf("%w: the grant keys have not been read yet", refuse.ErrUnavailable)
	}
	return grant.NewKey(k.Seed)
}

// PublicKeys returns the public keys in base64, by key ID: those whose grants are accepted, and
// those whose grants are accepted only to reconnect.
func PublicKeys(r *schema.KeyRingRecord) (keys, retired map[string]string) {
	keys, retired = map[string]string{}, map[string]string{}
	for _, k := range r.Keys {
		to := keys
		if k.State == schema.KeyRetired {
			to = retired
		}
		to[k.ID] = grant.EncodeKey(k.Public)
	}
	return keys, retired
}

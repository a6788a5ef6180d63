package store

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/gravenio/graven/grant"
	"github.com/gravenio/graven/internal/revocation"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// GrantRules are the rules by which a daemon checks grants; see package grant.
type GrantRules struct {
	KeysVersion uint64
	// Keys and Retired have public keys in base64, by key ID; nil if the daemon has them already.
	Keys, Retired map[string]string
	Period        uint64
	PeriodLength  time.Duration
}

// periodRow is the present grant period, and when this server saw it start, by its monotonic clock.
type periodRow struct {
	n   uint64
	mod int64
	at  time.Time
}

// rules returns the rules for a daemon that registers, read from etcd.
func (s *Store) rules(ctx context.Context) (GrantRules, error) {
	ring := txn.Raw(schema.KeyGrantKeys)
	period := txn.Raw(schema.KeyPeriod)
	if _, err := s.db.Load(ctx, ring, period); err != nil {
		return GrantRules{}, err
	}
	g, err := grantsOf(ring.Entry, period.Entry)
	if err != nil {
		return GrantRules{}, err
	}
	return g.rules(s.opts.GrantPeriod, 0), nil
}

// granting holds the keys and the period with which grants are made.
type granting struct {
	ring   *schema.KeyRingRecord
	period uint64
}

// grantsOf decodes the keys and the period.
func grantsOf(ring, period etcd.Entry) (*granting, error) {
	if !ring.Exists() || !period.Exists() {
		return nil, fmt.Errorf("%w: the grant keys have not been read yet", ErrUnavailable)
	}
	r, err := schema.DecodeKeyRing(ring.Key, ring.Value)
	if err != nil {
		return nil, err
	}
	p, err := txn.Decode[schema.PeriodRecord](period)
	return &granting{&r, p.Period}, err
}

// granting returns the view's keys and period.
func (v *View) granting() (*granting, error) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.granting()
}

func (t *tables) granting() (*granting, error) {
	if t.ring == nil || t.period.mod == 0 {
		return nil, fmt.Errorf("%w: the grant keys have not been read yet", ErrUnavailable)
	}
	return &granting{t.ring, t.period.n}, nil
}

// rules returns the rules, without the keys for a daemon that has them.
func (g *granting) rules(length time.Duration, has uint64) GrantRules {
	r := GrantRules{KeysVersion: g.ring.KeysVersion, Period: g.period, PeriodLength: length}
	if has != r.KeysVersion {
		r.Keys, r.Retired = publicKeys(g.ring)
	}
	return r
}

// write returns a grant to write the log in its newest epoch. key is the client's, or "".
func (g *granting) write(ctx context.Context, cluster, logID string, rec *schema.LogRecord, key string) (string, error) {
	c := claimsOf(ctx, cluster, logID, rec, key)
	c.Rights, c.Epoch, c.Nonce = grant.RightWrite, rec.Epoch, rec.Nonce
	return g.sign(c)
}

// read returns a grant to read the log's replicas.
func (g *granting) read(ctx context.Context, cluster, logID string, rec *schema.LogRecord, key string) (string, error) {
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

func (g *granting) sign(c grant.Claims) (string, error) {
	signer, err := signingKey(g.ring)
	if err != nil {
		return "", err
	}
	c.Period = g.period
	token, err := grant.Sign(signer, c)
	if err != nil {
		return "", fmt.Errorf("grant for log %s: %w", c.LogID, err)
	}
	return token, nil
}

// store returns a grant to use copies of volumes.
func (g *granting) store(c grant.StoreClaims) (string, error) {
	signer, err := signingKey(g.ring)
	if err != nil {
		return "", err
	}
	c.Period = g.period
	token, err := grant.SignStore(signer, c)
	if err != nil {
		return "", fmt.Errorf("grant for the copies of volume %s: %w", c.VolumeID, err)
	}
	return token, nil
}

// ReadGrant answers GrantRead.
type ReadGrant struct {
	Grant string
	// GoodFor is the least time for which the grant can be used to connect.
	GoodFor time.Duration
}

// GrantRead returns a grant to read a log's replicas. It changes nothing. key is the client's, or
// "".
//
// Errors: ErrInvalid, ErrNotFound, ErrForeignLog, ErrUnavailable.
func (s *Store) GrantRead(ctx context.Context, log, key string) (*ReadGrant, error) {
	if err := checkClientKey(key); err != nil {
		return nil, err
	}
	ident, err := s.requireIdentity()
	if err != nil {
		return nil, err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	ring, period := txn.Raw(schema.KeyGrantKeys), txn.Raw(schema.KeyPeriod)
	l, err := s.readLog(ctx, log, ring, period)
	if err != nil {
		return nil, err
	}
	if err := l.mayOwn(ctx); err != nil {
		return nil, err
	}
	g, err := grantsOf(ring.Entry, period.Entry)
	if err != nil {
		return nil, err
	}
	token, err := g.read(ctx, ident.clusterID, l.id, &l.rec, key)
	if err != nil {
		return nil, err
	}
	return &ReadGrant{Grant: token, GoodFor: s.opts.GrantPeriod}, nil
}

func checkClientKey(key string) error {
	if key != "" && !grant.IsClientKey(key) {
		return invalid("client_key", "must be the SHA-256 of a public key in 64 lower-case hexadecimal digits")
	}
	return nil
}

// advancePeriods starts the next grant period when the present one has lasted long enough, by this
// server's monotonic clock. All servers do so, and a transaction lets one succeed.
func (s *Store) advancePeriods(ctx context.Context) error {
	for {
		pause, err := s.advancePeriod(ctx)
		if err != nil && ctx.Err() == nil {
			s.log.Debug("could not start the next period of grants; retrying", "error", err)
		}
		if err := wait.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// advancePeriod starts the next period if it is due, and returns the time until the next check.
func (s *Store) advancePeriod(ctx context.Context) (time.Duration, error) {
	length := s.opts.GrantPeriod
	again := min(time.Second, length/4) + rand.N(min(time.Second, length/4)+1)
	p, fresh := s.view.period()
	if p.mod == 0 || !fresh {
		return again, nil
	}
	if left := length - time.Since(p.at); left > 0 {
		return left + rand.N(again), nil
	}
	tx := s.db.Begin()
	tx.If(txn.HasRevision(schema.KeyPeriod, p.mod))
	tx.Put(schema.KeyPeriod, schema.PeriodRecord{Header: schema.NewHeader(), Period: p.n + 1})
	return again, tx.Try(ctx)
}

func (v *View) period() (periodRow, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.period, v.lag() <= v.maxLag
}

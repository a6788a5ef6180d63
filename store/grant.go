package store

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// GrantRules are the rules by which a daemon checks grants; see package grant.
type GrantRules = view.GrantRules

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
	return g.Rules(s.opts.GrantPeriod, 0), nil
}

// grantsOf decodes the keys and the period.
func grantsOf(ring, period etcd.Entry) (*view.Granting, error) {
	if !ring.Exists() || !period.Exists() {
		return nil, fmt.Errorf("%w: the grant keys have not been read yet", ErrUnavailable)
	}
	r, err := schema.DecodeKeyRing(ring.Key, ring.Value)
	if err != nil {
		return nil, err
	}
	p, err := txn.Decode[schema.PeriodRecord](period)
	return &view.Granting{Ring: &r, Period: p.Period}, err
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
	if err := refuse.CheckClientKey(key); err != nil {
		return nil, err
	}
	ident, err := s.rollback.Require()
	if err != nil {
		return nil, err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	ring, period := txn.Raw(schema.KeyGrantKeys), txn.Raw(schema.KeyPeriod)
	l, err := s.records.ReadLog(ctx, log, ring, period)
	if err != nil {
		return nil, err
	}
	if err := l.MayOwn(ctx); err != nil {
		return nil, err
	}
	g, err := grantsOf(ring.Entry, period.Entry)
	if err != nil {
		return nil, err
	}
	token, err := g.Read(ctx, ident.ClusterID, l.ID, &l.Rec, key)
	if err != nil {
		return nil, err
	}
	return &ReadGrant{Grant: token, GoodFor: s.opts.GrantPeriod}, nil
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
	if p.Mod == 0 || !fresh {
		return again, nil
	}
	if left := length - time.Since(p.At); left > 0 {
		return left + rand.N(again), nil
	}
	tx := s.db.Begin()
	tx.If(txn.HasRevision(schema.KeyPeriod, p.Mod))
	tx.Put(schema.KeyPeriod, schema.PeriodRecord{Header: schema.NewHeader(), Period: p.N + 1})
	return again, tx.Try(ctx)
}

func (v *View) period() (view.PeriodRow, bool) {
	v.core.RLock()
	defer v.core.RUnlock()
	return v.t.Period, v.core.LagLocked() <= v.core.MaxLag
}

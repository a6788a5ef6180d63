package store

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

const (
	// checkViewEvery is how often the leader checks whether the view has changed.
	checkViewEvery = 100 * time.Millisecond
	// planEvery is how often it plans without a change, because some conditions depend on time.
	planEvery = time.Second
)

// lead stands for election and runs the background tasks while this server is the leader. After an
// error it stands again.
func (s *Store) lead(ctx context.Context) error {
	for pauses := etcd.Backoff(); ; {
		begun := time.Now()
		err := s.serveTerm(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if time.Since(begun) > s.opts.ElectionTTL {
			pauses.Reset()
		}
		s.log.Warn("the leader election failed or ended; standing for election again", "error", err)
		if err := wait.Sleep(ctx, pauses.NextBackOff()); err != nil {
			return err
		}
	}
}

// serveTerm waits until this server is elected, and runs the background tasks while the election's
// lease is valid. At the end it revokes the lease, so that another server can take over at once.
func (s *Store) serveTerm(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	session, err := concurrency.NewSession(s.clientUntil(ctx),
		concurrency.WithTTL(int(etcd.WholeSeconds(s.opts.ElectionTTL))), concurrency.WithContext(ctx))
	if err != nil {
		return etcd.WrapError(ctx, "stand for the election", err)
	}
	defer s.etcd.RevokeLease(ctx, session.Lease())
	defer session.Orphan()
	go func() { // ends with the term
		select {
		case <-session.Done():
			cancel()
		case <-ctx.Done():
		}
	}()
	if err := s.announce(ctx, session.Lease()); err != nil {
		return etcd.WrapError(ctx, "announce this server", err)
	}
	e := concurrency.NewElection(session, schema.KeyElection)
	if err := e.Campaign(ctx, s.opts.ServerName); err != nil {
		return etcd.WrapError(ctx, "stand for the election", err)
	}
	s.log.Info("elected leader; background tasks started", "server", s.opts.ServerName)
	l := leader{
		s: s, term: &term{key: e.Key(), rev: e.Rev()}, begun: time.Now(), planner: planner.New(rand.Uint64()),
	}
	defer s.outages.pause()
	if !s.markOnly {
		var policies sync.WaitGroup
		defer policies.Wait() // run returns only when ctx has ended
		policies.Go(func() { s.protection.NewScheduler().Run(l.term.within(ctx)) })
		policies.Go(func() { s.jobs.NewCompactor().Run(l.term.within(ctx)) })
	}
	return l.run(ctx)
}

// clientUntil returns the store's client with a context. The election library cleans up with the
// client's own context, which would block for ever while etcd is unreachable. What a candidate
// leaves in etcd expires with its lease.
func (s *Store) clientUntil(ctx context.Context) *clientv3.Client {
	c := clientv3.NewCtxClient(ctx)
	c.KV, c.Lease, c.Watcher = s.client.KV, s.client.Lease, s.client.Watcher
	return c
}

// planBackoff returns the pause before the next plan, given how long making one took. While many
// daemons register, one plan covers many changes.
func planBackoff(took time.Duration) time.Duration { return min(40*took, 2*time.Second) }

// leader runs the background tasks of one term.
type leader struct {
	s        *Store
	term     *term
	begun    time.Time // when the term began
	planner  *planner.Planner
	outages  outageTracker
	balancer balancer

	seen    int64            // the view's revision in the last plan
	mods    map[string]int64 // the ModRevisions of the tasks in that plan
	planned time.Time
	backoff time.Duration // the least time from planned to the next plan
}

func (l *leader) run(ctx context.Context) error {
	t := time.NewTicker(checkViewEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-t.C:
			l.planIfDue(ctx)
		}
	}
}

// planIfDue plans if it is time to. It does nothing while the view lags, because decisions need
// current state.
func (l *leader) planIfDue(ctx context.Context) {
	v := l.s.view
	rev, lag := v.Revision(), v.Lag()
	if lag > l.s.opts.MaxLag || time.Since(l.planned) < l.backoff || rev == l.seen && time.Since(l.planned) < planEvery {
		return
	}
	l.seen, l.planned = rev, time.Now()
	l.markDown(ctx)
	if l.s.markOnly {
		return
	}
	l.endMaintenances(ctx)
	l.recordOutages(ctx)
	l.adoptStranded(ctx)
	begun := time.Now()
	v.core.RLock()
	seen, set := l.s.plans.update(v.t), *v.t.Planner
	l.mods = v.t.taskMods()
	v.core.RUnlock()
	plan := l.planner.Plan(seen, view.PlannerLimits(&set.Limits, l.s.opts.RecoverAfter), set.Paused,
		planner.Duration(time.Since(l.begun)))
	l.backoff = planBackoff(time.Since(begun)) // without the wait for etcd, which costs no CPU
	if l.s.planned != nil {
		l.s.planned(&plan)
	}
	l.carryOut(ctx, seen, &plan)
	l.rebalance(ctx, &plan)
}

// Leader returns the name of the leading server, or "".
func (v *View) Leader() string {
	v.core.RLock()
	defer v.core.RUnlock()
	all := slices.Collect(maps.Values(v.t.Candidates))
	if len(all) == 0 {
		return ""
	}
	return slices.MinFunc(all, func(a, b view.Candidate) int { return cmp.Compare(a.Since, b.Since) }).Name
}

// term is the period in which one server is the leader.
type term struct {
	key string
	rev int64 // at which the key was created
}

// holds compares that the term has not ended, so that no server writes as the leader after its
// term. A nil term compares nothing.
func (t *term) holds() []clientv3.Cmp {
	if t == nil {
		return nil
	}
	return []clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(t.key), "=", t.rev)}
}

// adoptStranded adopts the newer replica sets of the logs that no open would adopt. If an adoption
// fails, the next plan tries again.
func (l *leader) adoptStranded(ctx context.Context) {
	for _, id := range l.s.view.restores.StrandedLogs() {
		ctx, cancel := l.s.db.Deadline(ctx)
		log, err := l.s.records.ReadLog(ctx, id)
		if err == nil {
			_, err = l.s.restores.Adopt(ctx, log)
		}
		if cancel(); err != nil {
			l.s.log.Debug("the newer replica set of a log could not be adopted; the next plan retries", "log", id, "error", err)
		}
	}
}

// within returns a context whose transactions fail after the term.
func (t *term) within(ctx context.Context) context.Context {
	ended := refuse.As(ErrConflict, "another server leads")
	return txn.While(ctx, etcd.Entry{Key: t.key, ModRevision: t.rev}, ended)
}

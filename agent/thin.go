package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
)

const (
	// shrinkGrace is how long the ring of a closed log keeps its space in a thin pool, so that
	// a failover or a migration finds the space.
	shrinkGrace = time.Minute
	// writerTimeout limits the question whether a log has a writer, for which a fence may wait.
	writerTimeout = 2 * time.Second
	// nearlyFullPercent is the use of a thin pool above which the daemon is degraded.
	nearlyFullPercent = 80
	// leastForMaxReplicas is the size in bytes from which a new thin pool gets the largest
	// directory, which takes 1 MiB.
	leastForMaxReplicas = 64 << 20
)

// prepareThin reports whether the pool at path can be made thin, if the options ask for that.
func (o *Options) prepareThin(path string) bool {
	if !o.Thin {
		return false
	}
	err := fmt.Errorf("its medium is %s, not %s", o.Media, MediaFile)
	if o.Media == MediaFile {
		err = pmemlog.PrepareThin(path)
	}
	if err != nil && !errors.Is(err, pmemlog.ErrLocked) { // the open reports a lock
		o.Logger.Warn("can't make the pool thin; it stays as it is", "pool", path, "why", err)
	}
	return err == nil
}

// thinner frees the space of closed logs in a thin pool.
type thinner struct{ a *Agent }

// run shrinks the rings that have had no writer for the grace time, until ctx ends.
func (t thinner) run(ctx context.Context) error {
	if t.a.pool.Identity().ThinSize == 0 {
		return nil
	}
	for wait.Sleep(ctx, t.a.opts.grace/4) == nil {
		for _, r := range t.idle(t.a.opts.grace) {
			if !t.shrink(ctx, r) {
				break
			}
		}
	}
	return nil
}

// idle returns the replicas with spare space that have had no writer for so long, the
// longest first.
func (t thinner) idle(least time.Duration) []*pmemlog.Replica {
	var out []*pmemlog.Replica
	left := map[*pmemlog.Replica]time.Time{}
	for _, l := range t.a.pool.Replicas() {
		r, err := t.a.pool.Replica(l.Replica)
		if err != nil || r.Spare() == 0 {
			continue
		}
		left[r] = t.a.watch.begun
		if h := t.a.catalog.served(l.Replica); h != nil && h.writerLeft().After(left[r]) {
			left[r] = h.writerLeft()
		}
		if time.Since(left[r]) >= least {
			out = append(out, r)
		}
	}
	slices.SortFunc(out, func(a, b *pmemlog.Replica) int { return left[a].Compare(left[b]) })
	return out
}

// shrink frees a replica's spare space, unless its log has a writer: one that has lost its
// session, or is about to connect, must find the space. It returns false if the control
// plane does not answer.
func (t thinner) shrink(ctx context.Context, r *pmemlog.Replica) bool {
	open, err := t.hasWriter(ctx, r.Log())
	if err != nil {
		t.a.log.Debug("a replica keeps its space, because it is unknown whether its log is open", "log", r.Log(), "err", err)
		return false
	}
	if open { // rule: an open log keeps its space
		return true
	}
	if err := r.Shrink(); err != nil && !errors.Is(err, pmemlog.ErrNotFound) {
		t.a.log.Warn("can't free the space of a closed log", "log", r.Log(), "replica", r.ID(), "err", err)
	}
	return true
}

func (t thinner) hasWriter(ctx context.Context, log format.ID) (bool, error) {
	r, err := ask(ctx, writerTimeout, func(ctx context.Context) (*openapi.GetLogResponse, error) {
		return t.a.api.API().GetLogWithResponse(ctx, log.String())
	})
	switch {
	case openapi.IsProblem(err, openapi.ProblemNotFound):
		return false, nil
	case err != nil:
		return false, err
	case r.JSON200 == nil:
		return false, fmt.Errorf("%s answered %s without a log", t.a.api.URL(), r.Status())
	}
	return r.JSON200.Writer != nil, nil
}

// fence fences a replica. If the pool has no room for the ring, closed logs lose their space
// before their grace time has ended.
func (t thinner) fence(s *pmemlog.Session, term format.Term) (format.Report, error) {
	report, err := s.Fence(term)
	if !errors.Is(err, pmemlog.ErrNoSpace) {
		return report, err
	}
	for _, r := range t.idle(0) {
		if !t.shrink(context.Background(), r) {
			break
		}
		if report, err = s.Fence(term); !errors.Is(err, pmemlog.ErrNoSpace) {
			return report, err
		}
	}
	return s.Fence(term) // another fence may have made room
}

// usage returns the pool's usage without its spare space, and with a limit that its file
// system has room for.
func (t thinner) usage() pmemlog.Usage {
	u := t.a.pool.Usage()
	if room := t.a.monitor.room.Load(); room != noLimit {
		u.Limit = min(u.Limit, room)
	}
	u.Used, u.Spare = u.Used-u.Spare, 0
	return u
}

// health returns the health of a daemon without any other trouble. The text changes only in
// steps, because each change is a write to etcd.
func (t thinner) health() openapi.Health {
	u := t.usage()
	if u.Used == 0 {
		return openapi.Health{State: openapi.HealthOK}
	}
	percent, size := 100*u.Used/max(u.Limit, 1), t.a.pool.Identity().Size
	of, remedy := fmt.Sprintf("its %d MiB", size>>20), "raise --pool-size"
	if u.Limit < size {
		of, remedy = "the space that its file system has left for it", "free up space there"
	}
	if percent >= nearlyFullPercent {
		return openapi.Health{State: openapi.HealthDegraded, Reason: fmt.Sprintf(
			"the thin pool uses %d%% or more of %s, and further logs may fail to open: %s, or stop volumes", nearlyFullPercent, of, remedy)}
	}
	if u.Used+u.Next > u.Limit {
		return openapi.Health{State: openapi.HealthDegraded, Reason: fmt.Sprintf(
			"the thin pool can't open its largest closed log within %s: %s, or stop volumes", of, remedy)}
	}
	return openapi.Health{State: openapi.HealthOK, Reason: fmt.Sprintf("the thin pool uses less than %d%% of %s", percent/20*20+20, of)}
}

package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/cenkalti/backoff/v5"
	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
)

const (
	registerTimeout = 10 * time.Second // for one endpoint
	firstRetry      = 100 * time.Millisecond
	slowestRetry    = 5 * time.Second
	leastRenewal    = 50 * time.Millisecond // even if a server requests a shorter interval
	assumedTTL      = 10 * time.Second      // if none is configured
	addressPatience = 5 * time.Second       // beyond the lease of the address's previous owner
)

// lease registers the daemon and renews its lease. It runs in one goroutine, which does no
// I/O except HTTP and takes no lock that is held during I/O.
type lease struct {
	a   *Agent
	api *apiclient.Client

	every    time.Duration // between renewals
	pause    *backoff.ExponentialBackOff
	asked    bool // a registration was sent; it may have succeeded without an answer
	serving  bool // registered once
	hostless bool // the daemon's record has no label host, and keeps that
	silent   bool // it has been logged that the control plane doesn't answer
	reported reportedInventory
}

func newLease(a *Agent) *lease {
	return &lease{a: a, api: a.api, every: assumedTTL / 3, pause: &backoff.ExponentialBackOff{
		InitialInterval: firstRetry, RandomizationFactor: 0.5, Multiplier: 2, MaxInterval: slowestRetry,
	}}
}

// errExpired means that the lease has expired. It stays within this file.
var errExpired = errors.New("agent: lease has expired")

// run registers and renews until ctx ends, and then deregisters. It returns an error if the
// control plane rejects the daemon permanently.
func (l *lease) run(ctx context.Context) error {
	defer l.api.Close()
	for {
		err := l.register(ctx)
		if err == nil {
			l.a.metrics.lease.Store(true)
			for _, d := range l.a.store.each() {
				d.news.Notify()
			}
			err = l.renew(ctx)
			l.a.metrics.lease.Store(false)
		}
		switch {
		case errors.Is(err, errExpired):
			l.a.log.Warn("lease expired; registering again", "err", err)
		case ctx.Err() != nil:
			l.leave(ctx)
			return nil
		default:
			return err
		}
	}
}

// register retries until the daemon is registered or rejected permanently.
func (l *lease) register(ctx context.Context) error {
	l.pause.Reset()
	begun := time.Now()
	for {
		reg, err := l.tryRegister(ctx)
		if err == nil {
			return l.accept(reg)
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		l.a.metrics.registerFailures.Inc()
		refusal := final(err, l.serving)
		switch {
		case errors.Is(err, ErrOtherCluster):
			return err
		case openapi.IsProblem(err, openapi.ProblemAddressInUse) && time.Since(begun) < l.patience():
			// The address's previous owner may be dead, and its lease not yet expired.
		case openapi.IsProblem(err, openapi.ProblemPoolCloned) && time.Since(begun) < l.patience():
			// So may an earlier start of this daemon: if it was killed after it had registered
			// and before that was persistent, this start has the same incarnation.
		case refusal != nil:
			return refusal
		}
		l.away("register", err)
		if err := wait.Sleep(ctx, l.pause.NextBackOff()); err != nil {
			return err
		}
	}
}

// patience is how long the agent waits for an address that is in use.
func (l *lease) patience() time.Duration {
	if l.a.opts.LeaseTTL > 0 {
		return l.a.opts.LeaseTTL + addressPatience
	}
	return assumedTTL + addressPatience
}

func (l *lease) tryRegister(ctx context.Context) (*openapi.Registration, error) {
	if err := l.checkCluster(ctx); err != nil {
		return nil, err
	}
	body := l.a.registration()
	if err := l.keepDomain(ctx, &body); err != nil {
		return nil, err
	}
	l.asked = true
	r, err := ask(ctx, registerTimeout, func(ctx context.Context) (*openapi.RegisterDaemonResponse, error) {
		return l.api.API().RegisterDaemonWithResponse(ctx, l.a.id, body)
	})
	if err != nil {
		return nil, fmt.Errorf("register: %w", err)
	}
	if r.JSON200 == nil {
		return nil, fmt.Errorf("register: %s answered %s without a registration", l.api.URL(), r.Status())
	}
	l.reported.taken(inventory{body.Replicas, body.Connected}, time.Now())
	return r.JSON200, nil
}

// keepDomain leaves the label host out if it was not set, and the daemon's stored record lacks it, as records of 0.1.0
// do. Each such daemon is a failure domain. With the machine's name, those on one machine, or on machines that are all
// called alike, would become a single one, and logs could not replace their replicas any more.
func (l *lease) keepDomain(ctx context.Context, body *openapi.RegisterRequest) error {
	if !l.a.opts.hostAssumed {
		return nil
	}
	if !l.asked {
		r, err := ask(ctx, registerTimeout, func(ctx context.Context) (*openapi.GetDaemonResponse, error) {
			return l.api.API().GetDaemonWithResponse(ctx, l.a.id)
		})
		if err != nil && !openapi.IsProblem(err, openapi.ProblemNotFound) {
			return fmt.Errorf("get the daemon's labels: %w", err)
		}
		l.hostless = err == nil && r.JSON200 != nil && r.JSON200.Labels["host"] == ""
	}
	if l.hostless {
		body.Labels = maps.Clone(body.Labels)
		delete(body.Labels, "host")
	}
	return nil
}

// checkCluster compares the API's cluster with the pool's, before the daemon registers
// with a wrong cluster.
func (l *lease) checkCluster(ctx context.Context) error {
	mine := l.a.pool.Identity().Cluster
	if mine.IsZero() {
		return nil
	}
	r, err := ask(ctx, registerTimeout, func(ctx context.Context) (*openapi.GetStatusResponse, error) {
		return l.api.API().GetStatusWithResponse(ctx)
	})
	switch {
	case err != nil:
		return fmt.Errorf("get the cluster ID: %w", err)
	case r.JSON200 == nil || r.JSON200.ClusterID == "":
		return errors.New("get the cluster ID: the server does not know it yet")
	case r.JSON200.ClusterID != mine.String():
		return l.otherCluster(mine, r.JSON200.ClusterID)
	}
	return nil
}

func (l *lease) otherCluster(mine format.ID, theirs string) error {
	return fmt.Errorf("%w: %s, but %s is the API of cluster %s; set --api to the pool's cluster, or restore its etcd from a backup. "+
		"If there is none, start with a new pool: %s; then `graven volume adopt` takes these volumes into the new cluster",
		ErrOtherCluster, mine, l.api.URL(), theirs, newPool)
}

// accept applies a registration. The pool's worker stores it.
func (l *lease) accept(reg *openapi.Registration) error {
	cluster, err := uuid.Parse(reg.ClusterID)
	if err != nil {
		return fmt.Errorf("register: cluster_id %q is no UUID: %w", reg.ClusterID, err)
	}
	if mine := l.a.pool.Identity().Cluster; !mine.IsZero() && mine != format.ID(cluster) {
		return l.otherCluster(mine, reg.ClusterID)
	}
	if _, err := l.a.trust.follow(&reg.Grants, true); err != nil {
		return fmt.Errorf("register: grants: %w", err)
	}
	l.schedule(reg.RenewEverySeconds)
	l.pause.Reset()
	l.serving, l.silent = true, false
	l.a.log.Info("registered", "cluster", reg.ClusterID, "incarnation", l.a.Incarnation(),
		"lease_ttl_seconds", reg.LeaseTTLSeconds, "renew_every", l.every, "api", l.api.URL())
	l.a.poolWorker.registered(format.ID(cluster), reg)
	return nil
}

func (l *lease) schedule(seconds float64) {
	l.every = max(time.Duration(seconds*float64(time.Second)), leastRenewal)
	l.pause.MaxInterval = min(l.every, slowestRetry)
}

// renew sends heartbeats until the lease is lost, the daemon is refused, or ctx
// ends.
func (l *lease) renew(ctx context.Context) error {
	next := l.every
	for {
		if err := sleepAtLeast(ctx, l.reported.newsWait(time.Now()), next, l.a.news); err != nil {
			return err
		}
		begun := time.Now()
		err := l.heartbeat(ctx)
		refusal := final(err, l.serving)
		switch {
		case err == nil:
			next = max(l.every-time.Since(begun), 0)
			continue
		case ctx.Err() != nil:
			continue
		case again(err):
			return fmt.Errorf("%w: %w", errExpired, err)
		case refusal != nil:
			return refusal
		}
		l.a.metrics.renewalFailures.Inc()
		l.away("renew the lease", err)
		next = l.pause.NextBackOff()
	}
}

func (l *lease) heartbeat(ctx context.Context) error {
	body := l.a.heartbeat()
	body.Connected = l.a.connected(body.Replicas)
	in := inventory{body.Replicas, body.Connected}
	due := l.reported.isDue(in, time.Now())
	if !due {
		body.Replicas, body.Connected = nil, nil // as before
	}
	r, err := l.post(ctx, body, l.every)
	if err != nil {
		l.reported.doubt()
		return err
	}
	l.a.metrics.renewals.Inc()
	if due {
		l.reported.taken(in, time.Now())
	}
	l.schedule(r.RenewEverySeconds)
	l.pause.Reset()
	if l.silent {
		l.silent = false
		l.a.log.Info("the control plane is reachable again")
	}
	l.a.results.reported(body.Results)
	l.a.takeTasks(r.Operators)
	l.a.wanted.want(r.NewReplicas)
	l.a.reach.others(r.Untried)
	for _, d := range l.a.store.each() {
		d.audits.heard(r.AuditRound)
	}
	keep, err := l.a.trust.follow(&r.Grants, false)
	if err != nil {
		l.a.log.Error("the control plane sent invalid grant keys; the known ones stay in use", "err", err)
	}
	l.a.poolWorker.keep(keep, l.a.watermarks.take(r.EtcdMark, false))
	return nil
}

func (l *lease) post(ctx context.Context, body openapi.HeartbeatRequest, timeout time.Duration) (*openapi.HeartbeatAnswer, error) {
	r, err := ask(ctx, timeout, func(ctx context.Context) (*openapi.HeartbeatDaemonResponse, error) {
		return l.api.API().HeartbeatDaemonWithResponse(ctx, l.a.id, body)
	})
	if err != nil {
		return nil, fmt.Errorf("heartbeat: %w", err)
	}
	if r.JSON200 == nil {
		return nil, fmt.Errorf("heartbeat: %s answered %s without an answer", l.api.URL(), r.Status())
	}
	return r.JSON200, nil
}

// leave deregisters the daemon and releases its lease, if it may have one.
func (l *lease) leave(ctx context.Context) {
	if !l.asked {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), l.a.opts.LeaveTimeout)
	defer cancel()
	body := l.a.heartbeat()
	body.Leaving = true
	if _, err := l.post(ctx, body, l.a.opts.LeaveTimeout); err != nil && !again(err) {
		l.a.log.Warn("can't deregister; the lease will expire", "err", err)
	}
}

// away logs once that the control plane is unreachable or answers with an error.
func (l *lease) away(op string, err error) {
	what := "the control plane is unreachable"
	var problem *openapi.ProblemError
	if errors.As(err, &problem) {
		what = "the control plane answers with an error"
	}
	if l.silent {
		l.a.log.Debug(what, "op", op, "err", err)
		return
	}
	l.silent = true
	l.a.log.Warn(what+"; replicas are still served, and the agent retries", "op", op, "err", err)
}

// sleepAtLeast is sleep, but news does not end it before least.
func sleepAtLeast(ctx context.Context, least, d time.Duration, news wait.Signal) error {
	if least <= 0 { // expired timers in a synctest bubble can crash Go's race detector
		return news.Sleep(ctx, d)
	}
	end := time.Now().Add(d)
	if err := wait.Sleep(ctx, min(least, d)); err != nil {
		return err
	}
	return news.Sleep(ctx, time.Until(end))
}

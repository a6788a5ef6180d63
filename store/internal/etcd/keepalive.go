package etcd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/wait"
)

// renewer renews leases over one keep-alive stream. The KeepAlive of etcd's client would renew a
// lease for as long as the client exists, but here a lease must expire with its holder: only the
// holder's calls may renew it. The client's KeepAliveOnce opens a stream for each call.
//
// Calls are pipelined. Answers are matched by lease ID, and concurrent calls for a lease share one
// answer. When the stream breaks, it is reopened and unanswered requests are sent again; renewing
// twice is harmless.
//
// etcd responds in order, and for an expired lease only after it has revoked the lease, which takes
// seconds if thousands expire at once. So leases that may have expired use a second renewer; see
// RenewLease.
type renewer struct {
	lease pb.LeaseClient
	// leaderCheck is how often the renewer checks whether etcd's leader has changed.
	leaderCheck time.Duration
	// forExpired is set for the renewer of leases that may have expired. That renewer opens a
	// stream only on demand, and tolerates long silence.
	forExpired bool
	// idleTimeout is how long a stream may be silent. Only run's goroutine uses it.
	idleTimeout time.Duration

	mu         sync.Mutex
	waiting    map[clientv3.LeaseID][]chan int64
	unsent     []clientv3.LeaseID
	wake       wait.Signal // capacity 1; signals that unsent is not empty
	responses  int         // number received
	validUntil map[clientv3.LeaseID]time.Time
	sweepAt    int // the size of validUntil at which expired entries are removed
}

// leaderTracker is a lease client that can tell whether etcd's leader has changed, so that the
// stream should be reopened.
type leaderTracker interface {
	Moved(ctx context.Context) bool
}

// leaderCheckInterval is the default of Options.LeaderCheckInterval. A stream to a former leader
// still works, but is slower.
const leaderCheckInterval = 10 * time.Second

// The range of how long a stream may be silent before it is reopened.
const (
	minIdleTimeout = time.Second
	maxIdleTimeout = 10 * time.Second
)

func newRenewer(lease pb.LeaseClient) *renewer {
	return &renewer{
		lease:       lease,
		leaderCheck: leaderCheckInterval,
		idleTimeout: minIdleTimeout,
		waiting:     make(map[clientv3.LeaseID][]chan int64),
		wake:        wait.NewSignal(),
		validUntil:  make(map[clientv3.LeaseID]time.Time),
	}
}

// recordRenewal records until when a lease is certainly valid, given the earliest time at which it
// was renewed.
func (k *renewer) recordRenewal(id clientv3.LeaseID, since time.Time, ttl time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.validUntil[id] = since.Add(ttl)
	if len(k.validUntil) < max(k.sweepAt, 1024) {
		return
	}
	maps.DeleteFunc(k.validUntil, func(_ clientv3.LeaseID, end time.Time) bool { return time.Now().After(end) })
	k.sweepAt = 2 * len(k.validUntil)
}

// isValid says whether the lease is certainly valid.
func (k *renewer) isValid(id clientv3.LeaseID) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return time.Now().Before(k.validUntil[id])
}

// renew renews the lease and returns its time to live, or zero if it has expired.
func (k *renewer) renew(ctx context.Context, id clientv3.LeaseID) (time.Duration, error) {
	answer := make(chan int64, 1)
	k.enqueue(id, answer)
	select {
	case ttl := <-answer:
		return time.Duration(ttl) * time.Second, nil
	case <-ctx.Done():
		k.forget(id, answer)
		return 0, WrapError(ctx, "renew lease", ctx.Err())
	}
}

func (k *renewer) enqueue(id clientv3.LeaseID, answer chan int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.waiting[id]) == 0 {
		k.unsent = append(k.unsent, id)
		k.signal()
	}
	k.waiting[id] = append(k.waiting[id], answer)
}

func (k *renewer) signal() {
	k.wake.Notify()
}

// forget removes a caller that has stopped waiting, so that the number of entries is limited by
// that of callers.
func (k *renewer) forget(id clientv3.LeaseID, answer chan int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	chans := k.waiting[id]
	for i, c := range chans {
		if c == answer {
			chans = append(chans[:i:i], chans[i+1:]...)
			break
		}
	}
	if len(chans) == 0 {
		delete(k.waiting, id)
		return
	}
	k.waiting[id] = chans
}

func (k *renewer) answered(id clientv3.LeaseID, ttl int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.responses++
	for _, c := range k.waiting[id] {
		c <- ttl // buffered for its only answer
	}
	delete(k.waiting, id)
}

// take returns the leases whose requests are to be sent next.
func (k *renewer) take() []clientv3.LeaseID {
	k.mu.Lock()
	defer k.mu.Unlock()
	ids := k.unsent
	k.unsent = nil
	return ids
}

// requeue marks all unanswered requests to be sent again.
func (k *renewer) requeue() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.unsent = k.unsent[:0]
	for id := range k.waiting {
		k.unsent = append(k.unsent, id)
	}
	if len(k.unsent) > 0 {
		k.signal()
	}
}

// progress returns the number of answers received, and whether any request is unanswered.
func (k *renewer) progress() (answers int, waiting bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.responses, len(k.waiting) > 0
}

// errStreamSilent says that the stream's member does not answer; it may be partitioned.
var errStreamSilent = errors.New("the keep-alive stream receives no answers")

// run keeps a stream open until ctx ends.
func (k *renewer) run(ctx context.Context) error {
	for pauses := Backoff(); ; {
		if k.forExpired {
			select {
			case <-k.wake: // the new stream sends all waiting requests
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		start := time.Now()
		_ = k.stream(ctx) // callers report it if the next stream takes too long
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if time.Since(start) > time.Second {
			pauses.Reset()
		}
		if err := wait.Sleep(ctx, pauses.NextBackOff()); err != nil {
			return err
		}
	}
}

// stream opens one stream and uses it until it breaks.
func (k *renewer) stream(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := k.lease.LeaseKeepAlive(ctx)
	if err != nil {
		return fmt.Errorf("open keep-alive stream: %w", err)
	}
	k.requeue()
	received := make(chan error, 1)
	go func() {
		defer cancel()
		received <- k.receive(stream)
	}()
	err = k.send(ctx, stream)
	cancel()
	if rerr := <-received; err == nil || ctx.Err() != nil {
		return rerr
	}
	return err
}

func (k *renewer) send(ctx context.Context, stream pb.Lease_LeaseKeepAliveClient) error {
	check, listen := time.NewTicker(k.leaderCheck), time.NewTicker(k.idleTimeout)
	defer check.Stop()
	defer listen.Stop()
	heard, waited := k.progress()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-listen.C:
			answers, waiting := k.progress()
			if waited && waiting && answers == heard && !k.forExpired {
				k.idleTimeout = min(2*k.idleTimeout, maxIdleTimeout) // etcd may only be slow
				return errStreamSilent
			}
			if answers > heard {
				k.idleTimeout = minIdleTimeout
			}
			heard, waited = answers, waiting
		case <-check.C:
			if f, ok := k.lease.(leaderTracker); ok && f.Moved(ctx) {
				return nil
			}
		case <-k.wake:
			for _, id := range k.take() {
				if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(id)}); err != nil {
					return err
				}
			}
		}
	}
}

func (k *renewer) receive(stream pb.Lease_LeaseKeepAliveClient) error {
	for {
		resp, err := stream.Recv()
		if err != nil {
			return err
		}
		k.answered(clientv3.LeaseID(resp.ID), resp.TTL)
	}
}

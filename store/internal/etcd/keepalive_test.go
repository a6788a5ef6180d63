package etcd

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// brokenLease is a lease client whose streams end after some answers.
type brokenLease struct {
	pb.LeaseClient
	answers int
	streams atomic.Int32
	ttl     func(id int64) int64
}

type brokenStream struct {
	grpc.ClientStream
	ctx  context.Context
	sent chan int64
	left int
	ttl  func(id int64) int64
}

func (l *brokenLease) LeaseKeepAlive(ctx context.Context, _ ...grpc.CallOption) (pb.Lease_LeaseKeepAliveClient, error) {
	if l.streams.Add(1)%3 == 0 {
		return nil, io.ErrUnexpectedEOF
	}
	return &brokenStream{ctx: ctx, sent: make(chan int64), left: l.answers, ttl: l.ttl}, nil
}

func (s *brokenStream) Send(r *pb.LeaseKeepAliveRequest) error {
	select {
	case s.sent <- r.ID:
		return nil
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
}

func (s *brokenStream) Recv() (*pb.LeaseKeepAliveResponse, error) {
	select {
	case id := <-s.sent:
		if s.left == 0 {
			return nil, io.ErrUnexpectedEOF
		}
		s.left--
		return &pb.LeaseKeepAliveResponse{ID: id, TTL: s.ttl(id)}, nil
	case <-s.ctx.Done():
		return nil, s.ctx.Err()
	}
}

// TestRenewerSurvivesBrokenStreams: every caller gets the answer for its own
// lease, however often the stream breaks in between.
func TestRenewerSurvivesBrokenStreams(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		lease := &brokenLease{answers: 3, ttl: func(id int64) int64 { return id % 7 }}
		k := newRenewer(lease)
		running, stop := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			_ = k.run(running) // it ends with the context
		}()
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour) // of the test's own time
		defer cancel()
		var wg sync.WaitGroup
		for i := range 60 {
			id := clientv3.LeaseID(i/2 + 1) // two callers each
			wg.Go(func() {
				ttl, err := k.renew(ctx, id)
				if want := time.Duration(id%7) * time.Second; err != nil || ttl != want {
					t.Errorf("lease %d: %v, %v; want %v", id, ttl, err, want)
				}
			})
		}
		wg.Wait()
		stop()
		<-done
		if lease.streams.Load() < 5 || len(k.waiting) != 0 {
			t.Errorf("%d streams, %d leases still waited for", lease.streams.Load(), len(k.waiting))
		}
	})
}

func TestRenewerForgetsCancelledCalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := newRenewer(&brokenLease{})
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, errCallTimeout)
		defer cancel()
		if _, err := k.renew(ctx, 1); !errors.Is(err, ErrUnavailable) {
			t.Errorf("renew without a stream: %v", err)
		}
		if len(k.waiting) != 0 {
			t.Errorf("%d leases still waited for", len(k.waiting))
		}
	})
}

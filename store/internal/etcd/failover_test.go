package etcd

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// The outcome of a write whose response was lost is known from its unique key, even if another
// client has overwritten its other keys since.
func TestOutcomeOfLostWrite(t *testing.T) {
	t.Parallel()
	e, err := StartEmbedded(t.Context(), t.TempDir(), EmbeddedOptions{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	txn := func(ops ...clientv3.Op) *clientv3.TxnResponse {
		t.Helper()
		resp, err := e.Client.Txn(t.Context()).Then(ops...).Commit()
		if err != nil {
			t.Fatal(err)
		}
		return resp
	}
	ops := []clientv3.Op{clientv3.OpPut("space", "7"), clientv3.OpPut("journal/1", "reserved")}
	check := func(when, uniquePrefix string, want int64, wantCertain bool) {
		t.Helper()
		got, certain := writeOutcome(ops, txn(clientv3.OpGet("space"), clientv3.OpGet("journal/1")), uniquePrefix)
		if got != want || certain != wantCertain {
			t.Errorf("%s: revision %d, certain %t; want %d, %t", when, got, certain, want, wantCertain)
		}
	}
	check("before the write", "journal/", 0, true)
	rev := txn(ops...).Header.Revision
	check("after the write, without a unique key", "", rev, true)
	txn(clientv3.OpPut("space", "8"))
	check("after another write", "journal/", rev, true)
	check("after another write, without a unique key", "", 0, false)
}

// leaderless is a member that has no leader for the first two reads.
type leaderless struct {
	clientv3.KV
	reads atomic.Int32
}

func (l *leaderless) Do(ctx context.Context, op clientv3.Op) (clientv3.OpResponse, error) {
	if l.reads.Add(1) <= 2 {
		return clientv3.OpResponse{}, rpctypes.ErrNoLeader
	}
	return (&clientv3.GetResponse{Count: 7}).OpResponse(), ctx.Err()
}

func (l *leaderless) Get(ctx context.Context, key string, opts ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	resp, err := l.Do(ctx, clientv3.OpGet(key, opts...))
	return resp.Get(), err
}

// The repetitions of a read can run concurrently, and etcd's WithSort writes to its own variables.
func TestRepeatedReadsShareNoOption(t *testing.T) {
	t.Parallel()
	member, client := &leaderless{}, clientv3.NewCtxClient(t.Context())
	client.KV = member
	c := NewClient(client, Options{CallTimeout: time.Minute})
	resp, err := c.Get(t.Context(), "key", func(*clientv3.Op) {
		if n := member.reads.Load(); n > 0 {
			t.Errorf("an option is applied again after %d reads", n)
		}
	})
	if err != nil || resp.Count != 7 || member.reads.Load() != 3 {
		t.Errorf("after %d reads: %v, %v", member.reads.Load(), resp, err)
	}
}

// silentUntil is a member that never answers the requests for a lease that arrive before a time. It uses neither a counter
// nor the context, since both would order the requests for the race detector.
type silentUntil struct {
	clientv3.Lease
	until time.Time
	ended <-chan struct{}
}

func (s silentUntil) Grant(_ context.Context, seconds int64) (*clientv3.LeaseGrantResponse, error) {
	if time.Now().Before(s.until) {
		<-s.ended
		return nil, context.Canceled
	}
	return &clientv3.LeaseGrantResponse{ID: 7, TTL: seconds}, nil
}

// The first request still runs when GrantLease returns, so the race detector fails the test if the two share a variable.
func TestLateGrantIsRepeated(t *testing.T) {
	t.Parallel()
	client := clientv3.NewCtxClient(t.Context())
	client.Lease = silentUntil{until: time.Now().Add(50 * time.Millisecond), ended: t.Context().Done()}
	c := NewClient(client, Options{CallTimeout: 50 * time.Millisecond})
	if id, ttl, err := c.GrantLease(t.Context(), 1500*time.Millisecond); id != 7 || ttl != 2*time.Second || err != nil {
		t.Errorf("lease %d for %v: %v", id, ttl, err)
	}
}

package replog

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog/promise"
	"github.com/gravenio/graven/test/await"
)

// promising makes all daemons of a writer promise an hour, and counts its questions.
type promising struct {
	asked  atomic.Int64
	mu     sync.Mutex
	forget []func()
}

func (p *promising) apply(o *Options) {
	dial := o.Dial
	o.Dial = func(
		ctx context.Context, to string, h rdmaio.Hello, ev rdmaio.Events,
	) (rdmaio.Session, rdmaio.Welcome, error) {
		s, w, err := dial(ctx, to, h, ev)
		if err != nil {
			return nil, w, err
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.forget, w.Promise = append(p.forget, ev.ForgetPromises), time.Hour
		return slowInfo{s, func(context.Context) { p.asked.Add(1) }}, w, nil
	}
}

// age lets time pass for the promises that the writer has.
func age(w *Writer, d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.peers {
		p.promises.held.Asked = p.promises.held.Asked.Add(-d)
	}
	w.guard.lease.Store(nil)
}

func holds(w *Writer) bool {
	is, _ := w.checkLease()
	return is
}

func TestReadsAskOnlyWithoutPromises(t *testing.T) {
	t.Parallel()
	var daemons promising
	w := newCluster(t, setup{}).open(OpenRequest{}, daemons.apply)
	settle(t, w)
	appendRecords(t, w, 0, 3)
	if holds(w) {
		t.Fatal("a writer that has never asked counts on promises")
	}
	if err := w.AwaitQuorum(testContext(t)); err != nil || !holds(w) {
		t.Fatalf("the first read has got no lease: %v", err)
	}
	await.Until(t, "all replicas were asked", func() bool { return daemons.asked.Load() >= 3 })

	age(w, promise.Counted(time.Hour))
	if holds(w) {
		t.Fatal("the promises count for more than four fifths of their length")
	}
	next := 3
	await.Until(t, "acknowledgements renew the lease", func() bool {
		appendRecords(t, w, next, next+1)
		next++
		return holds(w)
	})
	before := daemons.asked.Load()
	for range 100 {
		if err := w.AwaitQuorum(testContext(t)); err != nil {
			t.Fatal(err)
		}
	}
	if asked := daemons.asked.Load() - before; asked > 3 { // the first read may have caused a second round
		t.Errorf("the reads under a lease have asked %d times", asked)
	}
}

func TestReturnedPromisesCountForNothing(t *testing.T) {
	t.Parallel()
	var daemons promising
	w := newCluster(t, setup{}).open(OpenRequest{}, daemons.apply)
	settle(t, w)
	if err := w.AwaitQuorum(testContext(t)); err != nil || !holds(w) {
		t.Fatalf("the first read has got no lease: %v", err)
	}
	daemons.mu.Lock()
	for _, forget := range daemons.forget {
		forget()
	}
	daemons.mu.Unlock()

	appendRecords(t, w, 0, 3)
	if err := w.Confirm(testContext(t)); err != nil || holds(w) {
		t.Errorf("later answers in those sessions have renewed the lease, or: %v", err)
	}
}

// The next open may get the new set, of which the promisers of the old set need not be a quorum.
func TestReplacementEndsALeaseOfTheOldSet(t *testing.T) {
	t.Parallel()
	var daemons promising
	c := newCluster(t, setup{spares: 1})
	w := c.open(OpenRequest{}, daemons.apply)
	settle(t, w)
	w.mu.Lock()
	for _, p := range w.peers[:2] {
		p.promises.held = promise.Held{Asked: time.Now(), Length: time.Hour}
	}
	w.mu.Unlock()
	if !holds(w) {
		t.Fatal("two of three promises are no lease")
	}

	version := w.Grant().SetVersion
	c.replace(c.log.Replicas[0].ID, 3)
	await.Until(t, "the set has changed", func() bool { return w.Grant().SetVersion > version })
	if holds(w) {
		t.Error("the lease rests on the promise of a replica that has left the set")
	}
}

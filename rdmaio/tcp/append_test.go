package tcp

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/internal/rdmaiotest"
)

// appending is a replica whose target has Append.
type appending struct {
	*rdmaiotest.Replica
	appends atomic.Int64
}

func (a *appending) Hello(ctx context.Context, h rdmaio.Hello) (rdmaio.Target, rdmaio.Welcome, error) {
	t, w, err := a.Replica.Hello(ctx, h)
	return appender{t, a}, w, err
}

type appender struct {
	rdmaio.Target
	a *appending
}

func (t appender) Append(lsn uint64, p []byte) (uint64, error) {
	t.a.appends.Add(1)
	if err := t.Write(lsn, p); err != nil {
		return 0, err
	}
	return t.Flush()
}

// While posts come one at a time, the listener calls only Append of a target that has it,
// unless flushing takes time.
func TestAppendAtOnce(t *testing.T) {
	t.Parallel()
	for _, cheap := range []bool{true, false} {
		host := &appending{Replica: rdmaiotest.NewReplica(t, ringSize)}
		host.Slow = !cheap
		flushes, release := host.Block("Flush")
		release() // only to count them
		p := dial(t, serve(t, host, quiet()), someHello(), quiet())
		l := rdmaiotest.NewMirror(t, ringSize)
		for i := range 50 {
			lsn, segs := l.Add(i * 100)
			if err := p.Post(lsn, segs); err != nil {
				t.Fatal(err)
			}
			p.Durable(l.Tail())
		}
		if want := map[bool]int64{true: 50, false: 0}[cheap]; host.appends.Load() != want {
			t.Errorf("cheap %v: %d appends, want %d", cheap, host.appends.Load(), want)
		}
		if len(flushes) != 50 {
			t.Errorf("cheap %v: %d flushes of 50 posts", cheap, len(flushes))
		}
		host.Holds(l.Ring, l.Tail())
	}
}

func TestAppendOfManyPosts(t *testing.T) {
	t.Parallel()
	host := &appending{Replica: rdmaiotest.NewReplica(t, ringSize)}
	p := dial(t, serve(t, host, quiet()), someHello(), quiet())
	l := rdmaiotest.NewMirror(t, ringSize)
	for range 500 {
		lsn, segs := l.Add(100)
		if err := p.Post(lsn, segs); err != nil {
			t.Fatal(err)
		}
	}
	p.Durable(l.Tail())
	host.Holds(l.Ring, l.Tail())
}

func TestFailedAppendEndsTheSession(t *testing.T) {
	t.Parallel()
	for _, what := range []string{"Write", "Flush"} {
		host := &appending{Replica: rdmaiotest.NewReplica(t, ringSize)}
		host.Fail(what, rdmaio.ErrMedium)
		p := dial(t, serve(t, host, quiet()), someHello(), quiet())
		l := rdmaiotest.NewMirror(t, ringSize)
		lsn, segs := l.Add(100)
		if err := p.Post(lsn, segs); err != nil {
			t.Fatal(err)
		}
		if err := p.End(); !errors.Is(err, rdmaio.ErrMedium) {
			t.Errorf("a failed %s: the session ended with %v", what, err)
		}
	}
}

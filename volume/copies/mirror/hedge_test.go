package mirror

import (
	"bytes"
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/test/testport"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/gather"
)

// taking returns a read that takes some time, and counts its calls.
func taking(d time.Duration, calls *int) func(context.Context) bool {
	return func(ctx context.Context) bool {
		*calls++
		select {
		case <-time.After(d):
			return true
		case <-ctx.Done():
			return false
		}
	}
}

func TestHedgesAreBounded(t *testing.T) {
	t.Parallel()
	const reads, ms = 1000, time.Millisecond
	for name, tc := range map[string]struct {
		first       func(i int) time.Duration
		second      time.Duration
		hedges, won int
	}{
		"both are fast":        {func(int) time.Duration { return ms }, ms, 0, 0},
		"both are slow":        {func(int) time.Duration { return 15 * ms }, 15 * ms, 2, 0}, // a probe every 10 s
		"one sometimes stalls": {func(i int) time.Duration { return ms + time.Duration(i%100/99)*500*ms }, ms, 10, 10},
		"one was always slow":  {func(int) time.Duration { return 15 * ms }, ms, 2, 2},
		"one often stalls":     {func(i int) time.Duration { return ms + time.Duration(i%5/4)*500*ms }, ms, reads / hedgeCost, reads / hedgeCost},
	} {
		synctest.Test(t, func(t *testing.T) {
			var p pacer
			var asked, hedges, won int
			for i := range reads {
				if p.race(t.Context(), taking(tc.first(i), &asked), taking(tc.second, &hedges)) {
					won++
				}
			}
			if asked != reads || hedges != tc.hedges || won != tc.won {
				t.Errorf("%s: %d reads, %d hedges, %d won; want %d hedges, %d won", name, asked, hedges, won, tc.hedges, tc.won)
			}
		})
	}
}

func TestAFailedHedgeLeavesTheReadAlone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p, calls, done := pacer{credit: hedgeCost}, 0, false
		outrun := p.race(t.Context(), func(ctx context.Context) bool {
			done = taking(time.Second, &calls)(ctx)
			return done
		}, func(context.Context) bool { return false })
		if outrun || !done || p.credit >= hedgeCost {
			t.Errorf("outrun: %v, done: %v, credit: %d", outrun, done, p.credit)
		}
	})
}

func TestALateCopyIsOutrun(t *testing.T) {
	t.Parallel()
	for _, gathered := range []bool{false, true} {
		c := newCluster(t, 2)
		o := c.options()
		s := c.gateway(o, nil)
		n, want := c.put(s, 1)
		c.until("both copies are complete", c.isComplete("d1", "d2"))
		s, err := New(t.Context(), o) // it only reads, so nothing else notices the copy that hangs
		if err != nil {
			t.Fatal(err)
		}
		r, hung := s.reader.routeOf(t.Context(), n), testport.Listen(t, testport.Reserve(t))
		if r.second == nil || s.reader.routeOf(objects.InBackground(t.Context()), n).second != nil {
			t.Fatal("clients' reads, and no others, must have a copy for hedges")
		}
		r.first.client.SetAddress(hung.Addr().String())
		c.until("the second copy outruns the first", func() bool {
			r.first.late.Store(nil) // the machine may be busy
			r.first.noteAnswer(nil)
			part := &gather.Part{Name: n, Off: 7, P: make([]byte, 100)}
			s.reader.gathers.of(100).credit = hedgeCost
			if gathered {
				s.Gather(t.Context(), []*gather.Part{part})
			} else {
				part.Done = s.Get(t.Context(), n.String(), part.Off, part.P) == nil
			}
			return r.first.outrun.Load() != nil && part.Done && bytes.Equal(part.P, want[7:107])
		})
		r.first.outrun.Store(new(time.Now().Add(time.Hour)))
		if now := s.reader.routeOf(t.Context(), n); now != (route{first: r.second, second: r.first}) {
			t.Error("the late copy is still asked first, or counts as silent")
		}
		r.first.outrun.Store(new(time.Now().Add(-outrunTime)))
		if s.reader.routeOf(t.Context(), n) != r {
			t.Error("the late copy gets no new chance")
		}
		_, _ = hung.Close(), s.Close()
	}
}

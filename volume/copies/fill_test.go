package copies

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/pace"
)

// A rebuild reads in pieces, and is no guest.
func TestGovernedTransfers(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	var requests atomic.Int32
	h := Handler(d)
	c := serve(t, d, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { requests.Add(1); h.ServeHTTP(w, r) }))
	ctx, stop := new(pace.Guests).Govern(t.Context(), 0, 3<<20)
	defer stop()
	for _, blocks := range []int{1, 40} {
		name, b := object(t, format.KindSegment, uint64(blocks), blocks)
		if _, err := c.Tail(ctx, name, MaxObject); !errors.Is(err, objects.ErrNotExist) {
			t.Fatal(err)
		}
		if err := c.Fill(ctx, name, b, 1); err != nil {
			t.Fatal(err)
		}
		for _, most := range []int{MaxObject, 50_000} {
			want := b[max(0, len(b)-most):]
			requests.Store(0)
			got, err := c.Tail(ctx, name, int64(most))
			if err != nil || !bytes.Equal(got, want) || int(requests.Load()) < len(want)/firstPiece {
				t.Errorf("%d of %d bytes in %d requests: %v", len(got), len(want), requests.Load(), err)
			}
		}
	}
	for _, inUse := range []bool{false, true} {
		if health, err := c.Health(ctx); err != nil || health.InUse != inUse {
			t.Errorf("%+v, %v", health, err)
		}
		put(t, c, format.KindSegment, 100, 1)
	}
}

// The agent sends a rebuild away if any volume of the disk has a guest, also one that only reads on its own host.
func TestRebuildGivesWayToOtherGuests(t *testing.T) {
	t.Parallel()
	for _, hasGuest := range []bool{false, true} {
		d := withCopy(t)
		var puts atomic.Int32
		h := Handler(d)
		c := serve(t, d, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut {
				puts.Add(1)
			}
			h.ServeHTTP(w, r)
		}))
		if hasGuest {
			if _, err := c.Health(pace.ForGuests(t.Context())); err != nil {
				t.Fatal(err)
			}
		}
		name, b := object(t, format.KindSegment, 1, 1)
		if err := c.Fill(t.Context(), name, b, 1); err != nil || hasGuest != (puts.Load() > 1) {
			t.Errorf("with a guest: %v; %d requests: %v", hasGuest, puts.Load(), err)
		}
	}
}

// slowBody takes a time for each read.
type slowBody time.Duration

func (s slowBody) Read([]byte) (int, error) {
	time.Sleep(time.Duration(s))
	return 0, io.EOF
}

func TestRebuildsGetHalfOfTheDisksTime(t *testing.T) {
	t.Parallel()
	const disk = 40 * time.Millisecond // for an object
	for name, c := range map[string]struct {
		network     time.Duration
		hasGuests   bool
		least, most int // objects in 20 s
	}{
		"alone":          {0, false, 500, 500},
		"beside guests":  {0, true, 230, 255},
		"a slow network": {360 * time.Millisecond, true, 44, 50},
	} {
		synctest.Test(t, func(t *testing.T) {
			var p fillPace
			stored := 0
			for begun := time.Now(); time.Since(begun) < 20*time.Second; {
				if errors.Is(p.giveWay(t.Context(), c.hasGuests), ErrBusy) {
					time.Sleep(time.Millisecond)
					continue
				}
				body := p.timed(slowBody(c.network))
				_, _ = body.Read(nil)
				time.Sleep(disk)
				body.close()
				stored++
			}
			if stored < c.least || stored > c.most {
				t.Errorf("%s: %d objects, want %d to %d", name, stored, c.least, c.most)
			}
		})
	}
}

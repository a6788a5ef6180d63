package copies

import (
	"bytes"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/pace"
	"github.com/gravenio/graven/volume/objects"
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

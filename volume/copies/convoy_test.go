package copies

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/gravenio/graven/volume/objects/gather"
)

// road is the reads of convoys. Leaders yield until depart is closed, and requests wait for arrive.
type road struct {
	*convoys
	t              *testing.T
	depart, arrive chan struct{}
	running        sync.WaitGroup

	mu    sync.Mutex
	sizes []int // of the requests
}

func newRoad(t *testing.T) *road {
	r := &road{t: t, depart: make(chan struct{}), arrive: make(chan struct{})}
	r.convoys = newConvoys()
	r.yield = func() { <-r.depart }
	return r
}

// request fills each part with the low byte of its offset.
func (r *road) request(ctx context.Context, parts []*gather.Part) error {
	r.mu.Lock()
	r.sizes = append(r.sizes, len(parts))
	r.mu.Unlock()
	select {
	case <-r.arrive:
	case <-ctx.Done():
		return ctx.Err()
	}
	for _, p := range parts {
		copy(p.P, bytes.Repeat([]byte{byte(p.Off)}, len(p.P)))
		p.Done = true
	}
	return nil
}

// start begins a read that must end with this error. A read that fails must leave its buffer alone.
func (r *road) start(ctx context.Context, off int64, n int, want error) (p []byte) {
	p = make([]byte, n)
	r.running.Go(func() {
		part := gather.Part{Off: off, P: p}
		err := r.get(ctx, &part, r.request)
		if !errors.Is(err, want) || part.Done != (want == nil) || part.Done && bytes.Count(p, []byte{byte(off)}) != n {
			r.t.Errorf("read %d: done %v, %v", off, part.Done, err)
		}
	})
	synctest.Wait()
	return p
}

func (r *road) finish(want ...int) {
	r.t.Helper()
	close(r.arrive)
	r.running.Wait()
	if slices.Sort(r.sizes); !slices.Equal(r.sizes, want) {
		r.t.Errorf("the requests have %v parts, want %v", r.sizes, want)
	}
}

func TestConvoys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRoad(t)
		r.start(t.Context(), 100, 4096, nil) // a lone read does not yield
		r.start(t.Context(), 101, convoyBytes+1, nil)
		if len(r.sizes) != 2 {
			t.Errorf("a lone read and a large read have sent %v", r.sizes)
		}
		for i := range convoyReads + 2 {
			r.start(t.Context(), int64(1+i), convoyBytes>>(i%3), nil)
		}
		close(r.depart)
		synctest.Wait()
		r.start(t.Context(), 102, 4096, nil) // it waits for none of the convoys under way
		r.finish(1, 1, 1, 2, convoyReads)
	})
}

// A hedge cancels the read that it has outrun.
func TestCancelledReadsOfAConvoy(t *testing.T) {
	t.Parallel()
	for name, want := range map[string][]int{"leader": {1, 1, 2}, "follower": {1, 2}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := newRoad(t)
				ctx, cancel := context.WithCancel(t.Context())
				r.start(t.Context(), 1, 4096, nil)
				if name == "follower" {
					r.start(t.Context(), 2, 4096, nil)
				}
				left := r.start(ctx, 3, 4096, context.Canceled)
				if name == "leader" {
					r.start(t.Context(), 2, 4096, nil)
				}
				close(r.depart)
				synctest.Wait()
				cancel()
				synctest.Wait()
				if r.finish(want...); bytes.Contains(left, []byte{3}) {
					t.Error("the convoy has written to the buffer of a read that had returned")
				}
			})
		})
	}
}

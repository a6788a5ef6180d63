package move

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

var errFault = errors.New("the store does not answer")

// bucket is a modelled store. Gateways that were stopped may still use it.
type bucket struct {
	w       *world
	id      format.ID
	mu      sync.Mutex
	objects map[string][]byte
	broken  bool
}

// connection is a gateway's way to a bucket.
type connection struct {
	*bucket
	g *gateway
}

// request lets time pass, and fails from time to time. What was sent may arrive although it failed, also late.
func (c *connection) request(ctx context.Context, arrive func()) error {
	select {
	case <-time.After(c.w.upTo(20 * time.Millisecond)):
	case <-ctx.Done():
		return ctx.Err()
	}
	c.mu.Lock()
	broken := c.broken
	c.mu.Unlock()
	if c.g.dead.Load() || broken || c.w.oneIn(10) {
		if arrive != nil && c.w.oneIn(2) {
			c.w.late.Go(func() {
				time.Sleep(c.w.upTo(time.Minute))
				arrive()
			})
		}
		return errFault
	}
	if arrive != nil {
		arrive()
	}
	return nil
}

func (c *connection) Put(ctx context.Context, name string, b []byte) error {
	b = slices.Clone(b)
	return c.request(ctx, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.objects[name] = b
	})
}

func (c *connection) Delete(ctx context.Context, name string) error {
	return c.request(ctx, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.objects, name)
	})
}

func (c *connection) Tail(ctx context.Context, name string, _ int64) ([]byte, error) {
	if err := c.request(ctx, nil); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	b, ok := c.objects[name]
	if !ok {
		return nil, objects.ErrNotExist
	}
	return b, nil
}

func (c *connection) Get(ctx context.Context, name string, _ int64, p []byte) error {
	b, err := c.Tail(ctx, name, 0)
	copy(p, b)
	return err
}

func (c *connection) List(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	if err := c.request(ctx, nil); err != nil {
		return err
	}
	c.mu.Lock()
	all := slices.Sorted(maps.Keys(c.objects))
	c.mu.Unlock()
	for _, name := range all {
		if strings.HasPrefix(name, prefix) {
			if err := visit(name, 1); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *connection) Close() error { return nil }

// head is a committed head: what it names, and to which objects it leads.
type head struct {
	named []format.ID
	leads map[string]bool
}

// world is a volume with its log, its record, and stores to which it can move.
type world struct {
	random *rand.Rand
	mu     sync.Mutex // of random, record and former
	late   sync.WaitGroup

	buckets map[format.ID]*bucket
	record  []format.ID // the volume's stores
	former  map[format.ID]bool
	newest  *head // in the log
	number  uint64
}

func newWorld(seed uint64) *world {
	w := &world{random: rand.New(rand.NewPCG(seed, 0)), buckets: map[format.ID]*bucket{}, former: map[format.ID]bool{}}
	w.record = []format.ID{w.bucket()}
	return w
}

func (w *world) bucket() format.ID {
	id := format.ID{1, byte(len(w.buckets))}
	w.buckets[id] = &bucket{w: w, id: id, objects: map[string][]byte{}}
	return id
}

func (w *world) n(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.random.IntN(n)
}

func (w *world) oneIn(n int) bool { return w.n(n) == 0 }

func (w *world) upTo(d time.Duration) time.Duration { return time.Duration(w.n(int(d))) + 1 }

// check returns an error if the place that counts lacks something.
func (w *world) check() error {
	if w.newest == nil {
		return nil
	}
	b := w.buckets[w.newest.named[0]]
	b.mu.Lock()
	defer b.mu.Unlock()
	for name := range w.newest.leads {
		if b.objects[name] == nil {
			return fmt.Errorf("violated: store %v counts and lacks %s", b.id, name)
		}
	}
	return nil
}

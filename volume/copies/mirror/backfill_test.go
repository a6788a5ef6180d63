package mirror

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// A small disk holds 15 segments of these tests. Guests can store 11, and background work 9.

// neighbour stores segments in another copy on a host's disk.
func (c *cluster) neighbour(h *host, segments uint64) {
	client := copies.NewClient(copies.ClientOptions{Disk: h.id.String(), Copy: newID().String(), Address: h.address})
	defer client.Close()
	err := client.Create(c.t.Context(), c.volume.String())
	for number := range segments {
		n, b := c.object(number+1, 64)
		err = errors.Join(err, client.Put(c.t.Context(), n.String(), b))
	}
	if err != nil {
		c.t.Error(err)
	}
}

func (c *cluster) putSegments(s *Store, first, last uint64) {
	c.t.Helper()
	for number := first; number <= last; number++ {
		if _, _, err := c.putSegment(s, number); err != nil {
			c.t.Fatal(err)
		}
	}
}

// fills counts the PUTs of rebuilds, and calls a function before the first.
type fills struct {
	http.Transport
	count  atomic.Int32
	first  sync.Once
	before func()
}

func (f *fills) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Graven-Fill") != "" {
		f.count.Add(1)
		f.first.Do(f.before)
	}
	return f.Transport.RoundTrip(r)
}

// drainToSmall has a volume of 8 segments move from d1 to the small disk of d3.
func drainToSmall(t *testing.T, minCopies int, neighbours uint64, during func(*cluster)) (*cluster, *Store, *fills) {
	t.Helper()
	c := newCluster(t, 3)
	c.state.MinCopies = minCopies
	small(c.hosts[2])
	c.neighbour(c.hosts[2], neighbours)
	o, f := c.options(), &fills{before: func() { during(c) }}
	o.Transport = f
	s := c.gateway(o, nil)
	c.putSegments(s, 1, 8)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hosts[0].draining = true
	return c, s, f
}

func TestRebuildThatDoesNotFitIsNotBegun(t *testing.T) {
	t.Parallel()
	c, s, f := drainToSmall(t, 1, 3, func(*cluster) {})
	c.until("the copy is given up", func() bool { return c.logged("d3 removed") == 1 && s.Settled() })
	if n := f.count.Load(); n > 0 || !c.isComplete("d1", "d2")() {
		t.Errorf("%d objects were copied; %q", n, c.log)
	}
}

func TestRebuildStopsWhenTheDiskFillsUp(t *testing.T) {
	t.Parallel()
	c, _, _ := drainToSmall(t, 1, 0, func(c *cluster) { c.neighbour(c.hosts[2], 3) })
	c.until("the copy is given up", func() bool { return c.logged("d3 removed") == 1 })
	if free := c.hosts[2].disk.Status().Free; free < 3<<19 || !c.isComplete("d1", "d2")() {
		t.Errorf("%d bytes are free; %q", free, c.log)
	}
}

// A server may choose the same disk again.
func TestRebuildIsNotGivenUpInALoop(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	small(c.hosts[2])
	c.forgetful = true
	o := c.options()
	o.Every = time.Hour
	s := c.gateway(o, nil)
	c.putSegments(s, 1, 11)
	c.mu.Lock()
	c.hosts[0].draining = true
	c.mu.Unlock()
	s.Poll()
	c.until("the copy is placed again", func() bool { return c.logged("d3 added") > 1 })
	for range 20 {
		s.reconciler.applyChanges()
		for _, m := range s.registry.all() {
			_ = s.rebuilder.rebuild(t.Context(), m)
		}
	}
	if n := c.logged("d3 added"); n != 2 || c.hosts[2].disk.Status().Used > 0 {
		t.Errorf("the copy was added %d times", n)
	}
}

// The guest's writes need the incomplete copy, and the rebuild goes on when an operator allows more.
func TestStoppedCopyStaysForMinCopies(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	var limit atomic.Int32
	c.state.MinCopies, c.hosts[2].options.MaxFill = 2, func() int { return int(limit.Load()) }
	small(c.hosts[2])
	s := c.gateway(c.options(), nil)
	c.putSegments(s, 1, 10)
	c.hosts[0].stop()
	c.mu.Lock()
	c.hosts[0].failing = time.Hour
	c.mu.Unlock()
	c.until("the rebuild has stopped", func() bool { return errors.Is(s.Progress().Err, reserve.ErrForGuests) })
	c.put(s, 11)
	limit.Store(100)
	c.until("the copy is complete", c.isComplete("d2", "d3"))
	if c.logged("d3 removed") > 0 {
		t.Errorf("%q", c.log)
	}
}

// Nothing else has the objects that the stopped copy has got.
func TestLackingSourceKeepsAStoppedCopy(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	small(c.hosts[2])
	o := c.options()
	o.Every = time.Hour
	s := c.gateway(o, nil)
	c.putSegments(s, 1, 11)
	s.cancel()
	s.reconciler.running.Wait()
	s.ctx = t.Context()
	if err := s.writer.addCopy(t.Context()); err != nil {
		t.Fatal(err)
	}
	all := s.registry.all()
	stopped := all[slices.IndexFunc(all, func(m *member) bool { return !m.registered().Complete })]
	if err := s.rebuilder.rebuild(t.Context(), stopped); !errors.Is(err, reserve.ErrForGuests) {
		t.Fatal(err)
	}
	s.registry.mu.Lock()
	defer s.registry.mu.Unlock()
	if !s.policy.givesUp(stopped) {
		t.Fatal("the copy is kept beside intact copies")
	}
	for _, id := range s.registry.set.Complete() {
		n, _ := c.object(1, 1)
		s.registry.set.Damaged(id, n)
	}
	if s.policy.givesUp(stopped) {
		t.Error("the copy is given up beside damaged copies")
	}
}

// returnToFullDisk has the small disk of d1 miss some bytes, and then be filled beyond the limit by guests.
func returnToFullDisk(t *testing.T, blocks int, newGateway bool) (*cluster, *Store) {
	t.Helper()
	c := newCluster(t, 2)
	small(c.hosts[0])
	s := c.gateway(c.options(), nil)
	c.putSegments(s, 1, 10)
	c.hosts[0].stop()
	if n, b := c.object(11, blocks); s.Put(t.Context(), n.String(), b) != nil || c.logged("d1 incomplete") != 1 {
		t.Fatalf("%q", c.log)
	}
	if newGateway {
		named := s.ToName()
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = c.gateway(c.options(), named)
	}
	c.hosts[0].start()
	return c, s
}

func TestCopyCatchesUpBeyondTheLimit(t *testing.T) {
	t.Parallel()
	for _, newGateway := range []bool{false, true} {
		c, _ := returnToFullDisk(t, 32, newGateway)
		c.until("the copy has caught up", c.isComplete("d1", "d2"))
		if c.logged("d1 removed") > 0 {
			t.Errorf("%q", c.log)
		}
	}
}

func TestCopyThatIsFarBehindWaits(t *testing.T) {
	t.Parallel()
	c, s := returnToFullDisk(t, 96, false)
	used := c.hosts[0].disk.Status().Used
	c.until("the copy waits", func() bool { return errors.Is(s.Progress().Err, reserve.ErrForGuests) && s.Settled() })
	if c.logged("d1 removed") > 0 || c.hosts[0].disk.Status().Used != used {
		t.Errorf("%q", c.log)
	}
}

// A job's PUT fails at the limit, and costs no copy although another disk is empty. The guest goes on.
func TestJobStopsAtTheLimit(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	small(c.hosts[0])
	s := c.gateway(c.options(), nil)
	c.putSegments(s, 1, 9)
	var n format.Name
	var b []byte
	for halves := range 3 { // without a reserve to leave, only the disk refuses it
		n, b = c.object(10, 64)
		err := s.Put(reserve.As(reserve.Leaving(t.Context(), halves), reserve.Background), n.String(), b)
		if !errors.Is(err, objects.ErrFull) || !strings.Contains(err.Error(), "--max-fill") {
			t.Fatal(err)
		}
	}
	c.putSegments(s, 10, 11)
	if c.logged("d3 added") > 0 || !c.isComplete("d1", "d2")() || !c.has(c.hosts[0], n, b) {
		t.Errorf("%q", c.log)
	}
}

// The other copy has taken the object, so a comparison finds it missing. That is no loss to repair with the guests' room.
func TestRefusedObjectIsNotRepaired(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	small(c.hosts[0])
	s := c.gateway(c.options(), nil)
	c.putSegments(s, 1, 9)
	refused, b := c.object(10, 64)
	if err := s.Put(reserve.As(t.Context(), reserve.Background), refused.String(), b); !errors.Is(err, objects.ErrFull) {
		t.Fatal(err)
	}
	s.reconciler.poll() // the control plane's answer must not make the gateway forget the refusal
	lost, _ := c.object(9, 64)
	all := s.registry.all()
	m := all[slices.IndexFunc(all, func(m *member) bool { return m.copy.Daemon == "d1" })]
	sizes := map[format.Name]int64{refused: int64(len(b)), lost: int64(len(b))}
	if _, err := m.admit(t.Context(), []format.Name{refused}, sizes); !errors.Is(err, reserve.ErrForGuests) {
		t.Errorf("the job's object: %v", err)
	}
	if ctx, err := m.admit(t.Context(), []format.Name{lost}, sizes); err != nil || reserve.IsBackground(ctx) {
		t.Errorf("a lost object is not repaired as a guest's write: %v", err)
	}
	c.putSegments(s, 10, 10)
	if _, err := m.admit(t.Context(), []format.Name{refused}, sizes); err != nil {
		t.Errorf("after a guest has stored the object: %v", err)
	}
}

package mirror

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
)

// needing returns the source of a volume that needs these objects.
func needing(names ...format.Name) needs.Source {
	found := needs.Found{Sizes: map[format.Name]int64{}}
	for _, n := range names {
		found.Sizes[n] = 0
	}
	return found.Set
}

// file returns where a host has an object.
func (c *cluster) file(h *host, n format.Name) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.state.Copies, func(o Copy) bool { return c.places[o.ID] == h })
	return filepath.Join(copies.Folder(h.dir, c.state.Copies[i].ID.String()), n.String())
}

// lose removes an object from a host's copy, and nobody is told.
func (c *cluster) lose(h *host, n format.Name) {
	c.t.Helper()
	if err := os.Remove(c.file(h, n)); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) exists(h *host, n format.Name) func() bool {
	return func() bool { _, err := os.Stat(c.file(h, n)); return err == nil }
}

func (c *cluster) wasRemoved(host string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.log, host+" removed")
}

// measured returns a gateway whose volume needs two objects, when both copies have been compared with that.
func (c *cluster) measured(o Options) (s *Store, first, second format.Name) {
	c.t.Helper()
	s = c.gateway(o, nil)
	first, _ = c.put(s, 1)
	second, _ = c.put(s, 2)
	s.Measure(needing(first, second))
	c.until("the copies are compared", s.Settled)
	return s, first, second
}

// rounds waits until the gateway has looked at its copies some more times.
func (c *cluster) rounds() {
	asked := func() int {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.asked
	}
	before := asked()
	c.until("the gateway looks at its copies", func() bool { return asked() > before+6 })
}

// A copy is removed only when the others have all that it has, whichever of them has lost something.
func TestLackingCopyAndDrain(t *testing.T) {
	t.Parallel()
	for lacking := range 2 {
		c := newCluster(t, 3)
		_, n, _ := c.measured(c.options())
		c.lose(c.hosts[lacking], n)
		c.mu.Lock()
		c.hosts[1-lacking].draining = true
		c.mu.Unlock()
		c.until("the drained copy is replaced", c.isComplete(c.hosts[lacking].name, "d3"))
		if !c.exists(c.hosts[lacking], n)() || !c.exists(c.hosts[2], n)() {
			t.Errorf("an object that %s had lost is not in both remaining copies: %q", c.hosts[lacking].name, c.log)
		}
	}
}

// The only copy with an object stays down for longer than the grace time. It is kept, and the new copy gets everything else meanwhile.
func TestLackingCopyWhileTheOtherIsDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	o := c.options()
	o.Patience, o.Grace = 200*time.Millisecond, time.Millisecond
	s, n, other := c.measured(o)
	c.lose(c.hosts[0], n)
	c.hosts[1].stop()
	c.until("a copy is added", func() bool { _, all := c.complete(); return all == 3 })
	c.until("the new copy gets what can be had", c.exists(c.hosts[2], other))
	c.until("the gateway says why it does not go on", func() bool {
		names, _ := c.complete()
		return s.Progress().Err != nil || slices.Contains(names, "d3") // that would be wrong
	})
	c.rounds()
	if names, all := c.complete(); all != 3 || slices.Contains(names, "d3") {
		t.Fatalf("complete are %v of %d copies", names, all)
	}
	c.hosts[1].start()
	c.until("the copy that has lost the object gets it", func() bool {
		names, all := c.complete()
		return all == 2 && len(names) == 2 && !slices.ContainsFunc(c.hosts, func(h *host) bool { return slices.Contains(names, h.name) && !c.exists(h, n)() })
	})
}

// No copy is removed before the volume has said what it needs.
func TestLackingIsNotKnownYet(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	s, n, other := c.measured(c.options())
	s.Measure(needs.Unknown)
	c.mu.Lock()
	c.hosts[0].draining = true
	c.mu.Unlock()
	c.until("the new copy is complete", func() bool { names, _ := c.complete(); return slices.Contains(names, "d3") })
	c.rounds()
	if _, all := c.complete(); all != 3 {
		t.Fatal("a copy was removed")
	}
	s.Measure(needing(n, other))
	c.until("the drained copy is removed", c.isComplete("d2", "d3"))
}

// The copies that stay lose an object after they were compared, and before the third copy is to go.
func TestLackingSinceTheComparison(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.add(c.hosts[2])
	s, err := New(t.Context(), c.options())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.recovery.findComplete(t.Context(), true, nil); err != nil { // and nothing looks after the copies
		t.Fatal(err)
	}
	n, _ := c.put(s, 1)
	s.Named(s.ToName())
	all := s.registry.all()
	for _, m := range all[1:] { // the first one would go
		c.lose(c.places[m.id], n)
	}
	if s.reconciler.applyChanges(); !slices.Contains(s.registry.all(), all[0]) {
		t.Errorf("the only copy with the object was removed: %q", c.log)
	}
}

// A copy that has lost an object gets it back after a read has missed it, and after its agent has restarted.
func TestLackingIsRepaired(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s, n, other := c.measured(c.options())
	first, _ := s.registry.sources(n)
	h := c.places[first[0].id]
	c.lose(h, n)
	if err := s.Get(t.Context(), n.String(), 0, make([]byte, 8)); err != nil {
		t.Fatal(err)
	}
	c.until("after a read", c.exists(h, n))
	c.until("the copies are compared", s.Settled)
	h.stop()
	c.lose(h, other)
	h.start()
	c.until("after a restart", c.exists(h, other))
}

// What a copy has kept because it missed a deletion is not copied back.
func TestLackingIsNotGarbage(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s, n, garbage := c.measured(c.options())
	c.lose(c.hosts[0], garbage)
	c.lose(c.hosts[0], n)
	s.Measure(needing(n))
	c.until("the needed object is copied", c.exists(c.hosts[0], n))
	c.until("the copies are compared", s.Settled)
	if c.exists(c.hosts[0], garbage)() {
		t.Error("a deleted object is back")
	}
}

// An object that no copy has is given up with an alarm, so that a drain can end. If it is put back, all copies get it.
func TestLackingEverywhere(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	o := c.options()
	var lost atomic.Value
	o.LostAfter, o.Lost = time.Millisecond, func(object string, _ error) { lost.Store(object) }
	_, n, _ := c.measured(o)
	c.lose(c.hosts[0], n)
	c.lose(c.hosts[1], n)
	c.mu.Lock()
	c.hosts[0].draining = true
	c.mu.Unlock()
	c.until("the new copy is complete", func() bool { names, _ := c.complete(); return slices.Contains(names, "d3") })
	if lost.Load() != n.String() {
		t.Fatalf("the alarm names %v, want %v", lost.Load(), n)
	}
	c.until("the drained copy is replaced", c.isComplete("d2", "d3"))
	_, b := c.object(1, 3)
	c.hosts[1].stop()
	if err := os.WriteFile(c.file(c.hosts[1], n), b, 0o600); err != nil {
		t.Fatal(err)
	}
	c.hosts[1].start()
	c.until("the other copy gets the object", c.exists(c.hosts[2], n))
}

// A restored etcd takes a fenced gateway for the present one. The copies that this gateway knows as complete lack what the next one has stored.
func TestFencedGatewayAfterARestore(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	o := c.options()
	var fenced atomic.Bool
	o.Confirm = func(context.Context) error {
		if fenced.Load() {
			return errors.New("fenced")
		}
		return nil
	}
	c.measured(o)
	fenced.Store(true)
	c.mu.Lock()
	for i := range c.state.Copies {
		c.state.Copies[i].Complete = false
	}
	c.mu.Unlock()
	c.rounds()
	if names, _ := c.complete(); len(names) > 0 {
		t.Fatalf("a fenced gateway has called the copies on %v complete", names)
	}
	fenced.Store(false)
	c.until("the present gateway calls them complete", c.isComplete("d1", "d2"))
}

// An incomplete copy that is down has the only intact instance of an object. It stays until the new copy has read everything.
func TestLackingIntactInstance(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	o := c.options()
	o.Patience, o.Grace = 200*time.Millisecond, time.Millisecond
	reading, read := context.WithCancel(t.Context())
	defer read()
	transport := &watched{&http.Transport{}, func(r *http.Request) {
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/s/") { // the damage is not known yet
			<-reading.Done()
		}
	}}
	t.Cleanup(transport.CloseIdleConnections)
	o.Transport = transport
	s, n, _ := c.measured(o)
	c.spoil(c.hosts[0], n, 5000)
	c.hosts[1].stop()
	c.put(s, 3)
	c.until("the copy is added", func() bool { return len(s.registry.all()) == 3 || c.wasRemoved("d2") })
	if c.rounds(); c.wasRemoved("d2") {
		t.Fatal("the copy was removed")
	}
	read()
	c.hosts[1].start()
	_, b := c.object(1, 3)
	c.until("two copies remain, and both have the object", func() bool {
		names, all := c.complete()
		return all == 2 && len(names) == 2 && !slices.ContainsFunc(c.hosts, func(h *host) bool { return slices.Contains(names, h.name) && !c.has(h, n, b) })
	})
}

// afterLists calls a function after each list that a copy has sent.
type afterLists struct {
	http.Transport
	f func(host string)
}

func (a *afterLists) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := a.Transport.RoundTrip(r)
	if r.URL.Query().Has("prefix") {
		a.f(r.URL.Host)
	}
	return answer, err
}

// A drain ends although the volume stores an object whenever a copy is listed.
func TestDrainOfABusyVolume(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	o := c.options()
	var busy atomic.Pointer[Store]
	var number atomic.Uint64
	transport := &afterLists{f: func(string) {
		if s := busy.Load(); s != nil {
			n, b := c.object(number.Add(1), 1)
			_ = s.Put(t.Context(), n.String(), b) // it fails when the test ends
		}
	}}
	t.Cleanup(transport.CloseIdleConnections)
	o.Transport = transport
	busy.Store(c.gateway(o, nil))
	c.mu.Lock()
	c.hosts[0].draining = true
	c.mu.Unlock()
	c.until("the drained copy is replaced", c.isComplete("d2", "d3"))
}

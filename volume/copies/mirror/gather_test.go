package mirror

import (
	"bytes"
	"testing"

	"github.com/gravenio/graven/test/testport"
	"github.com/gravenio/graven/volume/objects/gather"
)

// A gateway without a copy on its host gathers from another host, and from the second host while the first is down.
func TestGather(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	for _, h := range c.hosts {
		h.hidden = true
	}
	s := c.gateway(c.options(), nil)
	first, a := c.put(s, 1)
	second, b := c.put(s, 2)
	c.until("both copies are complete", c.isComplete("d1", "d2"))
	gathers := func() bool {
		for _, m := range s.registry.all() {
			m.late.Store(nil) // the machine may be busy
		}
		parts := []*gather.Part{{Name: first, Off: 7, P: make([]byte, 100)}, {Name: second, P: make([]byte, len(b))}}
		s.Gather(t.Context(), parts)
		return parts[0].Done && parts[1].Done && bytes.Equal(parts[0].P, a[7:107]) && bytes.Equal(parts[1].P, b)
	}
	c.until("both objects are gathered", gathers)
	if !s.GathersAll() {
		t.Error("a copy counts as one on this host")
	}
	asked := s.reader.routeOf(t.Context(), first).first.id
	c.mu.Lock()
	h := c.places[asked]
	c.mu.Unlock()
	h.stop()
	if err := s.Get(t.Context(), first.String(), 0, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	c.until("both objects are gathered from the second host", gathers)
}

// A copy that hangs delays one gathered read, and not each.
func TestGatherLeavesALateCopyAlone(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	for _, h := range c.hosts {
		h.hidden = true
	}
	s := c.gateway(c.options(), nil)
	n, _ := c.put(s, 1)
	c.until("a copy answers", func() bool { return c.isComplete("d1", "d2")() && s.reader.routeOf(t.Context(), n).first != nil })
	m, hung := s.reader.routeOf(t.Context(), n).first, testport.Listen(t, testport.Reserve(t)) // it accepts connections, and answers nothing
	m.client.SetAddress(hung.Addr().String())
	part := &gather.Part{Name: n, P: make([]byte, 1)}
	if s.Gather(t.Context(), []*gather.Part{part}); part.Done || s.reader.routeOf(t.Context(), n).first == m {
		t.Errorf("done is %v, or the copy would be asked again", part.Done)
	}
	_ = hung.Close()
}

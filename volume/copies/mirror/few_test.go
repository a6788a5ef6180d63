package mirror

import (
	"testing"
	"time"
)

// A volume that must have two copies takes no write that only one has, also when it has more copies on hosts that are away.
func TestMinCopiesWithThree(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.state.MinCopies = 2
	s := c.gateway(c.options(), nil)
	c.put(s, 1)
	c.hosts[1].stop()
	c.put(s, 2)
	c.hosts[2].stop()
	n, b := c.object(3, 1)
	if err := s.Put(t.Context(), n.String(), b); err == nil {
		t.Error("a write succeeds that one host has")
	}
	c.hosts[2].start()
	c.until("the write goes on", func() bool { return s.Put(t.Context(), n.String(), b) == nil })
}

// A copy that does not take a write is not called complete before it has it.
func TestMarkedOnce(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	o := c.options()
	o.Patience = 200 * time.Millisecond
	s := c.gateway(o, nil)
	c.put(s, 1)
	c.until("nothing is to be done", s.Settled)
	c.hosts[1].stop()
	c.put(s, 2)
	if n := c.logged("d2 incomplete"); n != 1 {
		t.Errorf("it was called incomplete %d times: %q", n, c.log)
	}
}

// Two copies whose hosts stay away do not keep the volume from getting one on a host that works.
func TestTwoHostsAreLost(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4)
	o := c.options()
	o.Patience, o.Grace = 200*time.Millisecond, 2*time.Second
	s := c.gateway(o, nil)
	n, b := c.put(s, 1)
	c.hosts[3].stop()
	c.hosts[1].stop()
	c.put(s, 2) // the third host gets all the rest only when the second one has been away for long enough
	c.hosts[2].stop()
	c.hosts[3].start()
	c.put(s, 3)
	c.until("the fourth host is complete", func() bool { return c.has(c.hosts[3], n, b) })
}

package mirror

import (
	"testing"
	"time"
)

func (c *cluster) want(copies int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state.Wanted, c.state.Number = copies, c.state.Number+1
}

func TestThirdCopyComesAndGoes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.hosts[1].hidden, c.hosts[2].hidden = false, false
	n, b := c.put(c.gateway(c.options(), nil), 1)
	c.want(3)
	if c.until("three copies", c.isComplete("d1", "d2", "d3")); !c.has(c.hosts[2], n, b) {
		t.Error("the third copy lacks an object")
	}
	c.want(2)
	c.until("the copies on the gateway's host stay", c.isComplete("d2", "d3"))
}

// Without a write, the unavailable copies stay complete, and neither may go before both are replaced.
func TestTwoOfThreeCopiesAreReplaced(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 5)
	c.want(3)
	o := c.options()
	o.Grace = 200 * time.Millisecond
	n, b := c.put(c.gateway(o, nil), 1)
	c.until("three copies", c.isComplete("d1", "d2", "d3"))
	c.hosts[0].stop()
	c.hosts[1].stop()
	if c.until("three other copies", c.isComplete("d3", "d4", "d5")); !c.has(c.hosts[3], n, b) || !c.has(c.hosts[4], n, b) {
		t.Error("a new copy lacks an object")
	}
}

func TestThirdCopyDoesNotWaitForTheSecond(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	s := c.gateway(c.options(), nil)
	n, b := c.put(s, 1)
	c.hosts[1].stop()
	c.put(s, 2)
	c.want(3)
	c.until("the third copy is rebuilt", func() bool { return c.has(c.hosts[2], n, b) })
}

package mirror

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/test/testport"
)

// Writes don't wait for an incomplete copy whose host is down: to connect to one without power takes seconds.
func TestNoWaitForHostThatIsDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	o := c.options()
	o.Every = time.Hour
	s := c.gateway(o, nil)
	c.hosts[1].stop()
	c.put(s, 1)
	s.reconciler.poll()
	ln := testport.Listen(t, c.hosts[1].address)
	var asked atomic.Int32
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			asked.Add(1)
			_ = conn.Close()
		}
	}()
	c.put(s, 2)
	_ = ln.Close()
	<-done
	if n := asked.Load(); n > 0 {
		t.Errorf("a write has asked the host %d times", n)
	}
}

// An agent opens an idle volume only until nothing is left to do, so it can't time the failure of a disk itself. A disk
// that is read-only even answers.
func TestCopyOnFailedDiskIsReplaced(t *testing.T) {
	t.Parallel()
	for _, unmounted := range []bool{true, false} {
		c := newCluster(t, 3)
		s := c.gateway(c.options(), nil)
		n, b := c.put(s, 1)
		if unmounted {
			c.hosts[0].stop()
		}
		c.mu.Lock()
		c.hosts[0].failing = time.Hour
		c.mu.Unlock()
		c.until("the copy is replaced", c.isComplete("d2", "d3"))
		if !c.has(c.hosts[2], n, b) {
			t.Error("the new copy lacks the object")
		}
	}
}

func TestDegradedUntilTheCopyIsCompleteAgain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	c.put(s, 1)
	c.until("both copies count", func() bool { return !s.Load().Degraded })
	c.hosts[1].stop()
	c.put(s, 2)
	if !s.Load().Degraded {
		t.Error("the store is not degraded while a host is down")
	}
	c.hosts[1].start()
	c.until("both copies count again", func() bool { return !s.Load().Degraded })
}

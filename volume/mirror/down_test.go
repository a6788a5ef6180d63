package mirror

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/test/testport"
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

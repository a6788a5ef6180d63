package mirror

import (
	"context"
	"errors"
	"testing"
	"time"
)

// When the only complete copy is lost for good, a recovery goes on with what another one has; any other open waits.
func TestGiveUp(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	old, b := c.put(s, 1)
	c.until("both are complete", c.isComplete("d1", "d2"))
	c.hosts[1].stop()
	c.put(s, 2)
	named := s.ToName()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	c.hosts[0].stop()
	c.hosts[1].start()

	refused := errors.New("no")
	o := c.options()
	o.GiveUp = func(_ context.Context, lost []Copy) error {
		if len(lost) != 1 || lost[0].Daemon != "d1" {
			t.Errorf("lost are %+v", lost)
		}
		return refused
	}
	s, err := New(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Begin(t.Context(), named, false, func() {}, func() {}); !errors.Is(err, refused) {
		t.Errorf("the user has refused: %v", err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	refused = nil
	s = c.gateway(o, named)
	if !c.isComplete("d2")() || !c.has(c.hosts[1], old, b) {
		t.Errorf("after the recovery: %q", c.log)
	}
	c.put(s, 3)
}

// Without any copy there is nothing to go on with, and nobody is asked to give up data for it.
func TestGiveUpAll(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	c.put(s, 1)
	named := s.ToName()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	o := c.options()
	o.GiveUp = func(_ context.Context, lost []Copy) error {
		t.Errorf("asked to give up %d copies", len(lost))
		return nil
	}
	s, err := New(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range c.hosts {
		h.stop()
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := s.Begin(ctx, named, false, func() {}, func() {}); err == nil || ctx.Err() != nil {
		t.Errorf("no copy can be read: %v", err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

// After a restore of etcd and the loss of the log, nothing says which copies are complete.
func TestGiveUpWithoutALog(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	name, b := c.put(s, 1)
	c.until("both are complete", c.isComplete("d1", "d2"))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	c.hosts[0].stop()
	c.mu.Lock()
	c.state.Copies[0].Complete, c.state.Copies[1].Complete, c.state.Copies[0].Condition = false, false, Down
	c.mu.Unlock()
	refused := errors.New("no")
	o := c.options()
	o.GiveUp = func(_ context.Context, lost []Copy) error {
		if len(lost) != 1 || lost[0].Daemon != "d1" {
			t.Errorf("lost are %+v", lost)
		}
		return refused
	}
	s, err := New(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := errors.Join(s.Begin(ctx, nil, true, func() {}, func() {}), s.Close()); !errors.Is(err, refused) {
		t.Fatalf("the operator has refused: %v", err)
	}
	refused = nil
	if c.gateway(o, nil); !c.isComplete("d2")() || !c.has(c.hosts[1], name, b) {
		t.Errorf("after the recovery: %q", c.log)
	}
}

package mirror

import (
	"context"
	"testing"
)

// What still runs when the store is closed fails, or ends. It does not take the process with it, which can be an agent.
func TestUseAfterClose(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	n, _ := c.put(s, 1)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Get(ctx, n.String(), 0, make([]byte, 10)); err == nil {
		t.Error("a read that was cancelled succeeds")
	}
	if err := s.Delete(ctx, n.String()); err == nil {
		t.Error("a Delete that was cancelled succeeds")
	}
	if err := s.List(ctx, "", func(string, int64) error { return nil }); err == nil {
		t.Error("a List that was cancelled succeeds")
	}
	if _, _, err := s.Room(); err != nil {
		t.Error(err)
	}
}

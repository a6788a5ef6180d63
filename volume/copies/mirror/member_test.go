package mirror

import (
	"context"
	"testing"

	"github.com/gravenio/graven/volume/copies"
)

// Two requests at a time whose grant is refused are both sent again with the newest one.
func TestGrantIsRenewed(t *testing.T) {
	t.Parallel()
	m := newMember(&Options{}, Copy{ID: newID()}, "old")
	m.update(m.registered(), "new")
	ask := func(before func()) error {
		first := true
		return m.do(t.Context(), func(context.Context, *copies.Client) error {
			if first {
				first = false
				before()
				return copies.ErrRights
			}
			return nil
		})
	}
	if err := ask(func() {
		if err := ask(func() {}); err != nil {
			t.Error(err)
		}
	}); err != nil {
		t.Errorf("the slower request: %v", err)
	}
}

// A gateway that was interrupted while it began looks after the copies when it begins again.
func TestBeginAgain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s, err := New(t.Context(), c.options())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	c.mu.Lock()
	c.away = true
	c.mu.Unlock()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	name := func() { s.Named(s.ToName()) }
	if err := s.Begin(ctx, nil, true, name, func() {}); err == nil {
		t.Fatal("it begins without the control plane")
	}
	c.mu.Lock()
	c.away = false
	c.mu.Unlock()
	if err := s.Begin(t.Context(), nil, true, name, func() {}); err != nil {
		t.Fatal(err)
	}
	c.until("it has looked after the copies", s.Settled)
}

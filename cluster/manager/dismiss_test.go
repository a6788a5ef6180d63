package manager

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/cluster/seats"
)

func TestRemovalEndsWhenNoMemberAnswers(t *testing.T) {
	h := newSite(t).cluster(2, Policy{})
	h[0].PowerOff()
	var ticks atomic.Int64
	command := *h[1].Host
	command.Now = func() time.Time { return time.Now().Add(time.Duration(ticks.Add(1)) * time.Second) }
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	err := command.Dismiss(ctx, "h1", true, func() {
		t.Error("the command says that it waits for a seat")
		cancel()
	})
	wantError(t, err, "h1", errNoMember.Error())
}

// The only member can't leave while the learner does not start.
func TestInterruptedRemovalIsCanceled(t *testing.T) {
	s := newSite(t)
	h1 := s.cluster(1, Policy{})[0]
	h2 := s.addBroken(h1, "h2")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	if err := h2.Dismiss(ctx, "h1", false, interrupt); !errors.Is(err, context.Canceled) {
		t.Fatalf("the removal has ended with %v", err)
	}
	h2.awaitListed("h1", "is leaving", func(l Listed) bool { return l.Leaving })
	h2.awaitListed("h2", "is a learner", func(l Listed) bool { return l.Seat == seats.Learner })
	for range 2 {
		must(t, h2.Keep(t.Context(), "h1"))
	}
	h2.awaitListed("h1", "stays", func(l Listed) bool { return !l.Leaving })
	h2.awaitVoters(h1)

	wantError(t, h1.Keep(t.Context(), "h9"), "no host h9")
	h1.dismiss(h2, false)
	wantError(t, h1.Keep(t.Context(), "h2"), "already removed")
}

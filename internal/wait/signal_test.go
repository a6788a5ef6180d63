package wait

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestSignalRemembersOneWakeUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cause := errors.New("the context has ended")
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Minute, cause)
		defer cancel()
		s := NewSignal()
		s.Notify()
		s.Notify()
		if err := errors.Join(Sleep(ctx, time.Second), s.Sleep(ctx, time.Hour)); err != nil {
			t.Errorf("a short sleep, and a sleep after a wake-up: %v", err)
		}
		if err := s.Sleep(ctx, time.Hour); !errors.Is(err, cause) {
			t.Errorf("the next sleep: %v, want the context's cause", err)
		}
	})
}

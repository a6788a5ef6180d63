package gateway

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestWithin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		failed := errors.New("failed")
		if err := within(time.Second, func() error { return failed }); !errors.Is(err, failed) {
			t.Errorf("a call that returns: %v", err)
		}
		hang := make(chan struct{})
		if err := within(time.Second, func() error { <-hang; return nil }); !errors.Is(err, errHangs) {
			t.Errorf("a call that hangs: %v", err)
		}
		close(hang)
	})
}

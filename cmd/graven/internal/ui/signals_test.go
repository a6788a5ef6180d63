package ui

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

// A gateway or keeper that gets SIGTERM while it starts ends, instead of starting again as a
// program that knows nothing of the signal.
func TestSignalIsNotLostWithTheProgram(t *testing.T) { //nolint:paralleltest // signals are the process's
	ctx, stop := Signals(t.Context())
	defer stop()
	failed := errors.New("exec has failed")
	exec := func() error { return failed }
	if err := unlessSignalled(ctx, exec); !errors.Is(err, failed) {
		t.Fatalf("without a signal: %v", err)
	}
	if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil { // it is caught again
		t.Fatal(err)
	}
	<-ctx.Done()
	if err := unlessSignalled(ctx, exec); !errors.Is(err, ErrSignal) {
		t.Errorf("after SIGTERM: %v", err)
	}
}

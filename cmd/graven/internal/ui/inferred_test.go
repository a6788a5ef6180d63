package ui

import (
	"io/fs"
	"testing"

	"github.com/gravenio/graven/internal/fault"
)

// A missing file is an invalid argument for a Go program, but its exit status is released.
func TestInferredKindKeepsTheExitStatus(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]int{fs.ErrNotExist: ExitFailed, fault.Invalidf("wrong"): ExitUsage} {
		if got := ExitStatus(fault.Infer(err, fault.ErrInvalid)); got != want {
			t.Errorf("%v: status %d, want %d", err, got, want)
		}
	}
}

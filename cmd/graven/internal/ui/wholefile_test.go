package ui

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// A file has its name only when it is complete.
func TestWriteWhole(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "file")
	broken := errors.New("broken")
	if err := WriteWhole(path, func(f *os.File) error {
		_, err := io.WriteString(f, "half")
		return errors.Join(err, broken)
	}); !errors.Is(err, broken) {
		t.Error(err)
	}
	if left, _ := os.ReadDir(filepath.Dir(path)); len(left) > 0 {
		t.Errorf("left are %v", left)
	}
	for i := range 2 {
		if err := WriteWhole(path, func(f *os.File) error { _, err := io.WriteString(f, "whole"); return err }); (err == nil) != (i == 0) {
			t.Errorf("the same name for file %d: %v", i, err)
		}
	}
	if got, err := os.ReadFile(path); string(got) != "whole" {
		t.Errorf("%q, %v", got, err)
	}
}

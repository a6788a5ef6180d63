package lint

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Users get `graven bench` with the program, so it grows no further. A new measurement for developers is a Go
// benchmark, or goes into tools/bench.
func TestBenchDoesNotGrow(t *testing.T) {
	t.Parallel()
	const most = 3100
	lines := 0
	for _, pattern := range []string{
		"../../cmd/graven/internal/bench/*.go",
		"../../cmd/graven/internal/benchcmd/*.go",
	} {
		files, _ := filepath.Glob(pattern)
		for _, name := range files {
			b, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.HasSuffix(name, "_test.go") {
				lines += bytes.Count(b, []byte("\n"))
			}
		}
	}
	if lines == 0 || lines > most {
		t.Errorf("graven bench has %d lines, and may have %d", lines, most)
	}
}

package servicecmd

import (
	"os"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

func TestFirstCapacity(t *testing.T) {
	t.Parallel()
	for pool, want := range map[ui.Size]string{4 << 30: "256MiB", 512 << 20: "256MiB", 256 << 20: "128MiB", 100<<20 + 1: "50MiB", 3 << 20: "1MiB"} {
		if got := firstCapacity(pool); got.String() != want {
			t.Errorf("in a pool of %s: %s, want %s", &pool, &got, want)
		}
	}
}

func TestLastLine(t *testing.T) {
	t.Parallel()
	name := t.TempDir() + "/log"
	if got := lastLine(name); got != "" {
		t.Errorf("of no file: %q", got)
	}
	if err := os.WriteFile(name, []byte(strings.Repeat("level=INFO\n", 4000)+"error: first\nhint: x\nerror: pool is locked\nhint: y\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := lastLine(name); got != "pool is locked" {
		t.Errorf("got %q", got)
	}
}

package smallfile

import (
	"os"
	"testing"
)

func TestRead(t *testing.T) {
	t.Parallel()
	path := t.TempDir() + "/key"
	if err := os.WriteFile(path, []byte("four"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := Read(path, 4); err != nil || string(got) != "four" {
		t.Errorf("a file at the limit: got %q, %v", got, err)
	}
	for _, path := range []string{path, "/dev/zero"} {
		if got, err := Read(path, 3); err == nil {
			t.Errorf("%s: got %q, want an error", path, got)
		}
	}
}

package mutate

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Patch weakens a rule at one place of the product's source.
type Patch struct {
	File string // relative to the module
	Old  string // is in it exactly once
	New  string
}

// Mutation is a rule, weakened wherever it is enforced.
type Mutation struct {
	Rule    string
	Patches []Patch
}

// BuildWith builds the tests of the current folder with other sources for some files, by their absolute paths.
func BuildWith(t testing.TB, sources map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for path, source := range sources {
		to := filepath.Join(dir, fmt.Sprintf("%d.go", len(overlay.Replace)))
		if err := os.WriteFile(to, []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		overlay.Replace[path] = to
	}
	list, err := json.Marshal(overlay)
	if err != nil {
		t.Fatal(err)
	}
	config, binary := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "mutated.test")
	if err := os.WriteFile(config, list, 0o600); err != nil {
		t.Fatal(err)
	}
	build := exec.Command("go", "test", "-c", "-vet=off", "-gcflags=github.com/gravenio/graven/...=-dwarf=false", "-ldflags=-s -w",
		"-overlay", config, "-o", binary, ".")
	build.Env = append(os.Environ(), "GOGC=off", "GOMEMLIMIT=1GiB")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the mutation: %v\n%s", err, out)
	}
	return binary
}

// Fit fails if a patch doesn't match the source.
func Fit(t testing.TB, root string, m Mutation) {
	t.Helper()
	if _, err := patched(root, m); err != nil {
		t.Error(err)
	}
}

// patched returns the weakened files, by their absolute paths.
func patched(root string, m Mutation) (map[string]string, error) {
	changed := map[string]string{}
	for _, p := range m.Patches {
		path, err := filepath.Abs(filepath.Join(root, p.File))
		if err != nil {
			return nil, err
		}
		src, ok := changed[path]
		if !ok {
			b, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			src = string(b)
		}
		if n := strings.Count(src, p.Old); n != 1 {
			return nil, fmt.Errorf("%s: %s has %d places that read %q: the rule has moved, mend the mutation", m.Rule, p.File, n, p.Old)
		}
		changed[path] = strings.Replace(src, p.Old, p.New, 1)
	}
	return changed, nil
}

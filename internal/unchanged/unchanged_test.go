package unchanged

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// repository is a git repository with tools/unchanged and one file in each folder that
// it knows, committed at the given time.
type repository struct {
	t   *testing.T
	dir string
}

func newRepository(t *testing.T, date string) *repository {
	t.Helper()
	script, err := os.ReadFile("../../tools/unchanged")
	if err != nil {
		t.Fatal(err)
	}
	r := &repository{t: t, dir: t.TempDir()}
	r.run("git", "init", "-q")
	for _, name := range []string{"go.mod", "pmemlog/a", "replog/a", "rdmaio/a", "agent/a", "internal/vmtest/a", "volume/a", "tools/vm/a", "docs/a"} {
		r.write(name, "")
	}
	r.write("tools/unchanged", string(script))
	r.commit(date)
	return r
}

func (r *repository) run(name string, args ...string) string {
	r.t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = r.dir
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_SYSTEM=/dev/null")
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return string(out)
}

func (r *repository) write(name, content string) {
	r.t.Helper()
	path := filepath.Join(r.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		r.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o700); err != nil {
		r.t.Fatal(err)
	}
}

func (r *repository) commit(date string) {
	r.t.Helper()
	r.run("git", "add", "-A")
	r.run("env", "GIT_COMMITTER_DATE="+date, "git", "-c", "user.name=t", "-c", "user.email=t@localhost", "commit", "-qm", "change")
}

func (r *repository) unchanged() string {
	r.t.Helper()
	return strings.Join(strings.Fields(r.run("bash", "tools/unchanged")), " ")
}

func TestOnlyChangesOfTheLastDayCount(t *testing.T) {
	t.Parallel()
	r := newRepository(t, "2026-01-01T12:00:00Z")
	if got := r.unchanged(); got != "" {
		t.Errorf("everything is new, and %q is left out", got)
	}
	r.write("docs/a", "new")
	r.commit("2026-01-03T12:00:00Z")
	if got, want := r.unchanged(), "pmemlog replog/sim vmtest volume guesttest disktest"; got != want {
		t.Errorf("after a change of docs %q is left out, want %q", got, want)
	}
	r.write("rdmaio/a", "new")
	if got, want := r.unchanged(), "pmemlog replog/sim volume disktest"; got != want {
		t.Errorf("with rdmaio changed and not committed %q is left out, want %q", got, want)
	}
	r.commit("2026-01-03T13:00:00Z")
	r.write("pmemlog/b", "new")
	if got := r.unchanged(); got != "volume disktest" {
		t.Errorf("with a new file in pmemlog %q is left out", got)
	}
	r.commit("2026-01-03T14:00:00Z")
	r.write("docs/a", "newer")
	r.commit("2026-01-05T14:00:00Z")
	if got, want := r.unchanged(), "pmemlog replog/sim vmtest volume guesttest disktest"; got != want {
		t.Errorf("two days later %q is left out, want %q", got, want)
	}
	r.write("internal/fleet/a", "new")
	if got, want := r.unchanged(), "pmemlog replog/sim volume disktest"; got != want {
		t.Errorf("with a changed harness of vmtest and guesttest %q is left out, want %q", got, want)
	}
	r.write("internal/mutate/mutate.go", "new")
	if got := r.unchanged(); got != "disktest" {
		t.Errorf("with a changed harness of mutations, too, %q is left out", got)
	}
}

func TestSkip(t *testing.T) {
	t.Setenv(Variable, "pmemlog vmtest")
	for name, want := range map[string]bool{"pmemlog": true, "replog/sim": false, "pmem": false} {
		skipped := true
		t.Run("one", func(t *testing.T) {
			defer func() { skipped = t.Skipped() }()
			Skip(t, name)
		})
		if skipped != want {
			t.Errorf("%s: skipped %v, want %v", name, skipped, want)
		}
	}
}

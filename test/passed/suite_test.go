package passed

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// repository is a module whose package top imports low, and reads a page in its test.
type repository struct {
	t            *testing.T
	dir, records string
}

func newRepository(t *testing.T) *repository {
	t.Helper()
	if testing.Short() {
		t.Skip("needs git")
	}
	r := &repository{t: t, dir: t.TempDir(), records: t.TempDir()}
	for name, text := range map[string]string{
		"go.mod":          "module example.com/m\n\ngo 1.26\n",
		"top/top.go":      "package top\n\nimport _ \"example.com/m/low\"\n",
		"top/top_test.go": "package top\n\nimport (\n\"os\"\n\"testing\"\n)\n\nfunc TestPage(*testing.T) { os.ReadFile(\"../docs/read.md\"); os.ReadDir(\"../docs/listed\") }\n",
		"low/low.go":      "package low\n\nimport _ \"embed\"\n\n//go:embed help.md\nvar Help string\n", "low/low_test.go": "package low\n",
		"other/other.go": "package other\n", "program/main.go": "package main\n\nfunc main() {}\n", "program/main_test.go": "package main\n",
		".gitignore": "/bin/\n", "low/help.md": "", "docs/read.md": "", "docs/listed/a.md": "",
	} {
		r.add(name, text)
	}
	r.run(r.dir, "git", "init", "-q")
	return r
}

func (r *repository) run(dir, program string, args ...string) {
	r.t.Helper()
	if _, err := output(dir, program, args...); err != nil {
		r.t.Fatal(err)
	}
}

// add appends to a file.
func (r *repository) add(name, text string) {
	r.t.Helper()
	name = filepath.Join(r.dir, name)
	old, _ := os.ReadFile(name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, append(old, text...), 0o600)); err != nil {
		r.t.Fatal(err)
	}
}

// suite completes a suite with the present state. The machine is made up, since other tests may install programs meanwhile.
func (r *repository) suite(s Suite) *Suite {
	r.t.Helper()
	t, err := readTree(r.dir)
	if err != nil {
		r.t.Fatal(err)
	}
	s.Dir, s.Records, s.Stdout, s.Stderr, s.State.Tree = filepath.Join(r.dir, s.Dir), r.records, io.Discard, io.Discard, t.sumOfAll()
	return &s
}

func (r *repository) want(s Suite, leftOut bool, when string) {
	r.t.Helper()
	if got, err := r.suite(s).Run(); err != nil || got != leftOut {
		r.t.Errorf("%s: left out is %t, want %t; %v", when, got, leftOut, err)
	}
}

func TestWhatCountsAsAChange(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	s := Suite{Command: []string{"true"}, Tests: []string{"./top"}, Programs: []string{"./program"}}
	s.Pages = []string{"docs/listed", "docs/read.md"}
	r.want(s, false, "without a record")
	r.want(s, true, "with the same inputs")
	for name, counts := range map[string]bool{
		"top/top.go": true, "top/top_test.go": true, "top/testdata/story.md": true, "low/low.go": true, "low/help.md": true, "low/assets/page.js": true,
		"program/main.go": true, "Makefile": true, "go.mod": true, "tools/vm/init": true,
		"README.md": false, "docs/picture.svg": false, "low/low_test.go": false, "low/testdata/a": false, "program/main_test.go": false, "other/other.go": false,
		"bin/program": false, "docs/read.md": true, "docs/listed/new.md": true, "docs/listed.md": false,
	} {
		r.add(name, "\n")
		r.want(s, !counts, "after a change of "+name)
	}
	s.Command = append(s.Command, "-kills=25")
	r.want(s, false, "with another argument")
	s.State.Machine = "another kernel"
	r.want(s, false, "on another machine")

	whole := Suite{Command: []string{"true"}}
	r.want(whole, false, "without packages")
	r.add("README.md", "\n")
	r.want(whole, false, "without packages, after a change of a page")
}

// An edit that has never been tested is tested however many commits follow, and whenever.
func TestDatesDoNotCount(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	commit := func(date string) {
		r.run(r.dir, "git", "add", "-A")
		r.run(r.dir, "env", "GIT_COMMITTER_DATE="+date, "git", "-c", "user.name=t", "-c", "user.email=t@localhost", "-c", "commit.gpgsign=false", "commit", "-qm", "change")
	}
	s := Suite{Command: []string{"true"}, Tests: []string{"./top"}}
	r.want(s, false, "at first")
	r.add("low/low.go", "\n")
	commit("2026-01-01T12:00:00Z")
	r.add("README.md", "\n")
	commit("2026-01-02T13:00:00Z")
	r.want(s, false, "25 hours after an edit")

	clone := &repository{t: t, dir: filepath.Join(t.TempDir(), "clone"), records: r.records}
	r.run(r.dir, "git", "clone", "-q", ".", clone.dir)
	clone.want(s, true, "in a clone")
	clone.records = t.TempDir()
	clone.want(s, false, "in a clone with an empty cache")
}

func TestOnlyAPassIsRecorded(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	for range 2 {
		leftOut, err := r.suite(Suite{Command: []string{"false"}}).Run()
		if failed := (*exec.ExitError)(nil); leftOut || !errors.As(err, &failed) {
			t.Errorf("a suite that fails: left out is %t; %v", leftOut, err)
		}
	}
	s := Suite{Command: []string{"true"}, Tests: []string{"./top"}}
	compiled := r.suite(s)
	r.add("low/low.go", "\n")
	if _, err := compiled.Run(); err != nil {
		t.Fatal(err)
	}
	r.want(s, false, "after an edit between the build and the run")
}

func TestWhatATestOpensCounts(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	binary := filepath.Join(t.TempDir(), "top.test")
	r.run(r.dir, "go", "test", "-c", "-vet=off", "-o", binary, "./top")
	s := Suite{Dir: "top", Command: []string{binary}, Tests: []string{"."}, Binary: true}
	r.want(s, false, "at first")
	for name, counts := range map[string]bool{"docs/read.md": true, "docs/listed/new.md": true, "docs/listed/a.md": false, "docs/other.md": false} {
		r.add(name, "\n")
		r.want(s, !counts, "after a change of "+name)
	}
}

func TestMachineHasItsTools(t *testing.T) {
	onPath, kernel := t.TempDir(), filepath.Join(t.TempDir(), "linux")
	t.Setenv("PATH", os.Getenv("PATH")+string(filepath.ListSeparator)+onPath)
	r, known := &repository{t: t, dir: "/"}, map[string]bool{}
	for _, changed := range []string{filepath.Join(t.TempDir(), "elsewhere"), kernel + "/vmlinuz", kernel + "/vmlinuz", onPath + "/qemu", onPath + "/qemu"} {
		r.add(changed, "newer")
		now, err := machine([]string{kernel})
		if err != nil || known[now] {
			t.Errorf("a change of %s is not noticed: %v", changed, err)
		}
		known[now] = true
	}
}

func TestRecordsAreBounded(t *testing.T) {
	t.Parallel()
	r, empty := records(t.TempDir()), &tree{}
	for i, key := range []string{"b", "a", "c"} {
		at := time.Unix(int64(i+1), 0)
		if err := errors.Join(r.add(key, empty, nil), os.Chtimes(filepath.Join(string(r), key), at, at)); err != nil {
			t.Fatal(err)
		}
	}
	if r.keep(2); r.has("b", empty) || !r.has("a", empty) || !r.has("c", empty) {
		t.Error("the two newest records are not those that are kept")
	}
}

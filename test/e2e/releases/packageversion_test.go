package releases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// source is a folder with or without a git history.
type source struct {
	t   *testing.T
	dir string
}

// run runs a command in the folder, and returns what it prints to its two outputs.
func (s source) run(name string, args ...string) (out, errs string) {
	s.t.Helper()
	disk.Tool(s.t, "git")
	disk.Tool(s.t, "bash")
	var stdout, stderr strings.Builder
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, &stdout, &stderr
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_SYSTEM=/dev/null", "GIT_CEILING_DIRECTORIES="+filepath.Dir(s.dir),
		"GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@localhost", "GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@localhost")
	if err := cmd.Run(); err != nil {
		s.t.Fatalf("%s %q: %v\n%s", name, args, err, stderr.String())
	}
	return strings.TrimSpace(stdout.String()), stderr.String()
}

// version is the version of the packages that are built from the folder.
func (s source) version() (version, errs string) {
	s.t.Helper()
	described, _ := s.run(repository(s.t, "tools/version"))
	return s.run(repository(s.t, "deploy/package/version"), described)
}

func repository(t *testing.T, name string) string {
	t.Helper()
	path, err := filepath.Abs(filepath.Join(e2e.Path("."), name))
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// setVersion writes the list of releases.
func (s source) setVersion(list string) {
	s.t.Helper()
	dir := filepath.Join(s.dir, "internal/release")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		s.t.Fatal(err)
	}
	e2e.WriteFile(s.t, filepath.Join(dir, "releases.txt"), "# releases\n0.5.0 aaaaaaa\n"+list+"\n")
}

// history makes commits, some of which raise the version, and returns the packages' version after each step.
func (s source) history() (versions []string) {
	git := func(args ...string) { s.t.Helper(); s.run("git", args...) }
	built := func() {
		v, errs := s.version()
		if errs != "" {
			s.t.Errorf("%s: %s", v, errs)
		}
		versions = append(versions, v)
	}
	commit := func(n int) {
		for range n {
			git("add", ".")
			git("commit", "--quiet", "--allow-empty", "--message", "x")
			built()
		}
	}
	git("init", "--quiet", "--initial-branch", "main")
	s.setVersion("0.7.0")
	commit(11)
	git("tag", "v9.9.9") // tags don't count
	git("branch", "long")
	s.setVersion("0.7.0\n")
	built() // with changes
	s.setVersion("0.7.0 bbbbbbb\n0.7.1")
	commit(2)
	s.setVersion("0.7.1 ccccccc\n0.10.0")
	commit(1)
	git("checkout", "--quiet", "long")
	for range 20 {
		git("commit", "--quiet", "--allow-empty", "--message", "x")
	}
	git("checkout", "--quiet", "main")
	git("merge", "--quiet", "--no-edit", "long")
	built()
	commit(1)
	return versions
}

// dpkg and rpm refuse, or warn of, a package that they take for an older one.
func TestPackagesSortAsCommits(t *testing.T) {
	if testing.Short() {
		t.Skip("runs the scripts that build packages")
	}
	t.Parallel()
	dpkg, rpm := disk.Tool(t, "dpkg"), disk.Tool(t, "rpm")
	s := source{t, t.TempDir()}
	older := func(older, newer string) {
		t.Helper()
		if out, err := exec.Command(dpkg, "--compare-versions", older, "lt", newer).CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("dpkg: %s is not older than %s: %v %s", older, newer, err, out)
		}
		if out, _ := s.run(rpm, "--eval", fmt.Sprintf("%%{lua: print(rpm.vercmp(%q, %q))}", older, newer)); out != "-1" {
			t.Errorf("rpm: %s is not older than %s: %s", older, newer, out)
		}
	}
	versions := s.history()
	// The first releases have built packages with these versions.
	for _, released := range []string{"0.0.0+fffffff", "0.0.0+9999999", "0.0.0+826dd26+dirty", "0.0.0+unknown", "0.0.1~~99999.fffffff.dirty"} {
		older(released, versions[0])
		older(released, release.Version())
	}
	for i, newer := range versions[1:] {
		older(versions[i], newer)
	}
}

// Without the whole history, a package has the version of its source.
func TestPackageVersionWithoutHistory(t *testing.T) {
	if testing.Short() {
		t.Skip("runs the scripts that build packages")
	}
	t.Parallel()
	whole, shallow := source{t, t.TempDir()}, source{t, t.TempDir()}
	whole.history()
	shallow.run("git", "clone", "--quiet", "--depth", "1", "--no-tags", "file://"+whole.dir, ".")
	if v, errs := shallow.version(); !regexp.MustCompile(`^0\.10\.0\+0\.[0-9]{14}\.g[0-9a-f]+$`).MatchString(v) || !strings.Contains(errs, "--unshallow") {
		t.Errorf("a shallow clone: version %q, and it says %q", v, errs)
	}
	archive := source{t, filepath.Join(whole.dir, "vendor/graven")}
	archive.setVersion("0.7.0")
	if v, errs := archive.version(); v != "0.7.0" || errs != "" {
		t.Errorf("an unpacked archive: version %q, and it says %q", v, errs)
	}
}

// Scripts and Go code read the same list of releases.
func TestScriptsKnowTheReleases(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]string{"--number": release.Version(), "--last-release": release.Last().Commit} {
		if got, _ := (source{t, repository(t, ".")}).run(repository(t, "tools/version"), flag); got != want {
			t.Errorf("tools/version %s: %s, want %s", flag, got, want)
		}
	}
}

// A version that the user names is taken as it is meant, or refused.
func TestPackageVersionOfAName(t *testing.T) {
	t.Parallel()
	script, s := repository(t, "deploy/package/version"), source{t, t.TempDir()}
	s.setVersion("0.7.0")
	for name, want := range map[string]string{
		"v1.2.3": "1.2.3", "1.2.3": "1.2.3", "v1.2.3-rc.1": "1.2.3~rc.1", "v1.2.3-rc-1": "1.2.3~rc.1", "1.2.3~rc.1": "1.2.3~rc.1",
		"v1.2.3-dirty": "1.2.3+0.dirty", "v1.2.3-4-g826dd26-dirty": "1.2.3+4.g826dd26.dirty", "my/build": "0.7.0+0.my.build",
	} {
		if got, errs := s.run(script, name); got != want || errs != "" {
			t.Errorf("%s: %s, want %s; it says %q", name, got, want, errs)
		}
	}
	for _, name := range []string{"1.2.3_4", "1.2.3 4", "1.2.3/4"} {
		if out, err := exec.Command(script, name).CombinedOutput(); err == nil || !strings.Contains(string(out), "VERSION is "+name) {
			t.Errorf("%s: %v, %s", name, err, out)
		}
	}
}

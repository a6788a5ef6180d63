package e2e

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/fleet"
)

// Serves starts a server again as a program, and waits until it is ready.
func (s *Site) Serves(srv *fleet.Server, program string) {
	s.T.Helper()
	s.OK(srv.Stop())
	srv.Use(program)
	s.OK(srv.Start())
	s.OK(srv.Ready(s.Ctx()))
}

// ReleasedProgram builds the program of a release from its commit. It stays in the folder GRAVEN_RELEASES, or else in the user's cache.
func ReleasedProgram(t *testing.T, version string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("builds an earlier release")
	}
	all := release.All()
	i := slices.IndexFunc(all, func(r release.Release) bool { return r.Version == version && r.Commit != "" })
	if i < 0 {
		t.Fatalf("%s is not a release: %v", version, all)
	}
	commit := all[i].Commit
	if exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
		disk.Lacks(t, "this clone lacks commit %s", commit)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = programFolder
	}
	program := filepath.Join(cmp.Or(os.Getenv("GRAVEN_RELEASES"), filepath.Join(cache, "graven", "releases")), "graven-"+commit)
	if out, err := exec.Command(Path("tools/release"), commit, program).CombinedOutput(); err != nil {
		t.Fatalf("build release %s: %v\n%s", version, err, out)
	}
	return program
}

package manager

import (
	"bytes"
	"flag"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/cluster/hosttest"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
)

var writeReleased = flag.String("write-released", "", "let TestWriteReleasedHost write a host's files to this `ARCHIVE`")

// formerRoot stands for the machine's root in an archive's settings.
const formerRoot = "/ROOT"

// releasedPolicy has certificates that have always expired when a test opens the archive.
func releasedPolicy() Policy { return Policy{Members: 5, ValiditySeconds: 60, BackupSeconds: 7200} }

// releasedSite returns the site of the archives. Its addresses are in their files, so tests take turns.
func releasedSite(t *testing.T) *site {
	t.Helper()
	await.Within(t, 5*patience, "no other test uses the addresses", func() bool {
		turn, err := net.Listen("tcp", "127.0.9.1:17069")
		if err == nil {
			t.Cleanup(func() { _ = turn.Close() })
		}
		return err == nil
	})
	return &site{t: t, network: hosttest.Network{0, 9}}
}

func tar(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.Command(disk.Tool(t, "tar"), args...).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
}

// moveRoot replaces the beginning of the paths in the host's settings.
func (h *testHost) moveRoot(from, to string) {
	h.t.Helper()
	must(h.t, filepath.WalkDir(h.Machine.Path("/etc"), func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(path, bytes.ReplaceAll(text, []byte(from), []byte(to)), 0o600)
	}))
}

// TestWriteReleasedHost makes the data that TestReleasedHost opens. It must run in the release's source.
func TestWriteReleasedHost(t *testing.T) {
	if *writeReleased == "" {
		t.Skip("it adds the data of a release: see test/e2e/releases/testdata/released/README.md")
	}
	h := releasedSite(t).cluster(1, releasedPolicy())[0]
	h.awaitVoters(h)
	h.put("k", "saved")
	h.ahead.Store(2e9) // the names of backups have whole seconds
	h.backUp()
	h.put("k", "not saved")
	h.PowerOff()
	h.moveRoot(h.Machine.Root, formerRoot)
	tar(t, "-C", h.Machine.Root, "--sparse", "--owner=0", "--group=0", "--sort=name", "-czf", *writeReleased, ".")
}

// TestReleasedHost starts a host with the state, the authority, the settings and the member of etcd
// that `graven cluster` of a release has left. It restores that release's backup, and adds a host.
func TestReleasedHost(t *testing.T) {
	skipShort(t)
	t.Parallel()
	archives, err := filepath.Glob("testdata/released/*.tar.gz")
	if err != nil || len(archives) == 0 {
		t.Fatalf("no archives: %v", err)
	}
	for _, archive := range archives {
		t.Run(strings.TrimSuffix(filepath.Base(archive), ".tar.gz"), func(t *testing.T) {
			s := releasedSite(t)
			h := s.machine("h1")
			tar(t, "-C", h.Machine.Root, "--no-same-owner", "-xzf", archive)
			h.moveRoot(formerRoot, h.Machine.Root)
			backup := filepath.Join(t.TempDir(), "backup")
			must(t, os.Link(h.backups()[0].File, backup))
			if st := h.state(); st.Policy != releasedPolicy() || st.Self.Address != h.address {
				t.Errorf("the host's state is %+v", st)
			}
			for _, u := range []machine.Unit{machine.EtcdUnit, machine.ServerUnit, machine.ManagerUnit} {
				must(t, h.Start(t.Context(), u))
			}
			h.awaitVoters(h)
			if got := h.get("k"); got != "not saved" {
				t.Errorf("etcd has %q", got)
			}
			_, _, err := h.restore(Restore{File: backup})
			must(t, err)
			if got := h.get("k"); got != "saved" {
				t.Errorf("the backup has %q", got)
			}
			h.awaitVoters(h)
			s.add(h, "h2")
		})
	}
}

package machine

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/copies"
)

// machineWithDisks has the folders a, b and c in /srv. ROOT in the agent's settings is the machine's root.
func machineWithDisks(t *testing.T, agent string) *Machine {
	t.Helper()
	m := newMachine(t)
	m.Ports.Store = 7073
	err := errors.Join(m.MakeDir("/srv/a", Everybody), m.MakeDir("/srv/b", Everybody), m.MakeDir("/srv/c", Everybody), m.MakeDir(AgentDir, Everybody),
		m.Write(AgentFile, ServiceUser, []byte(strings.ReplaceAll(agent, "ROOT", m.Root))))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func addDisk(t *testing.T, m *Machine, dir string) Disk {
	t.Helper()
	d, err := m.ExamineDisk(m.Path(dir))
	if err == nil {
		err = m.AddDisk(t.Context(), d)
	}
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestDisksComeAndGo(t *testing.T) {
	t.Parallel()
	m := machineWithDisks(t, "listen: '[::1]:7071'\nstore_dir: ROOT/srv/a/, ROOT/srv/b\nstore-weight: 2\n")
	if err := os.Symlink("c", m.Path("/srv/link")); err != nil {
		t.Fatal(err)
	}
	addDisk(t, m, "/srv/link")
	addDisk(t, m, "/srv/c")
	given, err := m.readAgentSettings()
	dropIn, _ := m.Read(agentDropIn)
	all := []string{m.Path("/srv/a"), m.Path("/srv/b"), m.Path("/srv/c")}
	if err != nil || !slices.Equal(given.storeDirs(), all) || given.text("store-listen") != "[::1]:7073" || string(dropIn) != "[Service]\nReadWritePaths=\"-"+all[2]+"\"\n" {
		t.Errorf("added: %v, %q, %v", given, dropIn, err)
	}
	for _, dir := range slices.Repeat(all, 2) {
		if err := m.RemoveDisk(t.Context(), dir); err != nil {
			t.Fatal(err)
		}
	}
	given, err = m.readAgentSettings()
	if dropIn, _ = m.Read(agentDropIn); err != nil || given.text("store-dir")+given.text("store-listen")+given.text("store-weight") != "" || string(dropIn) != "[Service]\n" {
		t.Errorf("removed: %v, %q, %v", given, dropIn, err)
	}
}

func TestAnotherDaemonsDiskIsAdded(t *testing.T) {
	t.Parallel()
	m := machineWithDisks(t, "")
	dir := m.Path("/srv/a")
	id, err := copies.Format(dir)
	if err != nil {
		t.Fatal(err)
	}
	open, err := copies.Open(dir, copies.Options{Daemon: "lost"})
	if err != nil {
		t.Fatal(err)
	}
	if d, err := m.ExamineDisk(dir); errors.Join(err, open.Close()) != nil || !d.InUse {
		t.Errorf("while its agent runs: %+v, %v", d, err)
	}
	if d, err := addDisk(t, m, "/srv/a"), copies.Examine(dir, copies.Options{Daemon: "h1"}); err != nil || d.ID != id {
		t.Errorf("%+v, want the disk %s: %v", d, id, err)
	}
}

func TestUnfitDisksAreRefused(t *testing.T) {
	t.Parallel()
	for want, c := range map[string]struct{ agent, dir string }{
		"does not exist":        {"", "/srv/d"},
		"is not a folder":       {"", AgentFile},
		"has data":              {"", filepath.Dir(AgentFile)},
		"folder of the pool":    {"", AgentDir},
		"within the store disk": {"store-dir: ROOT/srv", "/srv/a"},
		"no disk is mounted":    {"store-dir: ROOT/srv/a", "/srv/a"},
		"store-size is":         {"store-size: 900TiB", "/srv/a"},
		"the maximum":           {"store-dir: ROOT/srv/b" + strings.Repeat(",ROOT/srv/b", maxStoreDisks-1), "/srv/a"},
		"did you mean":          {"store-dirs: []", "/srv/a"},
	} {
		m := machineWithDisks(t, c.agent)
		if _, err := m.ExamineDisk(m.Path(c.dir)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", c, err, want)
		}
	}
	hint := fault.Hint(deviceError("/dev/disk/by-label/a b"), func(error) string { return "" })
	if !strings.Contains(hint, "mkfs.ext4 -m 0 '/dev/disk/by-label/a b'") || !strings.Contains(hint, "disk add /srv/graven-a-b`") {
		t.Errorf("a device gets the hint %s", hint)
	}
}

// A pod takes its turn for each disk that passes, so a disk that can never be added must not pass.
func TestReadOnlyDiskIsRefused(t *testing.T) {
	t.Parallel()
	m, d := machineWithDisks(t, ""), Disk{Dir: disk.Tmpfs(t, 1<<20)}
	if err := m.checkEmptyDisk(d); err != nil {
		t.Fatal(err)
	}
	disk.ReadOnly(t, d.Dir)
	if err := m.checkEmptyDisk(d); !errors.Is(err, syscall.EROFS) {
		t.Errorf("a read-only disk gets %v", err)
	}
}

package volumes

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// systemd's own generator reads the line for /etc/fstab in the manual.
func TestFstabLineKeepsTheOrder(t *testing.T) {
	t.Parallel()
	const generator = "/lib/systemd/system-generators/systemd-fstab-generator"
	disk.Tool(t, generator)
	page, err := os.ReadFile(e2e.Path("docs/volumes/attach.md"))
	dir := t.TempDir()
	if err := errors.Join(err, os.WriteFile(dir+"/fstab", regexp.MustCompile(`(?m)^/run/graven/disks/.*\n`).Find(page), 0o600)); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), generator, dir, dir, dir)
	cmd.Env = []string{"SYSTEMD_FSTAB=" + dir + "/fstab", "SYSTEMD_PROC_CMDLINE=", "SYSTEMD_LOG_TARGET=console"}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if started, _ := filepath.Glob(dir + "/remote-fs.target.*/srv.automount"); len(started) == 0 {
		t.Error("a service can write below the mount point")
	}
	mount := dir + "/srv.mount"
	if !e2e.UnitHas(t, mount, "After", "graven-disk@v1.service") {
		t.Error("the mount does not wait for its disk")
	}
	if e2e.UnitHas(t, mount, "Before", "remote-fs.target") {
		t.Error("logins wait for the volume, so nobody can repair the network at the console")
	}
	if e2e.UnitHas(t, mount, "Requires", "graven-disk@v1.service") {
		t.Error("a restart of the keeper unmounts the file system")
	}
}

func TestDisksOutlastPods(t *testing.T) {
	t.Parallel()
	for _, unit := range []string{"kubelet", "containerd", "crio", "docker", "libvirt-guests"} {
		if !e2e.UnitHas(t, e2e.Path("deploy/systemd/graven-disk@.service"), "Before", unit+".service") {
			t.Errorf("a disk can be stopped before %s", unit)
		}
	}
}

func TestGatewayAsAServiceGivesNoAdvice(t *testing.T) {
	e2e.Long(t)
	c := e2e.VolumeCluster(t, e2e.LongLease)
	e2e.Must(t, "volume", "create", "v1", "--size", "1MiB", "--capacity", "64MiB", "--api", c.API)
	for setup, advises := range map[string]bool{
		`export JOURNAL_STREAM=1:1`:                               true, // a terminal has inherited it
		`export NOTIFY_SOCKET="$0.notify"`:                        false,
		`export JOURNAL_STREAM=$(stat -L -c %d:%i /proc/$$/fd/3)`: false,
	} {
		p := e2e.StartProgram(t, nil, "sh", "-c", "exec 3>&1; "+setup+`; exec graven volume serve v1 --socket "$0" --api `+c.API, filepath.Join(t.TempDir(), "s"))
		p.Await(t, "is ready at")
		(&e2e.Gateway{T: t, Process: p}).Stop()
		if said := p.Stdout(); strings.Contains(said, "Ctrl-C") != advises || strings.Contains(said, "QEMU") != advises {
			t.Errorf("after %s:\n%s", setup, said)
		}
	}
}

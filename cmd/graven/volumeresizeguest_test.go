package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/qmp"
	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/disk"
)

// idleGuest is a paused QEMU with two monitors: the test's, and one for the command.
type idleGuest struct {
	*qmp.Monitor
	t   *testing.T
	qmp string
}

func startIdleGuest(t *testing.T, options string) *idleGuest {
	t.Helper()
	dir := t.TempDir()
	g, own := &idleGuest{t: t, qmp: filepath.Join(dir, "qmp")}, filepath.Join(dir, "own")
	qemu := startProgram(t, nil, "qemu-system-x86_64", strings.Fields(fmt.Sprintf(
		"-accel tcg -S -m 16 -nodefaults -display none -qmp unix:%s,server=on,wait=off -qmp unix:%s,server=on,wait=off %s", g.qmp, own, options))...)
	await.Until(t, qemu.stderr, func() bool {
		g.Monitor, _ = qmp.Dial(t.Context(), own)
		return g.Monitor != nil
	})
	t.Cleanup(g.Close)
	return g
}

// sees checks the size of the guest's disk.
func (g *idleGuest) sees(mib int) {
	g.t.Helper()
	var devices []struct {
		Inserted struct {
			Image struct {
				Size int `json:"virtual-size"`
			} `json:"image"`
		} `json:"inserted"`
	}
	if err := g.Call(g.t.Context(), "query-block", nil, &devices); err != nil || len(devices) != 1 || devices[0].Inserted.Image.Size != mib<<20 {
		g.t.Fatalf("the guest has %+v, want %d MiB: %v", devices, mib, err)
	}
}

// guestVolume serves v1 with 16 MiB, and returns the options of its NBD node, each with a prefix.
func guestVolume(t *testing.T) (c *cluster, s *served, nbd func(prefix string) string) {
	t.Helper()
	disk.Tool(t, "qemu-system-x86_64")
	c = volumeCluster(t)
	must(t, "volume", "create", "v1", "--size", "16MiB", "--capacity", "64MiB", "--api", c.api)
	socket := filepath.Join(t.TempDir(), "v1.sock")
	return c, c.serveVolumeAt(t, "v1", socket), func(prefix string) string {
		return prefix + strings.Join([]string{"driver=nbd", "export=v1", "server.type=unix", "server.path=" + socket, "reconnect-delay=60"}, ","+prefix)
	}
}

const guestDevice = " -device virtio-blk-pci,drive=top"

func TestResizeTellsQEMU(t *testing.T) {
	skipShort(t)
	c, s, nbd := guestVolume(t)
	resize := func(mib int, args ...string) []string {
		return append([]string{"volume", "resize", "v1", fmt.Sprint(mib, "MiB"), "--api", c.api}, args...)
	}
	now := 16
	for _, options := range []string{
		"-blockdev node-name=top," + nbd("") + guestDevice,
		"-blockdev node-name=storage," + nbd("") + " -blockdev node-name=top,driver=raw,file=storage" + guestDevice,                               // libvirt
		"-object throttle-group,id=g -blockdev node-name=top,driver=throttle,throttle-group=g,file.driver=raw," + nbd("file.file.") + guestDevice, // Proxmox
		"-drive if=virtio,format=raw," + nbd("file."),
	} {
		g := startIdleGuest(t, options)
		now += 4
		must(t, resize(now, "--qmp", g.qmp)...)
		g.sees(now)

		now += 4
		must(t, resize(now)...)
		g.sees(now - 4)
		must(t, resize(now, "--qmp", g.qmp)...) // as the command has advised
		g.sees(now)
	}

	options, way := "-blockdev node-name=top,"+nbd("")+guestDevice, "unix:"+filepath.Join(t.TempDir(), "way")
	source, target := startIdleGuest(t, options), startIdleGuest(t, options+" -incoming "+way)
	if err := source.Call(t.Context(), "migrate", map[string]any{"uri": way}, nil); err != nil {
		t.Fatal(err)
	}
	var status map[string]any
	await.Until(t, func() string { return fmt.Sprint("the target has ", status) }, func() bool {
		return target.Call(t.Context(), "query-migrate", nil, &status) == nil && status["status"] == "completed"
	})
	runOf(t, "qemu-img", "create", "-f", "qcow2", s.uri, "1G")
	qcow2 := "-object throttle-group,id=g -blockdev node-name=top,driver=throttle,throttle-group=g,file.driver=qcow2," + nbd("file.file.")
	for _, bad := range []struct {
		args []string
		want string
	}{
		{[]string{"--qmp", filepath.Join(t.TempDir(), "none")}, "no such file"},
		{[]string{"--qmp", source.qmp}, "guest migrates"}, // QEMU would crash
		{[]string{"--qmp", target.qmp}, "guest migrates"},
		{[]string{"--qmp", startIdleGuest(t, options+" -incoming defer").qmp}, "guest migrates"},
		{[]string{"--qmp", "a", "--domain", "b"}, "name the guest once"},
		{[]string{"--qmp", startIdleGuest(t, "-blockdev node-name=top,driver=null-co"+guestDevice).qmp}, "has no raw disk on volume v1"},
		{[]string{"--qmp", startIdleGuest(t, qcow2+guestDevice).qmp}, "has no raw disk on volume v1"}, // it would shrink
	} {
		if _, said, status := graven(t, nil, resize(now+4, bad.args...)...); status == 0 || !strings.Contains(said, bad.want) {
			t.Errorf("%q: %d, %s, want %q", bad.args, status, said, bad.want)
		}
	}
	if got := c.volume("v1").SizeBytes >> 20; got != int64(now) {
		t.Errorf("the volume has %d MiB after commands that failed, want %d", got, now)
	}
	if err := target.Call(t.Context(), "cont", nil, nil); err != nil {
		t.Fatal(err)
	}
	must(t, resize(now+4, "--qmp", target.qmp)...)
	target.sees(now + 4)
}

func TestResizeTellsDomain(t *testing.T) {
	skipShort(t)
	c, _, nbd := guestVolume(t)
	g := startIdleGuest(t, "-blockdev node-name=top,driver=raw,"+nbd("file.")+guestDevice)
	var xml, state, fails string
	var calls []string
	virsh := playProgram(t, "virsh", func(args []string) (string, bool) {
		var request struct {
			Execute string `json:"execute"`
		}
		_ = json.Unmarshal([]byte(args[len(args)-1]), &request) // only qemu-monitor-command has one
		if what := strings.TrimPrefix(args[0]+request.Execute, "qemu-monitor-command"); slices.Contains([]string{"suspend", "block_resize", "resume"}, what) {
			calls = append(calls, what)
		}
		switch {
		case args[1] != "--domain=vm 1":
			return "error: failed to get domain", false
		case fails != "" && (args[0] == fails || request.Execute == fails):
			return "error: busy", false
		case args[0] == "dumpxml":
			return xml, true
		case request.Execute == "query-status":
			return fmt.Sprintf(`{"return": {"status": %q}}`, state), true
		case request.Execute == "":
			return "", true
		}
		reply, err := g.Exchange(t.Context(), []byte(args[len(args)-1]))
		if err != nil {
			t.Fatal(err)
		}
		b, err := json.Marshal(reply)
		return string(b), err == nil
	})
	patient := domainXML(t, "v1")
	impatient := regexp.MustCompile(`<reconnect .*/>`).ReplaceAllString(patient, "")
	seen := 16
	for i, test := range []struct{ domain, xml, state, fails, calls, said string }{
		{"vm 2", patient, "running", "", "", "failed to get domain"},
		{"vm 1", patient, "running", "", "block_resize", ""},
		{"vm 1", impatient, "running", "", "suspend block_resize resume", ""},
		{"vm 1", impatient, "paused", "", "block_resize", ""},
		{"vm 1", impatient, "running", "suspend", "suspend resume", "nothing was changed"},
		{"vm 1", impatient, "running", "human-monitor-command", "suspend resume", "its guest does not know"},
		{"vm 1", impatient, "running", "resume", "suspend block_resize resume", "is still paused"},
	} {
		xml, state, fails, calls = test.xml, test.state, test.fails, nil
		_, said, status := virsh.run(nil, "graven", "volume", "resize", "v1", fmt.Sprint(20+i, "MiB"), "--domain", test.domain, "--api", c.api)
		if got := strings.Join(slices.Compact(calls), " "); (status == 0) != (test.said == "") || !strings.Contains(said, test.said) || got != test.calls {
			t.Errorf("%d: status %d after %q: %s\nwant %q, %q", i, status, got, said, test.calls, test.said)
		}
		if strings.Contains(test.calls, "block_resize") {
			seen = 20 + i
		}
		g.sees(seen)
	}
}

package hypervisors

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// guestVolume serves v1 with 16 MiB, and returns the options of its NBD node, each with a prefix.
func guestVolume(t *testing.T) (c *e2e.Dev, s *e2e.Gateway, nbd func(prefix string) string) {
	t.Helper()
	disk.Tool(t, "qemu-system-x86_64")
	c = e2e.VolumeCluster(t, e2e.LongLease)
	e2e.Must(t, "volume", "create", "v1", "--size", "16MiB", "--capacity", "64MiB", "--api", c.API)
	socket := filepath.Join(t.TempDir(), "v1.sock")
	return c, c.ServeVolumeAt(t, "v1", socket), func(prefix string) string {
		return prefix + strings.Join([]string{"driver=nbd", "export=v1", "server.type=unix", "server.path=" + socket, "reconnect-delay=60"}, ","+prefix)
	}
}

const guestDevice = " -device virtio-blk-pci,drive=top"

func TestResizeTellsQEMU(t *testing.T) {
	e2e.Long(t)
	c, s, nbd := guestVolume(t)
	resize := func(mib int, args ...string) []string {
		return append([]string{"volume", "resize", "v1", fmt.Sprint(mib, "MiB"), "--api", c.API}, args...)
	}
	now := 16
	for _, options := range []string{
		"-blockdev node-name=top," + nbd("") + guestDevice,
		"-blockdev node-name=storage," + nbd("") + " -blockdev node-name=top,driver=raw,file=storage" + guestDevice,                               // libvirt
		"-object throttle-group,id=g -blockdev node-name=top,driver=throttle,throttle-group=g,file.driver=raw," + nbd("file.file.") + guestDevice, // Proxmox
		"-drive if=virtio,format=raw," + nbd("file."),
	} {
		g := e2e.StartIdleGuest(t, options)
		now += 4
		e2e.Must(t, resize(now, "--qmp", g.QMP)...)
		g.Sees(now)

		now += 4
		e2e.Must(t, resize(now)...)
		g.Sees(now - 4)
		e2e.Must(t, resize(now, "--qmp", g.QMP)...) // as the command has advised
		g.Sees(now)
	}

	options, way := "-blockdev node-name=top,"+nbd("")+guestDevice, "unix:"+filepath.Join(t.TempDir(), "way")
	source, target := e2e.StartIdleGuest(t, options), e2e.StartIdleGuest(t, options+" -incoming "+way)
	if err := source.Call(t.Context(), "migrate", map[string]any{"uri": way}, nil); err != nil {
		t.Fatal(err)
	}
	var status map[string]any
	await.Until(t, func() string { return fmt.Sprint("the target has ", status) }, func() bool {
		return target.Call(t.Context(), "query-migrate", nil, &status) == nil && status["status"] == "completed"
	})
	e2e.Output(t, "qemu-img", "create", "-f", "qcow2", s.URI, "1G")
	qcow2 := "-object throttle-group,id=g -blockdev node-name=top,driver=throttle,throttle-group=g,file.driver=qcow2," + nbd("file.file.")
	for _, bad := range []struct {
		args []string
		want string
	}{
		{[]string{"--qmp", filepath.Join(t.TempDir(), "none")}, "no such file"},
		{[]string{"--qmp", source.QMP}, "guest migrates"}, // QEMU would crash
		{[]string{"--qmp", target.QMP}, "guest migrates"},
		{[]string{"--qmp", e2e.StartIdleGuest(t, options+" -incoming defer").QMP}, "guest migrates"},
		{[]string{"--qmp", "a", "--domain", "b"}, "name the guest once"},
		{[]string{"--qmp", e2e.StartIdleGuest(t, "-blockdev node-name=top,driver=null-co"+guestDevice).QMP}, "has no raw disk on volume v1"},
		{[]string{"--qmp", e2e.StartIdleGuest(t, qcow2+guestDevice).QMP}, "has no raw disk on volume v1"}, // it would shrink
	} {
		if _, said, status := e2e.Run(t, nil, resize(now+4, bad.args...)...); status == 0 || !strings.Contains(said, bad.want) {
			t.Errorf("%q: %d, %s, want %q", bad.args, status, said, bad.want)
		}
	}
	if got := c.Volume("v1").SizeBytes >> 20; got != int64(now) {
		t.Errorf("the volume has %d MiB after commands that failed, want %d", got, now)
	}
	if err := target.Call(t.Context(), "cont", nil, nil); err != nil {
		t.Fatal(err)
	}
	e2e.Must(t, resize(now+4, "--qmp", target.QMP)...)
	target.Sees(now + 4)
}

func TestResizeTellsDomain(t *testing.T) {
	e2e.Long(t)
	c, _, nbd := guestVolume(t)
	g := e2e.StartIdleGuest(t, "-blockdev node-name=top,driver=raw,"+nbd("file.")+guestDevice)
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
		_, said, status := virsh.run(nil, "graven", "volume", "resize", "v1", fmt.Sprint(20+i, "MiB"), "--domain", test.domain, "--api", c.API)
		if got := strings.Join(slices.Compact(calls), " "); (status == 0) != (test.said == "") || !strings.Contains(said, test.said) || got != test.calls {
			t.Errorf("%d: status %d after %q: %s\nwant %q, %q", i, status, got, said, test.calls, test.said)
		}
		if strings.Contains(test.calls, "block_resize") {
			seen = 20 + i
		}
		g.Sees(seen)
	}
}

package hostcmd

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/cluster/hosttest"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/cmd/graven/internal/volumecmd"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
)

// upkeepSite is three hosts, of which h3 has no store disk. The volume v1 has the snapshot s with data.
type upkeepSite struct {
	*testing.T
	h1, h2, h3  *host
	data        []byte
	interrupted atomic.Bool // h1 can't start or stop a service
}

func newUpkeepSite(t *testing.T) *upkeepSite {
	t.Helper()
	if testing.Short() {
		t.Skip("it waits for etcd's members and for the agents' reports")
	}
	t.Parallel()
	network := hosttest.NewNetwork()
	s := &upkeepSite{T: t, h1: newHost(t, network, 1), h2: newHost(t, network, 2), h3: newHost(t, network, 3), data: make([]byte, 1<<20)}
	s.h1.Before = func() error {
		if s.interrupted.Load() {
			return errors.New("cut off")
		}
		return nil
	}
	s.h1.cluster.Must(t, append([]string{"cluster", "init"}, s.h1.flags...)...)
	s.h3.flags = append(s.h3.flags, "--no-store")
	for _, h := range []*host{s.h2, s.h3} {
		h.cluster.Must(t, append([]string{"cluster", "join", s.h1.cluster.Must(t, "cluster", "add", h.Hostname)}, h.flags...)...)
	}
	_, _ = rand.Read(s.data) // it never fails
	image := filepath.Join(t.TempDir(), "image")
	s.ok(os.WriteFile(image, s.data, 0o600))
	s.volume("create", "v1", "--from", image, "--format", "raw", "--capacity", "64MiB")
	s.volume("snapshot", "create", "v1@s")
	s.awaitSafe()
	return s
}

func (s *upkeepSite) ok(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *upkeepSite) volume(args ...string) string {
	s.Helper()
	return cmdtest.Command(volumecmd.New).Must(s, append([]string{"volume", "--config", s.h3.Path(machine.AdminFile)}, args...)...)
}

func (s *upkeepSite) v1() (v openapi.Volume) {
	s.Helper()
	s.ok(json.Unmarshal([]byte(s.volume("show", "v1", "-o", "json")), &v))
	return v
}

func (s *upkeepSite) awaitSafe() {
	s.Helper()
	s.h3.awaitStatus(s.T, func(st openapi.Status) bool { return st.Maintenance.Safe && !slices.ContainsFunc(st.Alarms, ownAlarm) })
}

func (s *upkeepSite) maintain(args ...string) (m maintained) {
	s.Helper()
	s.ok(json.Unmarshal([]byte(s.h3.cluster.Must(s, append([]string{"cluster", "maintenance", "-o", "json"}, args...)...)), &m))
	return m
}

func TestMaintenanceOfAHost(t *testing.T) {
	s := newUpkeepSite(t)
	serve := []string{
		"volume", "serve", "v1", "--hostname", "h2", "--socket", s.h1.Path("v1.sock"), "--config", s.h1.Path(machine.AdminFile),
		"--tls-cert", s.h1.Path(machine.GatewayPair + ".crt"), "--tls-key", s.h1.Path(machine.GatewayPair + ".key"), // volume.env would change the process's environment
	}
	stop := wait.Background(t.Context(), func(ctx context.Context) {
		cmdtest.Command(volumecmd.New).Run(ctx, serve, ui.Streams{Out: io.Discard, Err: t.Output()})
	})
	defer stop()
	await.Until(t, "h1 serves the volume, under another host's name", func() bool { v := s.v1(); return v.Log.Writer != nil && v.Log.Writer.Identity == "vm-h1" })
	s.awaitSafe()
	s.h3.wantFailure(t, ui.ExitFailed, "h1 serves 1 volume: v1", "remove", "h1")
	s.h3.wantFailure(t, ui.ExitFailed, "has no host h9", "maintenance", "h9")
	for range 2 {
		if m := s.maintain("H1", "--for", "2h"); !m.MayGoDown || m.Until == nil || m.Leader == "h1" || !slices.Equal(m.Volumes, []string{"v1"}) {
			t.Errorf("h1: %+v", m)
		}
	}
	s.h3.wantFailure(t, ui.ExitFailed, "h2 may not go down now: daemon h1 is in maintenance", "maintenance", "h2")
	s.h3.awaitStatus(t, func(st openapi.Status) bool { return len(st.InMaintenance) == 1 })
	if out := s.h3.cluster.Must(s, "cluster", "ls"); strings.Count(out, "up, in maintenance") != 1 {
		t.Errorf("the hosts are listed as\n%s", out)
	}
	if m := s.maintain("h2", "--force"); m.MayGoDown || m.Until == nil || len(m.Volumes) > 0 {
		t.Errorf("h2, by force: %+v", m)
	}
	for _, name := range []string{"h1", "h2", "h2"} {
		s.maintain(name, "--end")
	}
	stop()

	s.h2.PowerOff()
	s.h3.awaitStatus(t, func(st openapi.Status) bool { return st.Daemons.Down == 1 && len(st.InMaintenance) == 0 })
	s.h3.wantFailure(t, ui.ExitFailed, "h1 may not go down now", "maintenance", "h1")
	s.maintain("h2")
	if all := s.v1().Copies; !slices.ContainsFunc(all, func(c openapi.VolumeCopy) bool { return c.DaemonID == "h2" && c.Postponed }) {
		t.Errorf("the rebuild of the host that is down does not wait: %+v", all)
	}
}

// changeDisk runs a command twice. The host must then have these disks, and all must take copies.
func (s *upkeepSite) changeDisk(h *host, verb, dir string, want ...string) {
	s.Helper()
	for range 2 {
		var list struct{ Items []openapi.DaemonStore }
		s.ok(json.Unmarshal([]byte(h.cluster.Must(s, "cluster", "disk", verb, h.Path(dir), "-o", "json")), &list))
		if !slices.EqualFunc(list.Items, want, func(d openapi.DaemonStore, dir string) bool {
			return d.Dir == h.Path(dir) && d.Error == "" && !d.Draining
		}) {
			s.Fatalf("%s %s on %s: %+v, want %q", verb, dir, h.Hostname, list.Items, want)
		}
	}
}

func TestDisksOfRunningHosts(t *testing.T) {
	s := newUpkeepSite(t)
	h1, h2, h3 := s.h1, s.h2, s.h3
	const first, second = machine.AgentDir + "/store", "/srv/a disk"
	interrupt := func(verb, dir string) {
		s.interrupted.Store(true)
		defer s.interrupted.Store(false)
		if _, errs, status := h1.cluster.Output(t, "cluster", "disk", verb, h1.Path(dir)); status != ui.ExitFailed {
			t.Fatalf("%s is not interrupted: %s", verb, errs)
		}
	}
	s.ok(errors.Join(h1.MakeDir(second, machine.Everybody), h3.MakeDir(second, machine.Everybody)))
	h1.wantFailure(t, ui.ExitUsage, "is no store disk of this host", "disk", "remove", h1.Path(second))
	if _, errs, status := h1.cluster.Output(t, "cluster", "disk", "remove", h1.Path(first), "--timeout", "2s"); status != ui.ExitFailed {
		t.Fatalf("a disk is removed whose copy no other disk can take: %s", errs)
	}
	s.changeDisk(h1, "add", first, first)

	interrupt("add", second)
	s.changeDisk(h1, "add", second, first, second)
	interrupt("remove", second)
	s.changeDisk(h1, "add", second, first, second)
	interrupt("remove", first)
	s.changeDisk(h1, "remove", first, second)

	s.changeDisk(h3, "add", second, second)
	s.changeDisk(h3, "remove", second)
	s.awaitSafe()

	s.ok(os.CopyFS(h3.Path("/srv/image"), os.DirFS(h2.Path(first))))
	h3.wantFailure(t, ui.ExitFailed, "that daemon h2 uses", "disk", "add", h3.Path("/srv/image"))
	before := s.v1().Copies
	h2.PowerOff()
	h3.awaitStatus(t, func(st openapi.Status) bool { return st.Daemons.Down == 1 })
	s.ok(os.Rename(h2.Path(first), h3.Path("/srv/moved")))
	s.changeDisk(h3, "add", "/srv/moved", "/srv/moved")
	await.Until(t, "the volume has the lost host's copy again", func() bool {
		return slices.EqualFunc(s.v1().Copies, before, func(now, was openapi.VolumeCopy) bool {
			return now.CopyID == was.CopyID && now.Complete && now.State == "ok"
		})
	})
	if !bytes.Equal([]byte(s.volume("export", "v1@s", "--format", "raw")), s.data) {
		t.Error("the volume has other data")
	}
}

func TestBadInputForDisksAndMaintenance(t *testing.T) {
	t.Parallel()
	h := newHost(t, hosttest.NewNetwork(), 1)
	h.wantFailure(t, ui.ExitUsage, "exclude each other", "maintenance", "h1", "--end", "--for", "1h")
	h.wantFailure(t, ui.ExitUsage, "from 1s to 7d", "maintenance", "h1", "--for", "0")
	h.wantFailure(t, ui.ExitUsage, "from 1s to 7d", "maintenance", "h1", "--for", "8d")
	h.wantFailure(t, ui.ExitUsage, "is empty", "disk", "add", "")
	for _, args := range [][]string{{"maintenance", "h1"}, {"disk", "add", h.Root}, {"disk", "remove", h.Root}} {
		h.wantFailure(t, ui.ExitFailed, "not part of a cluster", args...)
	}
}

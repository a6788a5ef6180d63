package hostcmd

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	spec "github.com/container-storage-interface/spec/lib/go/csi"

	"github.com/gravenio/graven"
	"github.com/gravenio/graven/cluster/hosttest"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/kubernetes/csi"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/browser"
	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/manage"
)

// shop is a world that begins with one host and no volume. Its first host never fails, and has an admin's client.
type shop struct {
	*world
	url     string
	api     *openapi.ClientWithResponses
	volumes *manage.Manager
}

func newShop(t *testing.T, flags ...string) *shop {
	t.Helper()
	if testing.Short() {
		t.Skip("it waits for elections and rebuilds")
	}
	t.Parallel()
	w := &world{t: t, random: rand.New(rand.NewPCG(testseed.New(t), 0)), network: hosttest.NewNetwork()}
	first := w.newServer()
	w.hosts = []*server{first}
	w.must(first, slices.Concat([]string{"cluster", "init"}, roomy(first), flags)...)

	s := &shop{world: w, url: machine.URLs([]netip.Addr{w.network.Address(1)}, first.Ports.API)}
	c, err := graven.Connect(graven.Config{
		API: s.url, CA: first.Path(machine.CAFile), NoEnvironment: true, Via: "tcp",
		Cert: first.Path(machine.AdminPair + ".crt"), Key: first.Path(machine.AdminPair + ".key"),
	})
	w.check(err)
	t.Cleanup(c.Close)
	s.api = c.API()
	s.volumes, err = manage.New(manage.Options{API: s.api, Daemons: c.Daemons, Hostname: first.name})
	w.check(err)
	return s
}

func roomy(s *server) []string { return append(slices.Clone(s.flags), "--pool-size", "2GiB") }

func (s *shop) do(line string) {
	s.t.Helper()
	s.must(s.hosts[0], strings.Fields(line)...)
}

func (s *shop) grow() {
	h := s.newServer()
	s.must(h, append([]string{"cluster", "join", s.must(s.hosts[0], "cluster", "add", h.name)}, roomy(h)...)...)
	s.hosts = append(s.hosts, h)
}

func (s *shop) awaitWell() {
	s.t.Helper()
	var status openapi.Status
	state := func() string { return fmt.Sprintf("%+v %+v", status.Alarms, status.Maintenance) }
	await.Within(s.t, 3*await.Patience, state, func() bool {
		status = openapi.Status{}
		return s.get(&status, "status") && status.Daemons == openapi.DaemonCounts{Up: 3} && status.Maintenance.Safe &&
			!slices.ContainsFunc(status.Alarms, ownAlarm)
	})
}

func (s *shop) lose(h *server) {
	s.t.Helper()
	h.PowerOff()
	s.hosts[0].awaitStatus(s.t, func(status openapi.Status) bool { return status.Daemons.Down == 1 })
}

func (s *shop) open(name string) *manage.Volume {
	s.t.Helper()
	v, err := s.volumes.Open(s.t.Context(), name, manage.GatewayOptions{Socket: filepath.Join(s.t.TempDir(), "s")})
	s.check(err)
	s.t.Cleanup(func() { _ = v.Close() })
	return v
}

func (s *shop) put(name string, off int64, text string) {
	s.t.Helper()
	v := s.open(name)
	_, err := v.WriteAt([]byte(text), off)
	s.check(err)
	s.check(v.Close())
}

func (s *shop) want(name string, off int64, text string) {
	s.t.Helper()
	v, got := s.open(name), make([]byte, len(text))
	if _, err := v.ReadAt(got, off); err != nil || string(got) != text {
		s.t.Errorf("volume %s at %d: got %q, %v, want %q", name, off, got, err, text)
	}
	s.check(v.Close())
}

// The smallest cluster loses one of its two hosts with a store disk. In the end, only that host, or its successor,
// has the data.
func TestNewVolumesWhileAHostIsOff(t *testing.T) {
	t.Parallel()
	for _, fate := range []string{"returns", "replaced"} {
		t.Run(fate, func(t *testing.T) {
			s := newShop(t, "--no-store")
			s.grow()
			s.grow()
			s.awaitWell()
			s.backUpOrigin()
			token := strings.TrimSpace(s.hosts[0].auth(t, "", "token", "new", "me", "--role", "admin"))
			off := s.hosts[2]
			s.lose(off)

			s.refused(s.hosts[0], "down or unreachable: "+off.name,
				"volume", "create", "x", "--size", "1MiB", "--ack", "3")
			s.refused(s.hosts[0], "down: "+off.name, "volume", "create", "x", "--size", "1MiB", "--min-copies", "2")
			names := s.createByCommand()
			if fate == "returns" {
				names = append(names, s.createByCSI()...)
				t.Run("dashboard", func(t *testing.T) { names = append(names, s.createByDashboard(t, token)...) })
			}
			for _, name := range names {
				s.put(name, 8192, name)
			}
			s.do("volume create unused --size 1MiB --capacity 64MiB")

			if fate == "returns" {
				off.PowerOn()
			} else {
				s.do("cluster remove " + off.name + " --lost")
				s.grow()
			}
			s.awaitWell()
			s.lose(s.hosts[1])
			for _, name := range names {
				if s.want(name, 8192, name); !strings.HasSuffix(name, "-new") {
					s.want(name, 0, "origin")
				}
			}
			s.put("unused", 0, "used")
		})
	}
}

func (s *shop) backUpOrigin() {
	files := targetfile.Folder(s.t.TempDir())
	s.do("target init nas " + s.t.TempDir() + " --targets " + string(files))
	s.do("cluster target add " + files.Path("nas"))
	s.do("cluster kit create " + strings.Join(newKitFile(s.t), " "))
	await.Until(s.t, "all agents offer the target", func() bool {
		var all struct{ Items []struct{ Daemons []string } }
		return s.get(&all, "target", "ls") && len(all.Items) == 1 && len(all.Items[0].Daemons) == 3
	})
	s.do("volume create origin --size 1MiB --capacity 64MiB")
	s.put("origin", 0, "origin")
	s.do("volume snapshot create origin@s")
	s.do("backup create origin@s")
}

// createByCommand also interrupts each command, and repeats it.
func (s *shop) createByCommand() (names []string) {
	for name, line := range map[string]string{
		"new":      "volume create %s --size 1MiB --capacity 64MiB",
		"clone":    "volume create %s --from origin@s --capacity 64MiB",
		"restored": "backup restore origin@s --to %s",
	} {
		out, errs, ok := s.run(s.hosts[0], strings.Fields(fmt.Sprintf(line, "command-"+name))...)
		if !ok || !strings.Contains(out+errs, "is degraded") {
			s.t.Fatalf("%s must succeed with a warning:\n%s%s", line, out, errs)
		}

		args := strings.Fields(fmt.Sprintf(line, "again-"+name))
		s.runFor(time.Millisecond<<(3+s.random.IntN(7)), s.hosts[0], args...)
		await.Until(s.t, "the repetition of "+line, func() bool {
			_, errs, ok := s.run(s.hosts[0], append(args, "-o", "json")...)
			return ok || strings.Contains(errs, "name-taken")
		})
		names = append(names, "command-"+name, "again-"+name)
	}
	return names
}

func (s *shop) createByCSI() (names []string) {
	ctx, c := s.t.Context(), &csi.Controller{API: s.api, Volumes: s.volumes, MaxSize: 1 << 40}
	class := map[string]string{"capacity": "64MiB"}
	if free, err := c.GetCapacity(ctx, &spec.GetCapacityRequest{Parameters: class}); free.GetAvailableCapacity() == 0 {
		s.t.Errorf("Kubernetes would schedule no pod: %v, %v", free, err)
	}
	snapshot, err := c.CreateSnapshot(ctx, &spec.CreateSnapshotRequest{Name: "kept", SourceVolumeId: "origin"})
	s.check(err)
	for name, source := range map[string]*spec.VolumeContentSource{
		"pvc-new": nil,
		"pvc-clone": {Type: &spec.VolumeContentSource_Volume{
			Volume: &spec.VolumeContentSource_VolumeSource{VolumeId: "origin"},
		}},
		"pvc-restored": {Type: &spec.VolumeContentSource_Snapshot{
			Snapshot: &spec.VolumeContentSource_SnapshotSource{SnapshotId: snapshot.GetSnapshot().GetSnapshotId()},
		}},
	} {
		made, err := c.CreateVolume(ctx, &spec.CreateVolumeRequest{
			Name: name, Parameters: class, VolumeContentSource: source,
			CapacityRange: &spec.CapacityRange{RequiredBytes: 1 << 20},
			VolumeCapabilities: []*spec.VolumeCapability{{
				AccessType: &spec.VolumeCapability_Block{Block: &spec.VolumeCapability_BlockVolume{}},
				AccessMode: &spec.VolumeCapability_AccessMode{Mode: spec.VolumeCapability_AccessMode_SINGLE_NODE_WRITER},
			}},
		})
		if !strings.Contains(made.GetVolume().GetVolumeContext()[csi.Name+"/warnings"], "is degraded") {
			s.t.Fatalf("%s: got %v, %v, want a warning", name, made, err)
		}
		names = append(names, name)
	}
	return names
}

func (s *shop) createByDashboard(t *testing.T, token string) (names []string) {
	ctx := browser.Start(t, chromedp.IgnoreCertErrors)
	browser.Look(ctx, t, "sign-in", chromedp.Navigate(s.url), browser.Shows("#link", "not signed in"),
		chromedp.SendKeys("#token", token), chromedp.Click("#sign-in button"))
	for _, form := range []struct{ name, page, button string }{
		{"page-new", "volumes", "[data-action=create]"},
		{"page-clone", "volumes/origin", "[data-snapshot=s] [data-action=clone]"},
		{"page-restored", "volumes/origin", "[data-action=restore]"},
	} {
		browser.Look(ctx, t, form.name, chromedp.Navigate(s.url+"/#/"+form.page), browser.Press(form.button),
			browser.Fill("#ask[open] #ask-name", form.name))
		if form.name == "page-new" {
			browser.Look(ctx, t, "size", browser.Fill("#ask[open] #ask-size", "1"))
		}
		browser.Look(ctx, t, form.name+"-done", chromedp.Click("#ask-submit"), browser.Lacks("#ask[open]"),
			browser.Shows("#reports", "volume "+form.name+" is degraded"))
		names = append(names, form.name)
	}
	return names
}

// One host has a volume under a guest, and an idle volume. Both become redundant.
func TestOneHostGrowsToThree(t *testing.T) {
	s := newShop(t)
	folder := t.TempDir()
	for _, name := range []string{"busy", "idle"} {
		s.do("volume create " + name + " --size 1MiB --capacity 64MiB --replicas 1 --store " + folder)
		s.put(name, 0, name)
	}
	s.refused(s.hosts[0], "no-placement", "volume", "set", "idle", "--replicas", "3")
	goesOn, stop := s.startGuest(s.open("busy"))
	defer stop()

	s.grow()
	s.grow()
	s.hosts[0].awaitStatus(t, func(status openapi.Status) bool { return status.Daemons.Up == 3 })
	for _, name := range []string{"busy", "idle"} {
		s.runFor(time.Millisecond<<(3+s.random.IntN(7)), s.hosts[0], "volume", "set", name, "--replicas", "3")
		s.do("volume set " + name + " --replicas 3")
		s.do("volume move " + name + " --store cluster://")
		goesOn()
	}
	s.do("volume set idle --capacity 65MiB") // by an agent

	s.awaitWell()
	s.check(s.hosts[0].Stop(t.Context(), machine.AgentUnit))
	goesOn()
	s.want("idle", 0, "idle")
}

// startGuest rewrites a volume's blocks in turn, and compares each before it does. goesOn waits for a whole lap.
func (s *shop) startGuest(v *manage.Volume) (goesOn, stop func()) {
	const blocks = 64
	var written atomic.Int64
	ctx, cancel := context.WithCancel(s.t.Context())
	ended := make(chan struct{})
	content := func(n int64) []byte { return bytes.Repeat(fmt.Appendf(nil, "%8d", n), 512) }
	go func() {
		defer close(ended)
		got := make([]byte, 4096)
		for n := int64(0); wait.Sleep(ctx, 5*time.Millisecond) == nil; n = written.Add(1) {
			_, unread := v.ReadAt(got, n%blocks*4096)
			_, unwritten := v.WriteAt(content(n), n%blocks*4096)
			if unread != nil || unwritten != nil || (n >= blocks && !bytes.Equal(got, content(n-blocks))) {
				s.t.Errorf("write %d: %v; before it, the block had %q: %v", n, unwritten, got[:8], unread)
				return
			}
		}
	}()
	stop = func() { cancel(); <-ended; s.check(v.Close()) }
	return func() {
		want := written.Load() + blocks
		await.Until(s.t, "the guest goes on", func() bool { return written.Load() > want })
	}, stop
}

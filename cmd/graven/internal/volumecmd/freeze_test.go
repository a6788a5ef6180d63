package volumecmd

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/gateway/freeze"
	"github.com/gravenio/graven/volume/manage"
)

// freezingSite has a freezer, whose hook behaves as the files in a folder say.
type freezingSite struct {
	*site
	t           *testing.T
	dir         string
	stopFreezer func()
}

func newFreezingSite(t *testing.T) *freezingSite {
	t.Helper()
	disk.Tool(t, "sh")
	dir, err := os.MkdirTemp("", "freeze") // short enough for a socket
	s := &freezingSite{site: newSite(t, nil), t: t, dir: dir}
	s.ok(nil, err)
	t.Cleanup(func() { s.ok(nil, os.RemoveAll(dir)) })
	hook, _ := filepath.Abs("../../../../volume/gateway/freeze/testdata/hook")
	s.ok(nil, os.Mkdir(dir+"/hooks", 0o700))
	s.ok(nil, os.Symlink(hook, dir+"/hooks/test"))
	s.startFreezer()
	return s
}

func (s *freezingSite) startFreezer() {
	ln, err := net.Listen("unix", s.dir+"/socket")
	s.ok(nil, err)
	f := &freeze.Freezer{Hooks: s.dir + "/hooks", State: s.dir + "/state", Logger: slog.New(slog.DiscardHandler)}
	s.stopFreezer = sync.OnceFunc(wait.Background(s.t.Context(), func(ctx context.Context) { _ = f.Serve(ctx, ln) }))
	s.t.Cleanup(s.stopFreezer)
}

// put writes a file that the hook never sees half written.
func (s *freezingSite) put(name, text string) {
	s.ok(nil, os.WriteFile(s.dir+"/new", []byte(text), 0o600))
	s.ok(nil, os.Rename(s.dir+"/new", filepath.Join(s.dir, name)))
}

func (s *freezingSite) serve(name string) *manage.Volume {
	return s.open(name, manage.GatewayOptions{FreezeSocket: s.dir + "/socket"})
}

func (s *freezingSite) calls(call string) int {
	all, _ := os.ReadFile(s.dir + "/calls")
	return bytes.Count(all, []byte(call+"\n"))
}

func (s *freezingSite) hasNoJob() bool {
	list, err := apicall.Answer[openapi.JobList](s.api.ListJobsWithResponse(s.t.Context(),
		&openapi.ListJobsParams{Unfinished: true}))
	return err == nil && len(list.Items) == 0
}

func (s *freezingSite) awaitAlarm(kind openapi.AlarmKind, text string) {
	s.t.Helper()
	await.Until(s.t, func() string { return fmt.Sprintf("%s has %q, want %q", kind, s.alarms(kind), text) },
		func() bool {
			got := s.alarms(kind)
			return strings.Contains(got, text) && (got == "") == (text == "")
		})
}

func (s *freezingSite) wantNoMark(name string) {
	s.t.Helper()
	if all := s.snapshots(name); len(all) != 1 || all[0].Frozen {
		s.t.Errorf("the snapshots are %+v, want one that is not frozen", all)
	}
}

func TestPolicyFreezesTheGuest(t *testing.T) {
	t.Parallel()
	s := newFreezingSite(t)
	s.run("policy set often --every 5s --keep-last 100 --freeze --backup offsite")
	names := []string{"vm1-system", "vm1-data"}
	for _, name := range names {
		s.create(name, "a", "--together vm1")
		s.serve(name)
		s.run("volume set " + name + " --policy often")
	}
	awaitNewest := func(frozen bool) {
		for _, name := range names {
			await.Until(t, func() string { return fmt.Sprint(s.snapshots(name), s.alarms(openapi.AlarmGuestFreeze)) },
				func() bool {
					all := s.snapshots(name)
					return len(all) > 0 && all[len(all)-1].Frozen == frozen &&
						strings.Contains(s.alarms(openapi.AlarmGuestFreeze), "no agent") != frozen
				})
		}
	}
	awaitNewest(true)
	await.Until(t, "a frozen backup", func() bool {
		all, _ := s.m.ListBackups(t.Context(), "offsite", manage.SnapshotName{})
		return slices.ContainsFunc(all, func(b openapi.Backup) bool { return b.Frozen })
	})
	s.put("freeze-fails", "1")
	awaitNewest(false)
	s.ok(nil, os.Remove(s.dir+"/freeze-fails"))
	awaitNewest(true)
	await.Until(t, "a thaw for each freeze", func() bool { return s.calls("freeze vm1") == s.calls("thaw vm1") })
}

// The policy freezes the guest only once, so no later freeze corrects the alarm.
func TestAlarmIsTrueToTheGuest(t *testing.T) {
	t.Parallel()
	for _, event := range []string{"nothing", "gateway", "freezer", "gateway and freezer", "policy"} {
		t.Run(event, func(t *testing.T) {
			t.Parallel()
			s := newFreezingSite(t)
			s.put("thaw-fails", "1")
			s.create("vm1-system", "a", "")
			gateway := s.serve("vm1-system")
			s.run("policy set weekly --every 7d --keep-last 1 --freeze")
			s.run("volume set vm1-system --policy weekly")
			s.awaitAlarm(openapi.AlarmGuestFrozen, "no agent")
			await.Until(t, "the job's end", s.hasNoJob)
			s.wantNoMark("vm1-system")

			if event == "policy" {
				s.run("volume set vm1-system --policy none")
			}
			if strings.Contains(event, "freezer") {
				s.stopFreezer()
				s.startFreezer()
			}
			if strings.Contains(event, "gateway") {
				s.ok(nil, gateway.Close())
				s.serve("vm1-system")
			}
			tried := s.calls("thaw vm1")
			await.Until(t, "another thaw", func() bool { return s.calls("thaw vm1") > tried })
			s.awaitAlarm(openapi.AlarmGuestFrozen, "no agent")
			s.ok(nil, os.Remove(s.dir+"/thaw-fails"))
			s.awaitAlarm(openapi.AlarmGuestFrozen, "")
		})
	}
}

func TestFailedFreezeOutlastsItsFirstPolicy(t *testing.T) {
	t.Parallel()
	s := newFreezingSite(t)
	s.put("freeze-fails", "1")
	s.create("vm1-system", "a", "")
	s.serve("vm1-system")
	for i, policies := range []string{"p0", "p0,p1"} {
		s.run(fmt.Sprintf("policy set p%d --every 7d --keep-last 1 --freeze", i))
		s.run("volume set vm1-system --policy " + policies)
		await.Until(t, "the snapshot", func() bool { return len(s.snapshots("vm1-system")) > i && s.hasNoJob() })
	}
	s.run("volume set vm1-system --policy p1")
	if got := s.find("vm1-system").Protection.FreezeError; !strings.Contains(got, "no agent") {
		t.Errorf("the volume has the error %q, although the freeze of p1 has failed", got)
	}
}

func TestNextGatewayLearnsOfAFrozenGuest(t *testing.T) {
	t.Parallel()
	s := newFreezingSite(t)
	s.put("thaw-fails", "1")
	s.create("vm1-system", "a", "--together vm1")
	killed := &freeze.Guest{Socket: s.dir + "/socket", Volume: "vm1-system"}
	s.ok(nil, killed.Freeze(t.Context(), "s"))
	killed.Close()
	s.serve("vm1-system")
	s.awaitAlarm(openapi.AlarmGuestFrozen, "no agent")
}

func TestGuestWithoutAFreezerStaysFrozen(t *testing.T) {
	if t.Parallel(); testing.Short() {
		t.Skip("it waits for the gateway's retries")
	}
	s := newFreezingSite(t)
	s.put("freeze-hangs", "")
	s.put("thaw-fails", "1")
	s.create("vm1-system", "a", "")
	s.serve("vm1-system")
	s.run("policy set weekly --every 7d --keep-last 1 --freeze")
	s.run("volume set vm1-system --policy weekly")
	await.Until(t, "the freeze", func() bool { return s.calls("freeze vm1") > 0 })
	s.stopFreezer()
	s.awaitAlarm(openapi.AlarmGuestFrozen, "the freezer has stopped")

	s.ok(nil, os.Remove(s.dir+"/thaw-fails"))
	s.startFreezer()
	s.awaitAlarm(openapi.AlarmGuestFrozen, "")
}

func TestJobWaitsForASlowThaw(t *testing.T) {
	if t.Parallel(); testing.Short() {
		t.Skip("the thaw outlasts a request")
	}
	s := newFreezingSite(t)
	s.put("thaw-takes", "12")
	s.put("thaw-says", "lapsed")
	s.create("vm1-system", "a", "")
	s.serve("vm1-system")
	s.run("policy set weekly --every 7d --keep-last 1 --freeze")
	s.run("volume set vm1-system --policy weekly")
	await.Until(t, "the job's end", func() bool { return s.calls("thaw vm1") > 0 && s.hasNoJob() })
	s.wantNoMark("vm1-system")
}

func TestSlowGuestCostsNoSnapshot(t *testing.T) {
	if t.Parallel(); testing.Short() {
		t.Skip("the hooks outlast the job's deadline")
	}
	s := newFreezingSite(t)
	s.put("guest-takes", "6")
	s.put("freeze-takes", "17")
	s.put("thaw-takes", "19")
	s.put("thaw-fails-once", "")
	s.put("thaw-says", "lapsed")
	s.create("vm1-system", "a", "")
	s.serve("vm1-system")
	s.run("policy set weekly --every 7d --keep-last 1 --freeze")
	s.run("volume set vm1-system --policy weekly")
	await.Until(t, "the thaw", func() bool { return s.calls("thaw vm1") > 0 })
	await.Until(t, "the job's end", s.hasNoJob)
	s.wantNoMark("vm1-system")
}

func TestNextGatewayConfirmsNoFreeze(t *testing.T) {
	if t.Parallel(); testing.Short() {
		t.Skip("it starts a cluster")
	}
	s := newFreezingSite(t)
	s.create("vm1-system", "a", "")
	s.serve("vm1-system")

	// The ID's seventh byte says frozen, and the volume's creation had the first epoch.
	step := &openapi.SnapshotGroupStep{
		Step: openapi.SnapshotTaskThaw, SnapshotID: "2c827084-8446-91a7-a28e-19a70714eea4", Epoch: 1,
	}
	_, err := apicall.Checked(s.api.CreateSnapshotWithResponse(t.Context(), "vm1-system",
		&openapi.CreateSnapshotParams{}, openapi.CreateSnapshotRequest{Name: "s", Group: step}))
	if !openapi.IsProblem(err, openapi.ProblemConflict) {
		t.Errorf("the thaw for a former gateway returns %v, want a conflict", err)
	}
}

// The gateway is the job's owner.
func TestGatewayStopsDuringTheThaw(t *testing.T) {
	if t.Parallel(); testing.Short() {
		t.Skip("the job waits for the gateway that stops")
	}
	s := newFreezingSite(t)
	s.put("thaw-takes", "3")
	s.put("thaw-says", "lapsed")
	s.create("vm1-system", "a", "")
	gateway := s.serve("vm1-system")
	s.run("policy set weekly --every 7d --keep-last 1 --freeze")
	s.run("volume set vm1-system --policy weekly")
	await.Until(t, "the thaw", func() bool { return s.calls("thaw vm1") > 0 })
	s.ok(nil, gateway.Close())
	s.serve("vm1-system")
	await.Until(t, "a snapshot", func() bool { return s.hasNoJob() && len(s.snapshots("vm1-system")) > 0 })
	s.wantNoMark("vm1-system")
}

func TestSnapshotOfAGuestThatWasNotFrozen(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ call, says, status, warns string }{
		"Windows has thawed by itself": {"thaw", "lapsed", "", "thawed by itself"},
		"the guest's settings forbid":  {"freeze", "exempt", "75", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newFreezingSite(t)
			if s.put(c.call+"-says", c.says); c.status != "" {
				s.put(c.call+"-fails", c.status)
			}
			names := []string{"vm1-system", "vm1-data", "vm1-idle"}
			s.run("policy set weekly --every 7d --keep-last 9 --freeze")
			for _, name := range names {
				s.create(name, "a", "--together vm1")
			}
			s.serve(names[0])
			s.serve(names[1])
			for _, name := range slices.Backward(names) {
				s.run("volume set " + name + " --policy weekly")
			}
			await.Until(t, "the end of the snapshots' jobs", func() bool {
				return s.calls("freeze vm1") > 0 && len(s.snapshots(names[0])) > 0 && s.hasNoJob()
			})

			for _, name := range names {
				all := s.snapshots(name)
				if slices.ContainsFunc(all, func(s openapi.Snapshot) bool { return s.Frozen }) {
					t.Errorf("%s has the snapshots %+v, want none that is frozen", name, all)
				}
			}
			s.awaitAlarm(openapi.AlarmGuestFreeze, c.warns)
			s.awaitAlarm(openapi.AlarmGuestFrozen, "")
		})
	}
}

package life

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	testdisk "github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/gateway/freeze"
	"github.com/gravenio/graven/volume/manage"
)

// These actions use the options of policies.

// keepSnapshots has the policy keep more backups than snapshots.
func (l *life) keepSnapshots() {
	settings := l.daily(2)
	settings.KeepSnapshots = 1
	l.putPolicy(l.policy, settings)
	l.tick()
	older := l.newest(l.primary, l.main)
	l.tick()
	newer := l.newest(l.primary, l.main)

	await.Until(l, "the deletion of "+older.Snapshot, func() bool {
		time.Sleep(pollPause)
		return !slices.Contains(l.snapshotsOf(l.primary), older.Snapshot)
	})
	l.settle()
	l.want(slices.Contains(l.snapshotsOf(l.primary), newer.Snapshot), "the newest snapshot is gone")
	l.want(!older.restores || l.main.read(older.Object).restores, "%s has gone with its snapshot", older.Object)
	l.setPolicy(l.keeps)
}

// givePolicy replaces a volume's policies by a new one.
func (l *life) givePolicy(v *volume, name string, settings openapi.SetPolicyRequest) {
	l.putPolicy(name, settings)
	l.setPolicies(v, name)
}

func (l *life) setPolicies(v *volume, names ...string) {
	change := openapi.SetProtectionRequest{Policies: new(append([]string{}, names...))}
	l.answered(l.owner.api.SetProtectionWithResponse(l.Context(), v.id, nil, change))
}

// verifyByPolicy damages a piece so that only a read finds it. The policy must find that, and heal it.
func (l *life) verifyByPolicy() {
	if testing.Short() {
		return // the shortest interval is 5 s
	}
	v, policy := l.create(), l.newName()
	l.write(v)
	// A snapshot that is less than a minute ahead keeps the policy from taking others, whose backups would go first.
	var ahead time.Time
	take := func() string {
		ahead = time.Now().Add(55 * time.Second)
		return l.snapshot(schedule.SnapshotName(policy, ahead), v)
	}
	name := take()
	l.run(openapi.JobRequest{Kind: openapi.JobBackup, Volume: v.id, Snapshot: name, Target: l.main.name})
	b := l.newest(v, l.main)
	l.harm(func() { l.rot(filepath.Join(l.main.dir, b.pieces[0])) })

	settings := openapi.SetPolicyRequest{EverySeconds: 5, VerifySeconds: 5, KeepLast: 9, Backup: l.main.name}
	l.givePolicy(v, policy, settings)
	await.Until(l, "a verification", func() bool {
		time.Sleep(pollPause)
		if time.Until(ahead) < 10*time.Second { // a slow machine needs more than one such snapshot
			take()
		}
		return l.record(v).Protection.Backups[0].VerifiedAt != nil
	})
	l.wantAlarm(openapi.AlarmBackupDamaged, v, true)

	l.write(v)
	l.awaitBackup(v, take())
	next := l.newest(v, l.main)
	l.want(next.restores && next.disk == v.disk, "the backup after the verification has %v, want %v", next.disk, v.disk)
	l.setPolicies(v)
	l.delete(v)
}

func TestPolicyVerifiesTheBackupsOfAFormerOwner(t *testing.T) {
	l := alone(t)
	v := l.primary
	b := l.backUp(v, l.main)
	l.run(openapi.JobRequest{Kind: openapi.JobDeleteSnapshot, Volume: v.id, Snapshot: b.Snapshot})
	l.owner = l.users[map[string]string{"ann": "bob", "bob": "ann"}[l.owner.name]]
	l.setOwner(v, l.owner)
	l.backUp(v, l.main) // it is full, so it shares no piece
	l.rot(filepath.Join(l.main.dir, b.pieces[0]))

	policy := l.newName()
	l.snapshot(schedule.SnapshotName(policy, time.Now().Add(55*time.Second)), v) // so the policy takes none
	settings := openapi.SetPolicyRequest{EverySeconds: 5, VerifySeconds: 5, KeepLast: 9, Backup: l.main.name}
	l.givePolicy(v, policy, settings)
	var verified openapi.Job
	await.Until(l, "a verification", func() bool {
		time.Sleep(pollPause)
		settings.KeepLast = 17 - settings.KeepLast // without a change, the scheduler looks only once a minute
		l.putPolicy(policy, settings)
		api, own := l.owner.api, &openapi.ListJobsParams{Volume: v.id}
		list := get(apicall.Answer[openapi.JobList](api.ListJobsWithResponse(l.Context(), own)))(l)
		return slices.ContainsFunc(list.Items, func(job openapi.Job) bool {
			verified = job
			return job.Kind == openapi.JobVerify && job.State == openapi.JobDone
		})
	})
	l.wantAlarm(openapi.AlarmBackupDamaged, v, true)
	isFormer := func(listed openapi.Backup) bool { return listed.Snapshot == b.Snapshot }
	l.want(!slices.ContainsFunc(verified.Result.Backups, isFormer), "the new owner sees a backup of the former one")
}

// guest gets the calls of a freezer's hook, and chooses their exit statuses.
type guest struct {
	*life
	socket         string
	calls, answers *os.File
	lines          *bufio.Scanner
}

func (l *life) newGuest() *guest {
	dir := l.TempDir()
	pipe := func(name string) *os.File {
		l.ok(nil, syscall.Mkfifo(filepath.Join(dir, name), 0o600))
		f := get(os.OpenFile(filepath.Join(dir, name), os.O_RDWR, 0))(l)
		l.Cleanup(func() { _ = f.Close() })
		return f
	}
	g := &guest{life: l, socket: filepath.Join(dir, "s"), calls: pipe("calls"), answers: pipe("answers")}
	g.lines = bufio.NewScanner(g.calls)
	hook := fmt.Sprintf("#!%s\ncd '%s'\n[ $1 != guest ] || { echo vm; exit; }\n"+
		"echo $1 >calls; read status <answers; exit $status\n", testdisk.Tool(l, "sh"), dir)
	l.ok(nil, os.WriteFile(filepath.Join(dir, "hook"), []byte(hook), 0o700))

	f := &freeze.Freezer{Hooks: dir, State: l.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	ln, t := get(net.Listen("unix", g.socket))(l), l.T
	l.Cleanup(wait.Background(l.Context(), func(ctx context.Context) {
		if err := f.Serve(ctx, ln); err != nil {
			t.Error(err)
		}
	}))
	return g
}

// answer waits for a call of the hook, and ends that call after some work.
func (g *guest) answer(call string, status int, work func()) {
	g.Helper()
	g.ok(nil, g.calls.SetReadDeadline(time.Now().Add(await.Patience)))
	g.want(g.lines.Scan(), "waited in vain for the call %s: %v", call, g.lines.Err())
	g.want(g.lines.Text() == call, "the hook has got the call %s, want %s", g.lines.Text(), call)
	work()
	g.ok(fmt.Fprintln(g.answers, status))
}

// freezeGuest has a policy freeze a guest, whose hook fails at first. The guest writes while it freezes and while it
// thaws, so a frozen snapshot has exactly the first of these writes.
func (l *life) freezeGuest() {
	g, v := l.newGuest(), l.create()
	served := get(l.admin.Open(l.Context(), v.id, manage.GatewayOptions{FreezeSocket: g.socket}))(l)
	l.Cleanup(func() { _ = served.Close() })
	l.writeTo(served, v)
	var flushed disk
	// On a slow machine, the job may fail before its snapshot. The next policy then tries again.
	try := func(status int) (own []openapi.Snapshot) {
		settings, policy := l.daily(1), l.newName()
		settings.Freeze = true
		l.givePolicy(v, policy, settings)
		g.answer("freeze", status, func() { l.writeTo(served, v) })
		flushed = v.disk
		g.answer("thaw", 0, func() { l.writeTo(served, v) })
		l.settle()

		all := get(apicall.Checked(l.admin.api.ListSnapshotsWithResponse(l.Context(), v.id)))(l).JSON200.Items
		return where(all, func(s openapi.Snapshot) bool { return strings.Contains(s.Name, ":"+policy+":") })
	}
	take := func(status int) openapi.Snapshot {
		own := try(status)
		for tries := 1; len(own) == 0 && tries < 5; tries++ {
			own = try(status)
		}
		l.want(len(own) == 1, "the policy has taken the snapshots %+v", own)
		l.wantAlarm(openapi.AlarmGuestFreeze, v, !own[0].Frozen)
		l.wantAlarm(openapi.AlarmGuestFrozen, v, false)
		return own[0]
	}
	l.want(!take(1).Frozen, "a snapshot counts as frozen after a failed freeze")
	s := take(0)
	for tries := 1; !s.Frozen; tries++ { // on a slow machine a freeze may lapse
		l.want(tries < 5, "no snapshot is frozen: %+v", l.alarms("", v.name))
		s = take(0)
	}

	await.Until(l, "the backup of "+s.Name, func() bool {
		time.Sleep(pollPause)
		return slices.ContainsFunc(backupsOf(v, l.main), func(b stored) bool { return b.Snapshot == s.Name })
	})
	b := l.newest(v, l.main)
	l.want(b.restores && b.disk == flushed, "the frozen backup has %v, want %v", b.disk, flushed)
	listed := get(l.admin.ListBackups(l.Context(), l.main.name, manage.SnapshotName{Volume: v.id, Snapshot: s.Name}))(l)
	l.want(listed[0].Frozen, "the backup does not say that it is frozen")
	l.ok(nil, served.Close())
	l.delete(v)
}

// becomeDefault makes the policy of a new life the default. That reaches all lives, so it ends their world.
func (l *life) becomeDefault(others []*life) {
	declined, plain := l.create(), l.create()
	l.primary = plain
	l.write(declined)
	l.setPolicies(declined)
	l.write(plain)
	l.awaitTargets()
	r := l.restoring(l.backUp(plain, l.main))
	r.Standby = true
	l.run(r)
	for _, other := range others {
		maps.Copy(l.disks, other.disks)
	}

	before := get(apicall.Checked(l.admin.api.ListVolumesWithResponse(l.Context(), nil)))(l).JSON200.Items
	settings := l.daily(1)
	settings.Default = true
	l.putPolicy(l.policy, settings)
	// The clone is the youngest volume, so the others have had their turn when it has its backup.
	for _, v := range []*volume{plain, l.cloneOf(declined, "")} {
		await.Until(l, "a policy for "+v.name, func() bool {
			time.Sleep(pollPause)
			p := l.record(v).Protection
			return p != nil && len(p.Policies) > 0
		})
		l.awaitBackup(v, "")
		b := l.newest(v, l.main)
		l.want(b.restores && b.disk == v.disk, "the default policy's backup has %v, want %v", b.disk, v.disk)
	}

	settings.Default = false
	l.putPolicy(l.policy, settings)
	for _, v := range before {
		was := cmp.Or(v.Protection, &openapi.Protection{})
		is := cmp.Or(l.record(&volume{id: v.VolumeID}).Protection, &openapi.Protection{})
		want := was.Policies
		if len(want) == 0 && !was.Standby && v.VolumeID != declined.id {
			want = []string{l.policy}
		}
		l.want(slices.Equal(is.Policies, want), "%s has the policies %v, want %v", v.Name, is.Policies, want)
	}
}

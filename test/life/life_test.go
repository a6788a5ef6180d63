package life

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path"
	"reflect"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// pollPause keeps the waits of many lives from taking the CPUs.
const pollPause = 50 * time.Millisecond

// life is what one seed does, and what the checker knows of it.
type life struct {
	*testing.T
	*world
	seed      uint64
	random    *rand.Rand
	hasFailed bool
	serial    uint64 // counts names and writes

	folder, s3, main *target // main is that of the policy
	policy           string
	keeps            int32
	isPaused         bool
	owner            *user
	// The partner is in the primary's group. The orphan was created after etcd's backup. Both may be nil.
	primary, partner, standby, orphan *volume

	disks    map[string][]disk // all that each volume has had, by its ID
	moments  []string          // the names of the primary's snapshots, in their order
	followed int               // the standby's place in moments
	backups  []stored          // at the last check
	isRotten bool              // a target may have damage that only a read finds
}

type volume struct {
	id, name  string
	disk      disk
	snapshots map[string]disk // those that the test has taken
}

func pick[T any](l *life, from []T) T { return from[l.random.IntN(len(from))] }

func errorOf[T any](_ T, err error) error { return err }

func (l *life) ok(_ any, err error) {
	l.Helper()
	get(0, err)(l)
}

func (l *life) answered(r openapi.Response, err error) {
	l.Helper()
	l.ok(apicall.Checked(r, err))
}

func (l *life) want(holds bool, layout string, args ...any) {
	l.Helper()
	if !holds {
		l.Fatalf(layout, args...)
	}
}

func (w *world) newLife(t *testing.T, seed uint64) *life {
	l := &life{T: t, world: w, seed: seed, random: rand.New(rand.NewPCG(seed, 0)), disks: map[string][]disk{}}
	l.folder, l.s3 = w.newTarget(t, l.newName(), false), w.newTarget(t, l.newName(), true)
	l.main, l.policy, l.owner = pick(l, []*target{l.folder, l.s3}), l.newName(), w.users["ann"]
	return l
}

func (l *life) newName() string {
	l.serial++
	return fmt.Sprintf("s%d-%d", l.seed, l.serial)
}

func (l *life) begin() {
	l.keeps = 1 + l.random.Int32N(2)
	l.setPolicy(l.keeps)
	l.primary = l.create()
	l.awaitTargets()
	l.tick()
}

func (l *life) act(action func(*life)) {
	l.Logf("%s %s", time.Now().Format("04:05.0"), path.Ext(runtime.FuncForPC(reflect.ValueOf(action).Pointer()).Name()))
	action(l)
	l.check()
}

func (l *life) awaitTargets() { l.awaitTarget(l.s3) }

func (l *life) awaitTarget(wanted *target) {
	await.Until(l, "the agents have the targets", func() bool {
		time.Sleep(pollPause)
		list := get(apicall.Checked(l.admin.api.ListTargetsWithResponse(l.Context())))(l).JSON200
		return slices.ContainsFunc(list.Items, func(t openapi.Target) bool {
			return t.Name == wanted.name && len(t.Daemons) == 3
		})
	})
}

// daily returns a policy whose next run is half a day away. The test takes its snapshots; see tick.
func (l *life) daily(keeps int32) openapi.SetPolicyRequest {
	return openapi.SetPolicyRequest{
		EverySeconds: 86400, At: time.Now().UTC().Add(12 * time.Hour).Format("15:04"), KeepLast: keeps,
		Backup: l.main.name,
	}
}

func (l *life) putPolicy(name string, settings openapi.SetPolicyRequest) {
	l.answered(l.admin.api.SetPolicyWithResponse(l.Context(), name, settings))
}

func (l *life) setPolicy(keeps int32) { l.putPolicy(l.policy, l.daily(keeps)) }

func (l *life) protect(v *volume) {
	change := openapi.SetProtectionRequest{Policies: &[]string{l.policy}, Together: &l.policy}
	l.answered(l.owner.api.SetProtectionWithResponse(l.Context(), v.id, nil, change))
}

// unhindered repeats a call while a policy's job is in its way.
func (l *life) unhindered(call func() error) (err error) {
	l.Helper()
	await.Until(l, func() string { return fmt.Sprint("the end of: ", err) }, func() bool {
		err = call()
		return !openapi.IsProblem(err, openapi.ProblemJobConflict) && !errors.Is(err, manage.ErrInUse)
	})
	return err
}

func (l *life) try(as *user, r openapi.JobRequest) (job *openapi.Job, _ error) {
	l.Helper()
	ctx, cancel := context.WithTimeout(l.Context(), await.Patience)
	defer cancel()
	l.used.Store(string(r.Kind), true)
	err := l.unhindered(func() (err error) {
		job, err = as.volumes.Run(ctx, r)
		return err
	})
	return job, err
}

func (l *life) run(r openapi.JobRequest) *openapi.Job {
	l.Helper()
	return get(l.try(l.owner, r))(l)
}

func (l *life) record(v *volume) *openapi.Volume { return get(l.admin.Find(l.Context(), v.id))(l) }

func (l *life) snapshotsOf(v *volume) (names []string) {
	for _, s := range get(apicall.Checked(l.admin.api.ListSnapshotsWithResponse(l.Context(), v.id)))(l).JSON200.Items {
		names = append(names, s.Name)
	}
	return names
}

// known returns a new volume.
func (l *life) known(name string, has disk) *volume {
	v := &volume{id: get(l.admin.Find(l.Context(), name))(l).VolumeID, name: name, snapshots: map[string]disk{}}
	l.becomes(v, has)
	return v
}

func (l *life) becomes(v *volume, d disk) { v.disk, l.disks[v.id] = d, append(l.disks[v.id], d) }

func (l *life) create() *volume {
	r := openapi.JobRequest{
		Kind: openapi.JobCreate, Volume: l.newName(), SizeBytes: diskSize, LogCapacityBytes: logSize,
		MasterKey: pick(l, []string{"", "first"}),
	}
	if r.MasterKey == "" {
		r.Compress = new(true)
	}
	l.run(r)
	return l.known(r.Volume, disk{})
}

func (l *life) delete(v *volume) {
	l.ok(l.try(l.admin, openapi.JobRequest{Kind: openapi.JobDelete, Volume: v.id, WithSnapshots: true}))
}

// open serves a volume, and compares its disk.
func (l *life) open(v *volume) (served *manage.Volume) {
	l.Helper()
	l.ok(nil, l.unhindered(func() (err error) {
		served, err = l.admin.Open(l.Context(), v.id, manage.GatewayOptions{})
		return err
	}))
	l.Cleanup(func() { _ = served.Close() })
	l.wantDisk(served, v.disk)
	return served
}

func (l *life) wantDisk(from io.ReaderAt, want disk) {
	l.Helper()
	var got disk
	for i := range got {
		block := make([]byte, blockSize)
		l.ok(from.ReadAt(block, int64(i)*regionSize))
		got[i] = binary.LittleEndian.Uint64(block)
	}
	l.want(got == want, "the disk is %v, want %v", got, want)
}

func (l *life) write(v *volume) {
	l.Helper()
	served := l.open(v)
	l.writeTo(served, v)
	l.ok(nil, served.Close())
}

// writeTo changes the region that was written longest ago, so backups share the pieces of the others.
func (l *life) writeTo(served *manage.Volume, v *volume) {
	next, block := v.disk, make([]byte, blockSize)
	region := slices.Index(next[:], slices.Min(next[:]))
	l.serial++
	next[region] = l.serial
	binary.LittleEndian.PutUint64(block, l.serial)
	l.becomes(v, next)
	l.ok(served.WriteAt(block, int64(region)*regionSize))
}

func (l *life) snapshot(name string, volumes ...*volume) string {
	r := openapi.JobRequest{Kind: openapi.JobSnapshot, Snapshot: name}
	for _, v := range volumes {
		r.Volumes, v.snapshots[name] = append(r.Volumes, v.id), v.disk
	}
	l.run(r)
	l.noteMoments()
	return name
}

func (l *life) backUp(v *volume, to *target) stored {
	name := l.snapshot(l.newName(), v)
	l.run(openapi.JobRequest{Kind: openapi.JobBackup, Volume: v.id, Snapshot: name, Target: to.name})
	return l.newest(v, to)
}

func backupsOf(v *volume, in *target) []stored {
	return where(in.backups(), func(b stored) bool { return b.Volume.ID == v.id })
}

func (l *life) newest(v *volume, in *target) stored {
	all := backupsOf(v, in)
	if len(all) == 0 {
		return l.backUp(v, in)
	}
	return all[len(all)-1]
}

func (l *life) group() []*volume {
	return where([]*volume{l.primary, l.partner}, func(v *volume) bool { return v != nil })
}

// tick is a run of the policy. The test takes the snapshot in the policy's name, and the cluster does the rest.
func (l *life) tick() {
	name := l.beginTick()
	for _, v := range l.group() {
		l.awaitBackup(v, name)
	}
}

func (l *life) beginTick() (name string) {
	served := l.open(l.primary)
	l.writeTo(served, l.primary)
	l.noteMoments()
	await.Until(l, "a new second", func() bool {
		name = schedule.SnapshotName(l.policy, time.Now())
		return !slices.Contains(l.moments, name)
	})
	l.snapshot(name, l.group()...)
	l.ok(nil, served.Close())
	for _, v := range l.group() {
		l.protect(v)
	}
	return name
}

func (l *life) awaitBackup(v *volume, snapshot string) {
	l.Helper()
	what := func() string { return fmt.Sprintf("the backup of %s; %+v", snapshot, l.alarms("", v.name)) }
	await.Until(l, what, func() bool {
		time.Sleep(pollPause)
		return slices.ContainsFunc(l.record(v).Protection.Backups, func(b openapi.NewestBackup) bool {
			return b.Target == l.main.name && b.Snapshot >= snapshot && schedule.IsAutomatic(b.Snapshot)
		})
	})
	l.check()
}

// settle waits until the life's volumes have no job.
func (l *life) settle() {
	await.Until(l, "the end of all jobs", func() bool {
		only := &openapi.ListJobsParams{Unfinished: true}
		list := get(apicall.Checked(l.admin.api.ListJobsWithResponse(l.Context(), only)))(l)
		return !slices.ContainsFunc(list.JSON200.Items, func(j openapi.Job) bool {
			return l.disks[j.Volumes[0].VolumeID] != nil
		})
	})
}

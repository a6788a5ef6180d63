package life

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// These actions use backups and policies, and make targets fail.

func (l *life) restoring(b stored) openapi.JobRequest {
	return openapi.JobRequest{
		Kind: openapi.JobRestore, Volume: l.newName(), Target: b.target.name, Backup: b.Volume.ID + "@" + b.id(),
		Without: []string{"policy"}, // the actions decide when a standby follows
	}
}

// restore wants exactly the backup's disk, or a failure that leaves an alarm and no volume.
func (l *life) restore() { l.wantRestored(l.newest(l.primary, l.main)) }

func (l *life) wantRestored(b stored) {
	r := l.restoring(b)
	_, err := l.try(l.admin, r)
	if b.restores {
		l.ok(nil, err)
		v := l.known(r.Volume, b.disk)
		l.ok(nil, l.open(v).Close())
		l.delete(v)
		return
	}
	l.want(err != nil, "the damaged backup %s was restored", b.Object)
	l.want(errors.Is(errorOf(l.admin.Find(l.Context(), r.Volume)), manage.ErrNotFound), "a volume is left")
	if slices.Contains(filesIn(b.target.dir, "runs/"), b.Object) { // else the policy has replaced it
		l.wantAlarm(openapi.AlarmBackupDamaged, l.primary, true)
	}
}

// restoreInPlace returns to a backup whose snapshot the volume may have lost. The next backup must be true.
func (l *life) restoreInPlace() {
	v, b := l.primary, l.intact(l.main)
	l.write(v)
	l.backUp(v, l.main)
	if l.random.IntN(3) > 0 {
		l.run(openapi.JobRequest{Kind: openapi.JobDeleteSnapshot, Volume: v.id, Snapshot: b.Snapshot})
	}
	l.write(v)
	l.becomes(v, b.disk)
	r := l.restoring(b)
	l.run(openapi.JobRequest{Kind: openapi.JobRestoreInPlace, Volume: v.id, Target: r.Target, Backup: r.Backup})
	l.noteMoments()
	l.intact(l.main)
}

// salvage restores past a lost piece. The result must not pass for the backup's disk.
func (l *life) salvage() {
	v := l.create()
	l.write(v)
	b := l.backUp(v, l.folder)
	l.harm(func() { l.ok(nil, os.Remove(filepath.Join(l.folder.dir, b.pieces[0]))) })
	r := l.restoring(b)
	r.SkipDamage = true
	job := get(l.try(l.admin, r))(l)
	l.want(len(job.Result.Lost) == 1, "the restore has lost %v", job.Result.Lost)
	l.wantAlarm(openapi.AlarmBackupDamaged, v, true)
	saved := l.known(r.Volume, disk{})
	l.ok(nil, l.open(saved).Close())
	l.delete(saved)
	l.delete(v)
}

// verify wants that the product and the checker agree about each backup.
func (l *life) verify() {
	l.newest(l.primary, l.main)
	r := openapi.JobRequest{Kind: openapi.JobVerify, Volume: l.primary.id, Target: l.main.name}
	job := get(l.try(l.admin, r))(l)
	for _, b := range l.main.backups() {
		for _, got := range where(job.Result.Backups, func(o openapi.Backup) bool { return o.BackupID == b.id() }) {
			l.want(got.Damaged != b.restores, "%s: damaged is %v", b.Object, got.Damaged)
		}
	}
}

func (l *life) loseFile() {
	l.harm(func() {
		name := pick(l, filesIn(l.main.dir, ""))
		l.Log("losing", name)
		l.ok(nil, os.RemoveAll(filepath.Join(l.main.dir, name)))
		l.ok(l.admin.InitTarget(l.Context(), l.main.name, l.main.place))
	})
	l.tick()
	l.want(l.isRotten || l.newest(l.primary, l.main).restores, "a new backup builds on a lost object")
}

// rotPiece damages a piece that the next backup will build on, and that the policy's older backups don't need.
func (l *life) rotPiece() {
	l.write(l.primary)
	b := l.backUp(l.primary, l.main)
	l.harm(func() { l.rot(filepath.Join(l.main.dir, slices.Max(b.pieces))) })
	l.isRotten = true
	l.setPolicy(1)
	l.tick()
	l.wantRestored(l.main.read(b.Object))
	l.setPolicy(l.keeps)
}

func (l *life) rot(file string) {
	content := get(os.ReadFile(file))(l)
	content[len(content)-1] ^= 1
	l.ok(nil, os.WriteFile(file, content, 0o600))
}

func (l *life) useTarget(t *target) {
	if l.main != t {
		l.main = t
		l.setPolicy(l.keeps)
		l.tick()
	}
}

// slowMember stalls the backups of one volume of the group, while the other goes on.
func (l *life) slowMember() {
	l.main = l.s3
	l.setPolicy(1)
	if l.partner == nil {
		l.partner = l.create()
		l.write(l.partner)
	}
	l.tick()

	stalled, resume := context.WithCancel(l.Context())
	defer resume()
	prefix := "runs/" + l.partner.id
	defer l.s3.suffer(func(_ *http.Request, object string) s3Error {
		if strings.HasPrefix(object, prefix) && strings.HasSuffix(object, ".done") {
			<-stalled.Done()
		}
		return s3Error{}
	})()
	name := l.beginTick()
	l.awaitBackup(l.primary, name)
	resume()
	l.awaitBackup(l.partner, name)
	l.want(l.isRotten || l.hasCommonMoment(l.backups), "the group has no common moment")
	l.setPolicy(l.keeps)
}

// lockBackups refuses deletions.
func (l *life) lockBackups() {
	l.useTarget(l.s3)
	l.setPolicy(1)
	var refused atomic.Bool
	end := l.s3.suffer(func(r *http.Request, object string) s3Error {
		if r.Method != http.MethodDelete || !strings.Contains(object, "_"+l.primary.id) || path.Ext(object) != "" {
			return s3Error{}
		}
		refused.Store(true)
		return denied()
	})
	l.tick()
	l.wantAlarm(openapi.AlarmRetentionStopped, l.primary, refused.Load())
	end()
	l.tick()
	l.wantAlarm(openapi.AlarmRetentionStopped, l.primary, false)
	l.setPolicy(l.keeps)
}

// archive moves a backup's pieces to Glacier, and back.
func (l *life) archive() {
	v := l.create()
	l.write(v)
	piece := l.backUp(v, l.s3).pieces[0]
	l.s3.archived.Store(piece, true)
	next := l.backUp(v, l.s3)
	l.wantAlarm(openapi.AlarmBackupDamaged, v, true)
	l.want(!slices.Contains(next.pieces, piece), "a new backup builds on an archived piece")
	l.s3.archived.Delete(piece)
	l.run(openapi.JobRequest{Kind: openapi.JobVerify, Volume: v.id, Target: l.s3.name})
	l.wantAlarm(openapi.AlarmBackupDamaged, v, false)
	l.delete(v)
}

// wrongKeys hands out a target's file with keys that the server refuses. No job runs.
func (l *life) wrongKeys() {
	defer l.s3.suffer(func(r *http.Request, _ string) s3Error {
		if strings.Contains(r.Header.Get("Authorization"), "=wrong/") {
			return denied()
		}
		return s3Error{}
	})()
	files := targetfile.Folder(l.Targets())
	file := get(files.Read(l.s3.name))(l)
	file.AccessKeyID = "wrong"
	l.ok(nil, files.Write(file))
	await.Until(l, "an alarm", func() bool { return len(l.alarms(openapi.AlarmBackupTarget, l.s3.name)) > 0 })
	file.AccessKeyID = "id"
	l.ok(nil, files.Write(file))
}

func (l *life) deleteBackup(b stored) {
	l.check()
	_, err := l.try(l.admin, openapi.JobRequest{
		Kind: openapi.JobDeleteBackup, Volume: b.Volume.ID, Snapshot: b.id(), Target: b.target.name,
	})
	l.ok(nil, err)
	l.check(b)
}

func (l *life) changePolicy() {
	l.keeps = 1 + l.random.Int32N(3)
	l.setPolicy(l.keeps)
	api, other := l.admin.api, l.newName()
	l.answered(api.SetPolicyWithResponse(l.Context(), other, openapi.SetPolicyRequest{EverySeconds: 60, KeepLast: 1}))
	l.answered(api.DeletePolicyWithResponse(l.Context(), other))
}

// adopt takes a volume back that etcd has forgotten. Its backups go on.
func (l *life) adopt() {
	v := l.orphan
	o := manage.AdoptOptions{Volumes: []manage.Pick{{Volume: v.id, Name: v.name, Size: diskSize}}}
	await.NoError(l, func() error { return errorOf(l.admin.Adopt(l.Context(), apicall.ClusterStore, o)) })
	l.setOwner(v, l.owner)
	b := l.backUp(v, l.main)
	l.want(b.restores && b.disk == v.disk, "the adopted volume's backup has %v, want %v", b.disk, v.disk)
}

package life

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// These actions use standbys.

// intact returns a backup of the primary's present disk.
func (l *life) intact(in *target) stored {
	b := l.backUp(l.primary, in)
	if !b.restores {
		l.ok(l.admin.VerifyBackups(l.Context(), in.name, manage.SnapshotName{}))
		b = l.backUp(l.primary, in)
	}
	l.want(b.restores && b.disk == l.primary.disk, "a backup has %v, want %v", b.disk, l.primary.disk)
	return b
}

func (l *life) newStandby(b stored) *volume {
	r := l.restoring(b)
	r.Standby = true
	l.run(r)
	return l.known(r.Volume, b.disk)
}

// catchUp has a standby equal a new backup.
func (l *life) catchUp(in *target) stored {
	b := l.intact(in)
	if l.standby == nil {
		l.standby = l.newStandby(b)
	} else {
		l.ok(nil, l.follow(in))
	}
	l.check()
	l.want(l.followed >= slices.Index(l.moments, b.Snapshot), "the standby has not followed %s", b.Snapshot)
	return b
}

func (l *life) follow(in *target) error {
	return errorOf(l.try(l.admin, openapi.JobRequest{Kind: openapi.JobFollow, Volume: l.standby.id, Target: in.name}))
}

func (l *life) deleteNewest() {
	b := l.catchUp(l.main)
	l.deleteBackup(b)
	r := openapi.JobRequest{Kind: openapi.JobDeleteSnapshot, Volume: l.standby.id, Snapshot: l.standbyAt()}
	l.want(errorOf(l.try(l.owner, r)) != nil, "the standby has lost the snapshot that it equals")
	l.ok(nil, l.follow(l.main))
}

// secondTarget has the standby follow a target that lags.
func (l *life) secondTarget() {
	l.catchUp(map[*target]*target{l.folder: l.s3, l.s3: l.folder}[l.main])
	l.ok(nil, l.follow(l.main))
}

func (l *life) setOwner(v *volume, to *user) {
	l.ok(l.admin.Set(l.Context(), v.id, manage.SetOptions{Owner: &openapi.SetLogOwnerRequest{Owner: to.name}}))
}

// giveAway gives the volumes to the other client. The former owner keeps a standby, and tries to get another one.
func (l *life) giveAway() {
	old, former := l.catchUp(l.main), l.owner
	l.owner = l.users[map[string]string{"ann": "bob", "bob": "ann"}[former.name]]
	l.settle()
	for _, v := range l.group() {
		l.setOwner(v, l.owner)
	}
	secret := l.intact(l.main)

	l.want(l.follow(l.main) != nil && l.standbyAt() != secret.Snapshot, "a former owner's standby has followed")
	again := l.restoring(old)
	again.Standby = true
	l.want(errorOf(l.try(former, again)) != nil, "a former owner has got a standby")
	l.want(errorOf(l.try(former, l.restoring(secret))) != nil, "a former owner has restored new data")
	l.setOwner(l.standby, l.owner)
}

// split promotes another standby by mistake. The primary goes on, ends the split, and the user cleans up.
func (l *life) split() {
	v := l.newStandby(l.intact(l.main))
	l.run(openapi.JobRequest{Kind: openapi.JobPromote, Volume: v.id, Force: true, AsIs: true})
	b := l.backUp(v, l.main)
	l.backUp(l.primary, l.main)
	l.wantAlarm(openapi.AlarmVolumeSplit, l.primary, true)
	l.run(openapi.JobRequest{Kind: openapi.JobBackup, Volume: l.primary.id, Target: l.main.name, TakeOver: true})
	l.wantAlarm(openapi.AlarmVolumeSplit, l.primary, false)
	if l.standby != nil {
		l.ok(nil, l.follow(l.main))
	}
	l.check()
	l.run(openapi.JobRequest{Kind: openapi.JobDeleteBackup, Volume: v.name, All: true, Target: l.main.name})
	l.check(b)
	l.want(len(backupsOf(v, l.main)) == 0, "the other site's backups stay")
	l.delete(v)
}

func (l *life) switchSites() {
	l.catchUp(l.main)
	l.becomes(l.standby, l.primary.disk)
	l.run(openapi.JobRequest{Kind: openapi.JobDemote, Volume: l.primary.id, Target: l.main.name})
	l.run(openapi.JobRequest{Kind: openapi.JobPromote, Volume: l.standby.id, Target: l.main.name})
	l.noteMoments()
	l.primary, l.standby = l.standby, l.primary
	l.tick()
	l.wantAlarm(openapi.AlarmVolumeSplit, l.primary, false)
}

func TestForgottenOwnerKeepsBackupsFromTheFormerOne(t *testing.T) {
	l := alone(t)
	saved := l.Backup(t)
	l.setOwner(l.primary, l.users["bob"])
	l.write(l.primary)
	l.awaitDescribed("bob")
	l.Restore(t, saved)
	l.EndRestoreGrace(t)
	await.NoError(l, func() error {
		time.Sleep(pollPause)
		return errorOf(l.admin.Reconcile(l.Context(), l.primary.id))
	})
	l.awaitTargets()

	secret := l.backUp(l.primary, l.main)
	l.setOwner(l.primary, l.users["bob"])
	l.want(errorOf(l.try(l.users["ann"], l.restoring(secret))) != nil, "a former owner has restored new data")
	l.wantRestored(secret)
}

// awaitDescribed waits until all descriptions on the agents' disks have a text.
func (l *life) awaitDescribed(text string) {
	await.Until(l, "descriptions with "+text, func() bool {
		all := true
		for _, daemonID := range []string{"d1", "d2", "d3"} {
			_ = filepath.WalkDir(l.Disk(daemonID), func(path string, _ fs.DirEntry, _ error) error {
				if filepath.Base(path) == "graven-volume" {
					stored, _ := os.ReadFile(path)
					all = all && strings.Contains(string(stored), text)
				}
				return nil
			})
		}
		return all
	})
}

package life

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// These actions change volumes. The backups that follow them must be true.

func (l *life) rollBack() {
	v := l.primary
	name := l.snapshot(l.newName(), v)
	l.write(v)
	l.run(openapi.JobRequest{Kind: openapi.JobRollback, Volume: v.id, Snapshot: name})
	l.becomes(v, v.snapshots[name])
}

func (l *life) resize() {
	l.run(openapi.JobRequest{Kind: openapi.JobGrow, Volume: l.primary.id, SizeBytes: diskSize + regionSize})
	l.intact(l.main)
	l.run(openapi.JobRequest{Kind: openapi.JobShrink, Volume: l.primary.id, SizeBytes: diskSize})
}

// rename gives the primary's name to a new volume, whose deletion of backups must not hit the primary's.
func (l *life) rename() {
	l.newest(l.primary, l.main)
	former, other := l.primary.name, l.create()
	l.primary.name = l.newName()
	l.ok(nil, l.unhindered(func() error { return errorOf(l.owner.Rename(l.Context(), former, l.primary.name)) }))
	l.ok(l.owner.Rename(l.Context(), other.id, former))
	r := openapi.JobRequest{Kind: openapi.JobDeleteBackup, Volume: former, All: true, Target: l.main.name}
	l.want(errorOf(l.try(l.owner, r)) != nil, "a volume without backups has deleted some")
	l.delete(other)
}

func (l *life) cloneOf(origin *volume, masterKey string) *volume {
	from := &openapi.SnapshotOf{Volume: origin.id, Snapshot: l.snapshot(l.newName(), origin)}
	r := openapi.JobRequest{
		Kind: openapi.JobClone, Volume: l.newName(), From: from, LogCapacityBytes: logSize, MasterKey: masterKey,
	}
	l.run(r)
	return l.known(r.Volume, origin.disk)
}

func (l *life) clone() {
	v := l.cloneOf(l.primary, "first")
	l.run(openapi.JobRequest{Kind: openapi.JobFlatten, Volume: v.id})
	l.ok(l.try(l.admin, openapi.JobRequest{Kind: openapi.JobRewrap, Volume: v.id, MasterKey: "second"}))
	l.backUp(v, l.main)
	l.delete(v)
}

// deleteVolume deletes an origin. Its backups stay, and those of its clone are whole.
func (l *life) deleteVolume() {
	origin := l.create()
	l.write(origin)
	l.backUp(origin, l.main)
	v := l.cloneOf(origin, "")
	l.check()
	l.delete(origin)
	l.backUp(v, l.main)
	l.delete(v)
}

func (l *life) move() {
	folder := filepath.Join(l.Folder, l.newName())
	l.ok(nil, os.Mkdir(folder, 0o700))
	l.run(openapi.JobRequest{Kind: openapi.JobMove, Volume: l.primary.id, Store: folder})
	l.intact(l.main)
	l.run(openapi.JobRequest{Kind: openapi.JobMove, Volume: l.primary.id, Store: apicall.ClusterStore})
}

// upload replaces the disk.
func (l *life) upload() {
	l.serial++
	number := binary.LittleEndian
	export := append(number.AppendUint64([]byte("rbd diff v1\ns"), diskSize), 'w')
	for _, n := range []uint64{0, blockSize, l.serial} {
		export = number.AppendUint64(export, n)
	}
	export = slices.Concat(export, make([]byte, blockSize-8), []byte("e"))

	l.becomes(l.primary, disk{l.serial})
	l.used.Store(string(openapi.JobImport), true)
	l.ok(nil, l.unhindered(func() error {
		o := apiclient.UploadOptions{Replace: true}
		return errorOf(l.owner.volumes.Upload(l.Context(), l.primary.id, bytes.NewReader(export), o))
	}))
}

func (l *life) maintain() {
	for _, kind := range []openapi.JobKind{openapi.JobCheck, openapi.JobUpgrade, openapi.JobRecover} {
		l.ok(l.try(l.admin, openapi.JobRequest{Kind: kind, Volume: l.primary.id}))
	}
}

// compact converts the primary in both directions. An encrypted volume refuses compression.
func (l *life) compact() {
	for _, on := range []bool{false, true} {
		l.write(l.primary)
		change := manage.SetOptions{Update: &openapi.UpdateVolumeRequest{Compress: &on}}
		_, err := l.owner.Set(l.Context(), l.primary.id, change)
		isRefused := on && l.record(l.primary).Encryption != nil
		l.want((err != nil) == isRefused, "the option compress=%v: %v", on, err)

		left := l.run(openapi.JobRequest{Kind: openapi.JobCompact, Volume: l.primary.id}).Result.Compression
		l.want(left.Enabled == (on && !isRefused) && left.WaitingBytes == 0, "after compress=%v: %+v", on, left)
		l.intact(l.main)
	}
}

func (l *life) configure() {
	iops := int64(5000)
	for _, o := range []manage.SetOptions{{Locality: new(false)}, {Limits: manage.LimitsChange{IOPS: &iops}}} {
		l.ok(l.owner.Set(l.Context(), l.primary.id, o))
	}
	change := openapi.UpdateVolumeRequest{Locality: new(true)}
	l.answered(l.owner.api.UpdateVolumeWithResponse(l.Context(), l.primary.id, nil, change))
}

func (l *life) pin() {
	l.ok(l.owner.AddHost(l.Context(), l.primary.id, "h1", openapi.HostEnter))
	l.intact(l.main)
	l.ok(l.owner.RemoveHost(l.Context(), l.primary.id, "h1", ""))
}

func (l *life) publish() {
	l.ok(l.owner.Publish(l.Context(), l.primary.id, manage.PublishOptions{}))
	l.intact(l.main)
	l.ok(l.owner.Unpublish(l.Context(), l.primary.id, manage.UnpublishOptions{}))
}

// serve uses the routes that a gateway answers.
func (l *life) serve() {
	v, ctx := l.primary, l.Context()
	served, name := l.open(v), l.newName()
	l.ok(l.owner.CreateSnapshot(ctx, manage.SnapshotName{Volume: v.id, Snapshot: name}))
	l.ok(l.owner.Resize(ctx, v.id, served.Size()+blockSize, manage.ResizeOptions{}))
	l.writeTo(served, v)
	l.intact(l.main)
	l.ok(l.owner.DeleteSnapshots(ctx, v.id, name))
	l.ok(nil, served.Close())
}

// deleteSnapshot deletes the base of the next backup.
func (l *life) deleteSnapshot() {
	base := l.intact(l.main).Snapshot
	l.run(openapi.JobRequest{Kind: openapi.JobDeleteSnapshot, Volume: l.primary.id, Snapshot: base})
}

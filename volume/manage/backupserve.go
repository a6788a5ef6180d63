package manage

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/gateway/socket"
	"github.com/gravenio/graven/volume/manage/internal/backup"
)

// serveOutageTime is how long a read of a served backup waits for its target. The kernel's client gives up after 30 s.
const serveOutageTime = 20 * time.Second

// ServedBackup describes a backup that is ready for clients.
type ServedBackup struct {
	Backup openapi.Backup
	Socket string
	URI    string // for NBD clients
}

// ServeBackup offers a backup as a read-only disk, over NBD on a unix socket, until ctx ends. Without a snapshot's
// name, it offers the volume's newest backup. If path is "", the socket is in the usual folder. ServeBackup calls ready
// when clients can connect; an error of ready ends it. A read fails if it needs damaged data, and ServeBackup then
// returns that damage in the end.
func (m *Manager) ServeBackup(
	ctx context.Context, target string, of SnapshotName, path string, ready func(ServedBackup) error,
) error {
	quiet := *m
	quiet.progress = nil // it has no end
	_, err := quiet.inTarget(ctx, target, func(t *openTarget) ([]*backup.Backup, error) {
		if err := wantVolume(of.query(nil)); err != nil {
			return nil, err
		}
		found, err := t.FindExactly(ctx, of.query(nil))
		if err != nil {
			return nil, err
		}
		b, err := t.newest(ctx, found, of, of.Volume)
		if err != nil {
			return nil, err
		}
		// A cluster that does not answer must not delay the first read.
		defer wait.Background(ctx, func(ctx context.Context) {
			if b.Volume.Name == of.Volume {
				t.warnOfNamesake(ctx, of.Volume, b.Public().VolumeID)
			}
		})()
		t.Outlast = serveOutageTime
		return nil, t.Browse(ctx, b, func(v *backup.View) error { return t.serveView(ctx, b, v, path, ready) })
	})
	return err
}

func (t *openTarget) serveView(
	ctx context.Context, b *backup.Backup, v *backup.View, path string, ready func(ServedBackup) error,
) (err error) {
	name := b.Volume.Name + "@" + b.Snapshot
	lock, err := lockBackupSocket(path, b.Volume.Name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Leave(name, true)) }()
	ln, err := lock.Listen(ctx)
	if err != nil {
		return err
	}
	defer ln.Close()
	if b.Volume.BlockSize == BlockSize {
		t.notes.Notef("volume %s has blocks of %d bytes: if Linux finds no partitions on /dev/nbd0, run `losetup "+
			"--read-only --sector-size %[2]d --partscan --find --show /dev/nbd0`", b.Volume.Name, BlockSize)
	}
	uri := socket.Export{Volume: name, Socket: lock.Path()}.URI()
	if err := ready(ServedBackup{Backup: b.Public(), Socket: lock.Path(), URI: uri}); err != nil {
		return err
	}

	var damage atomic.Pointer[error]
	code := func(err error) (nbd.Code, bool) {
		if errors.Is(err, backup.ErrDamaged) {
			damage.CompareAndSwap(nil, &err)
		}
		return nbd.ErrIO, errors.Is(err, context.Canceled)
	}
	err = nbd.Serve(ctx, ln, v, nbd.Options{
		Name: name, ReadOnly: true, Code: code, Logger: t.m.cluster.Logger, Memory: 32 << 20,
	})
	if first := damage.Load(); first != nil {
		t.tellOfDamage(context.WithoutCancel(ctx), b, *first)
		return fmt.Errorf("clients got errors: %w", *first)
	}
	return err
}

// lockBackupSocket takes a socket that is no volume's: a guest that waits there for its gateway must not get a backup.
func lockBackupSocket(named, volume string) (*socket.Lock, error) {
	path, err := socket.Path(named, volume+"@backup") // no volume has such a name
	if err != nil {
		return nil, err
	}
	const remedy = "choose another socket with --socket"
	if r, _ := socket.ReadRecord(path); r.VolumeID != "" {
		return nil, fault.WithHint(fault.Invalidf("%s is the socket of a volume", path), remedy)
	}
	lock, err := socket.Acquire(path, named == "")
	if errors.Is(err, socket.ErrInUse) {
		return nil, fault.WithHint(fmt.Errorf("another process serves a disk at %s", path), remedy)
	}
	return lock, err
}

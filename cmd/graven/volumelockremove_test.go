package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/gravenio/graven/replog"
)

func TestNoLockFileIsLeft(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	name := "lock-" + filepath.Base(filepath.Dir(c.data))[len(t.Name()):] // the usual folder is the whole machine's
	socket := defaultSocket(name)
	t.Cleanup(func() { _ = os.Remove(socket + ".lock"); _ = os.Remove(socket) })
	leaves := func(what string, want bool) {
		t.Helper()
		if _, err := os.Stat(socket + ".lock"); (err == nil) != want {
			t.Errorf("the lock file after %s: %v", what, err)
		}
	}
	volume := func(args ...string) {
		t.Helper()
		must(t, append(append([]string{"volume"}, args...), "--api", c.api)...)
	}
	volume("create", name, "--size", "8MiB", "--capacity", "64MiB")
	volume("snapshot", "create", name+"@a")
	leaves("a snapshot", false)
	volume("snapshot", "rollback", name+"@a", "--yes")
	leaves("a rollback", false)

	s := c.serveVolumeAt(t, name, socket)
	s.must("write 0 4k")
	s.stop()
	leaves("a gateway without clients", false)

	s = c.serveVolumeAt(t, name, socket)
	guest := startProgram(t, nil, "qemu-io", "-f", "raw", "-c", "sleep 600000", s.uri)
	eventually(t, guest.stderr, func() bool { r, _ := readLockFile(socket); return r.HasClients() })
	s.stop()
	volume("snapshot", "create", name+"@b")
	leaves("a gateway and a command under a guest", true)
	if _, said, status := graven(t, nil, "volume", "snapshot", "rollback", name+"@a", "--yes", "--api", c.api); status == 0 {
		t.Errorf("a rollback under the guest: %s", said)
	}
	guest.signal(t, syscall.SIGKILL)
	guest.exit(t)
	volume("rm", name, "--snapshots", "--yes")
	leaves("the deletion", false)
}

// The lock file of a crashed gateway says that it has left no guest. A volume that is renamed can still be deleted, and the file goes then.
func TestRenameKeepsTheLockFileOfACrash(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	name := "lock-" + filepath.Base(filepath.Dir(c.data))[len(t.Name()):] // the usual folder is the whole machine's
	socket := defaultSocket(name)
	t.Cleanup(func() { _ = os.Remove(socket + ".lock"); _ = os.Remove(socket) })
	must(t, "volume", "create", name, "--size", "8MiB", "--capacity", "64MiB", "--api", c.api)
	gateway := start(t, nil, "volume", "serve", name, "--hostname", "container", "--api", c.api)
	gateway.await(t, "is ready at")
	gateway.signal(t, syscall.SIGKILL)
	gateway.exit(t)
	eventually(t, gateway.stderr, func() bool { return c.volume(name).Log.Writer == nil })
	must(t, "volume", "rename", name, "renamed", "--api", c.api)
	must(t, "volume", "rm", "renamed", "--yes", "--api", c.api)
	if _, err := os.Stat(socket + ".lock"); err == nil {
		t.Error("the lock file has outlasted the volume")
	}
}

// lockAsBefore takes a socket as the previous release does, which does not look whether the file still has its name.
func lockAsBefore(socket string) (release func() error, err error) {
	file, err := os.OpenFile(socket+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file.Close, nil
}

func TestLockFileStaysWhileItIsOpened(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "s")
	l, err := lockSocket(socket, false)
	if err != nil {
		t.Fatal(err)
	}
	older, err := os.OpenFile(socket+".lock", os.O_RDWR, 0) // and is about to lock it
	if err != nil {
		t.Fatal(err)
	}
	defer older.Close()
	if err := errors.Join(l.remove(), syscall.Flock(int(older.Fd()), syscall.LOCK_EX)); err != nil {
		t.Fatal(err)
	}
	if release, err := lockAsBefore(socket); err == nil {
		t.Error("two have the socket", release())
	}
}

func TestOneHasTheSocketWhileLockFilesAreRemoved(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "s")
	var holders atomic.Int32
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for range 300 {
				l, err := lockSocket(socket, false)
				if errors.Is(err, errSocketInUse) {
					continue
				}
				if err != nil {
					t.Error(err)
					return
				}
				alone := holders.Add(1) == 1
				err = l.record("v", func(*gatewayRecord) {})
				holders.Add(-1)
				if err := errors.Join(err, l.remove()); err != nil || !alone {
					t.Errorf("alone: %v, %v", alone, err)
				}
			}
		})
	}
	all.Wait()
}

// slowOpen grants the log, and answers when it is told to.
type slowOpen struct {
	replog.Control
	granted func()
}

func (c slowOpen) Open(ctx context.Context, _ replog.OpenRequest) (replog.Grant, error) {
	c.granted()
	return replog.Grant{Writer: "w"}, ctx.Err()
}

// The next gateway on the socket must not wait for a lease that the last one got while it was being stopped.
func TestOpenIsRecordedAfterASignal(t *testing.T) {
	t.Parallel()
	l, err := lockSocket(filepath.Join(t.TempDir(), "s"), false)
	if err != nil {
		t.Fatal(err)
	}
	ctx, signal := context.WithCancel(t.Context())
	_, _ = recordedOpen{slowOpen{granted: signal}, &gateway{lock: l}}.Open(ctx, replog.OpenRequest{})
	if err := l.release(); err != nil || l.left("").WriterID != "w" {
		t.Errorf("the lock file has %+v, %v", l.left(""), err)
	}
}

package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/copies"
)

func TestSameFolderTwice(t *testing.T) {
	t.Parallel()
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	for _, again := range []string{dir, dir + "/.", link} {
		o := Options{StoreDir: dir, MoreStoreDirs: []string{t.TempDir(), again}, StoreListen: "127.0.0.1:0"}
		if err := o.validateStore(); err == nil || !strings.Contains(err.Error(), again+" are the same folder") {
			t.Errorf("%s: %v", again, err)
		}
	}
}

// bay is an agent with three folders for disks.
type bay struct {
	t     *testing.T
	desk  *desk
	o     Options
	agent *running
	dirs  []string
	disks []string // the IDs that the folders have at first
}

func newBay(t *testing.T) *bay {
	t.Helper()
	c := newCluster(t)
	b := &bay{t: t, desk: newDesk(c), o: c.options("d1")}
	for range 3 {
		b.dirs = append(b.dirs, withDisk(t, &b.o))
		b.disks = append(b.disks, b.format(b.o.StoreDir))
	}
	b.o.StoreDir, b.o.MoreStoreDirs = b.dirs[0], b.dirs[1:]
	b.agent = start(t, b.o)
	b.await(b.disks...)
	return b
}

func (b *bay) format(dir string) string {
	b.t.Helper()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		b.t.Fatal(err)
	}
	id, err := copies.Format(dir)
	if err != nil {
		b.t.Fatal(err)
	}
	return id
}

// move takes pairs of folders, and moves the first of each to the second.
func (b *bay) move(dirs ...string) {
	b.t.Helper()
	for i := 0; i < len(dirs); i += 2 {
		if err := os.Rename(dirs[i], dirs[i+1]); err != nil {
			b.t.Fatal(err)
		}
	}
}

// await waits until the running agent reports these disks in the folders. "failed " precedes a disk with an error.
func (b *bay) await(disks ...string) {
	b.t.Helper()
	var got, errs []string
	await.Until(b.t, func() string { return fmt.Sprintf("the reports have %q, not %q: %q", got, disks, errs) }, func() bool {
		b.desk.mu.Lock()
		defer b.desk.mu.Unlock()
		got, errs = nil, nil
		for _, dir := range b.dirs {
			r := b.desk.inDir[dir]
			if r.Error != "" {
				r.DiskID, errs = "failed "+r.DiskID, append(errs, r.Error)
			}
			if r.Incarnation > 0 && r.Incarnation == int64(b.agent.Incarnation()) {
				got = append(got, r.DiskID)
			}
		}
		return slices.Equal(got, disks)
	})
}

func TestDisksChangeFolders(t *testing.T) {
	t.Parallel()
	b := newBay(t)
	dirs, disks, aside := b.dirs, b.disks, filepath.Join(t.TempDir(), "aside")
	b.agent.end()
	b.move(dirs[0], aside, dirs[1], dirs[0], aside, dirs[1])
	b.agent = start(t, b.o)
	b.await(disks[1], disks[0], disks[2])

	b.move(dirs[0], aside, dirs[1], dirs[0], dirs[2], dirs[1], aside, dirs[2]) // under the running agent
	b.await(disks[0], disks[2], disks[1])

	b.move(dirs[1], aside, dirs[0], dirs[1]) // the disk that has lost its folder is still reported
	b.await("failed "+disks[2], disks[0], disks[1])
	b.agent.end()
	b.agent = start(t, b.o)
	b.await("failed "+disks[2], disks[0], disks[1])
}

// A disk that was replaced is refused only in its old folder, where it may lie below the new disk's mount point.
func TestReplacedDiskInAnotherFolder(t *testing.T) {
	t.Parallel()
	b := newBay(t)
	dirs, disks, aside := b.dirs, b.disks, t.TempDir()
	b.move(dirs[0], aside+"/old")
	fresh := b.format(dirs[0])
	b.await(fresh, disks[1], disks[2])

	b.agent.end()
	b.move(dirs[0], aside+"/fresh", aside+"/old", dirs[0])
	b.agent = start(t, b.o)
	b.await("failed "+fresh, disks[1], disks[2])

	b.move(dirs[1], aside+"/second", dirs[0], dirs[1], aside+"/fresh", dirs[0])
	b.await(fresh, disks[0], disks[2])
}

func TestOlderImageInAnotherFolder(t *testing.T) {
	t.Parallel()
	b := newBay(t)
	image := filepath.Join(t.TempDir(), "image")
	b.agent.end()
	if err := os.CopyFS(image, os.DirFS(b.dirs[0])); err != nil {
		t.Fatal(err)
	}
	b.agent = start(t, b.o)
	b.await(b.disks...)
	b.agent.end()

	b.o.StoreDir, b.dirs[0] = image, image
	b.agent = start(t, b.o)
	b.desk.until(t, "an older image", func(*openapi.ReportStoreRequest) bool {
		return strings.Contains(b.desk.inDir[image].Error, copies.ErrOldImage.Error())
	})
}

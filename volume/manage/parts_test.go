package manage_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/testcluster"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/manage"
)

const partBytes, maxParts = 1 << 20, 256

func newSpreading(t *testing.T) *restorable {
	t.Helper()
	t.Parallel()
	skipRestoreIfShort(t)
	return restorableOn(t, testcluster.RestorableWithParts(t, partBytes), apicall.ClusterStore)
}

// spreadOut writes a MiB at a time, each with its own byte, so that the volume gets several parts. It returns the count.
func (c *restorable) spreadOut(d *disk) (mib int) {
	c.t.Helper()
	v := d.open(manage.GatewayOptions{})
	for ; mib < 8; mib++ {
		get(v.WriteAt(filled(byte(mib+1), partBytes), int64(mib)*partBytes))(c.t)
		d.snapshot(fmt.Sprint("s", mib)) // it ends a segment
	}
	must(c.t, v.Close())
	c.awaitParts(d.name)
	return mib
}

func (d *disk) wantSpread(mib int) {
	d.t.Helper()
	v := d.open(manage.GatewayOptions{})
	for i := range mib {
		wantFilled(d.t, v, byte(i+1), int64(i)*partBytes, partBytes)
	}
	must(d.t, v.Close())
}

func (c *restorable) largeDisk() *disk {
	d, o := c.emptyDisk(), manage.ResizeOptions{}
	get(d.Resize(c.t.Context(), d.name, 64<<20, o))(c.t)
	return d
}

// awaitParts returns a volume's parts when each has two complete copies, which their agents have reported.
func (c *restorable) awaitParts(name string) (parts []openapi.VolumePart) {
	c.t.Helper()
	await.NoError(c.t, func() error {
		parts = get(apicall.Checked(c.api.GetVolumeWithResponse(c.t.Context(), name)))(c.t).JSON200.Parts
		if len(parts) < 3 || slices.ContainsFunc(parts, func(p openapi.VolumePart) bool {
			return len(p.Copies) != 2 || slices.ContainsFunc(p.Copies, func(c openapi.VolumeCopy) bool { return !c.Complete || c.Damaged > 0 })
		}) {
			return fmt.Errorf("parts: %+v", parts)
		}
		return nil
	})
	return parts
}

func TestAgentsFindThePartsOfAnIdleVolumeAfterARestore(t *testing.T) {
	c := newSpreading(t)
	d := c.largeDisk()
	d.fill(1, 0, 4096)
	backup := c.Backup(t)
	mib := c.spreadOut(d)
	unknown := c.largeDisk()
	c.spreadOut(unknown)
	id := unknown.volumeID()

	c.Restore(t, backup)
	c.awaitParts(d.name)
	d.wantSpread(mib)
	c.awaitUnknown(id)
	must(t, c.adopt(id, unknown.name))
	unknown.wantSpread(mib)
}

func TestAgentsRepairAPartOfAnIdleVolume(t *testing.T) {
	c := newSpreading(t)
	d := c.largeDisk()
	c.spreadOut(d)
	at := c.awaitParts(d.name)[1].Copies[0]
	file := get(filepath.Glob(filepath.Join(copies.Folder(at.Dir, at.CopyID), at.VolumeID, "s", "*")))(t)[0]
	must(t, os.Remove(file))
	found := get(d.Check(t.Context(), d.name))(t)
	repaired := errorOf(os.Stat(file)) == nil // the check starts the repair, and lists no repaired object
	if n := len(found.DamagedCopies); n > 1 || n == 0 && !repaired {
		t.Errorf("the check finds %+v", found)
	}
	await.NoError(c.t, func() error { return errorOf(os.Stat(file)) })
	c.awaitParts(d.name)
}

func TestPartsMoveBetweenStores(t *testing.T) {
	c := newSpreading(t)
	d := c.largeDisk()
	mib := c.spreadOut(d)
	for _, to := range []string{t.TempDir(), apicall.ClusterStore} {
		get(d.Move(t.Context(), d.name, to))(t)
		d.wantSpread(mib)
	}
}

// The origin's log is gone, so only the agents' reports tell its parts.
func TestCloneFindsThePartsOfADeletedOriginAfterARestore(t *testing.T) {
	c := newSpreading(t)
	d := c.largeDisk()
	d.fill(1, 0, 4096)
	backup := c.Backup(t)
	mib := c.spreadOut(d)
	clone := c.clone(d.at(fmt.Sprint("s", mib-1)))
	clone.fill(9, 32<<20, 4096)
	id := clone.volumeID()
	remove := func() error { return errorOf(d.Delete(t.Context(), d.name, manage.DeleteOptions{Snapshots: true})) }
	must(t, remove())

	c.Restore(t, backup)
	c.awaitUnknown(id)
	await.NoError(c.t, func() error {
		removal := remove()
		if err := c.adopt(id, clone.name); err != nil {
			return errors.Join(removal, err)
		}
		return nil
	})
	clone.wantSpread(mib)
}

func TestVolumeGrowsBeyondItsLastPart(t *testing.T) {
	c := newSpreading(t)
	d := c.emptyDisk()
	get(d.Resize(t.Context(), d.name, 1<<30, manage.ResizeOptions{}))(t)
	v, mib := d.open(manage.GatewayOptions{}), 0
	for beyond := 0; beyond < 8; mib++ {
		get(v.WriteAt(filled(byte(mib+1), partBytes), int64(mib)*partBytes))(t)
		d.snapshot("s")
		get(d.DeleteSnapshots(t.Context(), d.name, "s"))(t)
		if len(get(apicall.FindVolume(t.Context(), c.api, d.name))(t).Parts) >= maxParts {
			beyond++
		}
	}
	must(t, v.Close())
	if got := len(c.awaitParts(d.name)); got != maxParts {
		t.Errorf("%d parts", got)
	}
	d.wantSpread(mib)
	get(d.Delete(t.Context(), d.name, manage.DeleteOptions{}))(t)
}

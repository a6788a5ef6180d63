package manage_test

import (
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/manage"
)

// A volume that only receives backups, and never has a gateway, stores its snapshots and collects
// its garbage.
func TestIdleVolumeFreesSpace(t *testing.T) {
	t.Parallel()
	o, image := inFolder(t, 0), file(t, filled(1, 16<<20))
	o.Image = &image
	d := newDisk(t, o)
	for _, name := range []string{"a", "b"} {
		before := d.record().Report.Checkpoint
		d.snapshot(name)
		if d.record().Report.Checkpoint == before {
			t.Errorf("only the log has snapshot %s", name)
		}
		d.deleteSnapshots(name)
		get(d.load(image, manage.ImportOptions{Replace: true}))(t)
	}
	if _, size := stored(t, o.Store); size > 20<<20 {
		t.Errorf("the store has %d bytes for 16 MiB", size)
	}
}

// Overwritten data is deleted from the store while the volume is open, once the control plane has
// recorded a checkpoint that does not need the data.
func TestOpenVolumeFreesSpace(t *testing.T) {
	long(t)
	o := inFolder(t, 1<<30)
	d := newDisk(t, o)
	v := d.open(manage.GatewayOptions{})
	for i := range 20 {
		write(t, v, span{byte(i + 1), 0, 16})
	}
	await.Until(t, "a checkpoint is recorded, and the store has less than 200 MiB", func() bool {
		_, size := stored(t, o.Store)
		r := d.record().Report
		return size < 200<<20 && r != nil && r.Checkpoint != ""
	})
	wantSpans(t, v, span{20, 0, 16})
	must(t, v.Close())
	d.want(20, 0, 16<<20)
	if r := d.record().Report; r.FormatVersion != format.Version3 {
		t.Errorf("the report is %+v", r)
	}
}

package copies

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/volume/format"
)

// After a power cut, a disk has each object whose PUT has succeeded, although the medium has lost all that was not synced. Nothing counts of a PUT
// that was cut off.
func TestPowerCut(t *testing.T) {
	t.Parallel()
	d := onBadMedium(t)
	c := serve(t, d.Disk, Handler(d.Disk))
	stored := map[string][]byte{}
	for i, kind := range []format.Kind{format.KindSegment, format.KindSegment, format.KindPages, format.KindCheckpoint} {
		name, b := put(t, c, kind, uint64(i+1), 512)
		stored[name] = b
	}
	half, b := object(t, format.KindSegment, 9, 512)
	raw(t, c, "PUT", half, fmt.Sprintf("Content-Length: %d", len(b)), b[:len(b)/2])
	await.Until(t, "the object is being stored", func() bool { return underWay(d.Disk) > 0 })
	disk.ShutDown(t, d.dir)

	after := opened(t, disk.Ext4AfterPowerCut(t, d.medium), Options{})
	if all := after.Copies(); len(all) != 1 || all[0].Objects != uint64(len(stored)) || all[0].Err != nil {
		t.Fatalf("the disk has the copies %+v, want one with %d objects", all, len(stored))
	}
	c = serve(t, after, Handler(after))
	for name, b := range stored {
		p := make([]byte, len(b))
		if err := c.Get(t.Context(), name, 0, p); err != nil || !bytes.Equal(p, b) {
			t.Errorf("%s has changed (%v)", name, err)
		}
	}
	if err := c.Put(t.Context(), half, b); err != nil {
		t.Errorf("the one that was cut off, again: %v", err)
	}
}

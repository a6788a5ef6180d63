package manage_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// awaitCopies returns when a volume wants n copies, and has n complete copies.
func (c *restorable) awaitCopies(name string, n int) (v *openapi.Volume) {
	c.t.Helper()
	c.until(func() error {
		v = get(apicall.Checked(c.api.GetVolumeWithResponse(c.t.Context(), name)))(c.t).JSON200
		if int(v.WantedCopies) != n || len(v.Copies) != n || slices.ContainsFunc(v.Copies, func(c openapi.VolumeCopy) bool { return !c.Complete || c.Bytes == 0 }) {
			return fmt.Errorf("%d copies are wanted: %+v", v.WantedCopies, v.Copies)
		}
		return nil
	})
	return v
}

func TestThreeCopiesOutlastRestores(t *testing.T) {
	t.Parallel()
	skipRestoreIfShort(t)
	c := newRestorable(t, apicall.ClusterStore)
	d := c.disk(1)
	backup := c.Backup(t)
	get(d.Set(t.Context(), d.name, manage.SetOptions{Copies: 3}))(t)
	before := c.awaitCopies(d.name, 3).Copies
	d.snapshot("s")
	clone := c.clone(d.at("s"))
	clone.fill(2, 0, 4096)
	id := c.awaitCopies(clone.name, 3).VolumeID

	c.Restore(t, backup)
	if after := c.awaitCopies(d.name, 3).Copies; !slices.EqualFunc(before, after, func(a, b openapi.VolumeCopy) bool { return a.CopyID == b.CopyID }) {
		t.Errorf("a copy was removed and rebuilt: %+v, then %+v", before, after)
	}
	c.awaitUnknown(id)
	must(t, c.adopt(id, clone.name))
	c.awaitCopies(clone.name, 3)
}

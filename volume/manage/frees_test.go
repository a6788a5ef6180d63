package manage_test

import (
	"strconv"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/volume/manage"
)

// Each snapshot has one object, of which the clone needs an eighth.
func TestFreesFollowsAClone(t *testing.T) {
	t.Parallel()
	d := newDisk(t, inFolder(t, 16<<20))
	v := d.open(manage.GatewayOptions{})
	for i := range 6 {
		get(v.WriteAt(filled(byte(i+1), 7<<18), 0))(t)
		get(v.WriteAt(filled(byte(i+1), 1<<18), int64(7+i)<<18))(t)
		d.snapshot("s" + strconv.Itoa(i))
		must(t, get(d.OpenSnapshot(t.Context(), d.at("s"+strconv.Itoa(i))))(t).Close())
	}
	o := small(0)
	o.From = d.at("s5")
	newDisk(t, o)
	for _, s := range get(apicall.Checked(client(t).ListSnapshotsWithResponse(t.Context(), d.name)))(t).JSON200.Items {
		if s.AloneBytes > 0 {
			t.Errorf("the deletion of %s is said to free %d bytes", s.Name, s.AloneBytes)
		}
	}
}

package manage_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// A volume that can't be opened because of its last segment is recovered without that segment.
func TestRecover(t *testing.T) {
	t.Parallel()
	o, confirmed := inFolder(t, 64<<20), manage.RecoverOptions{Confirm: acceptLoss}
	d := newDisk(t, o)
	d.fill(1, 0, 1<<20)
	if r := get(d.Recover(t.Context(), d.name, confirmed))(t); r.Changed {
		t.Errorf("an intact volume: %+v", r)
	}
	d.fill(2, 0, 1<<20)
	segments := get(filepath.Glob(filepath.Join(o.Store, "*", "s", "*")))(t)
	if len(segments) != 2 {
		t.Fatalf("the segments are %q, want 2", segments)
	}
	must(t, os.Truncate(segments[1], 5000))
	wantRefusal(t, d.serveError(), manage.ErrDamaged, segments[1])
	wantRefusal(t, errorOf(d.Recover(t.Context(), d.name, manage.RecoverOptions{})), manage.ErrLosesData, "not confirmed")
	if r := get(d.Recover(t.Context(), d.name, confirmed))(t); !r.Changed || r.FromStore == nil {
		t.Errorf("a damaged volume: %+v", r)
	}
	d.wantJournal(openapi.JournalDataLossAccepted, "recovered from its store")
	v := d.open(manage.GatewayOptions{})
	wantSpans(t, v, span{1, 0, 1})
	write(t, v, span{3, 0, 1})
	wantSpans(t, v, span{3, 0, 1})
}

// A volume is not recovered from a checkpoint that is older than its clone: the next gateway could
// delete objects that the clone needs.
func TestRecoverSparesClones(t *testing.T) {
	t.Parallel()
	o, confirmed := inFolder(t, 0), manage.RecoverOptions{Confirm: acceptLoss}
	o.Image = new(file(t, filled(1, 16<<20)))
	d := newDisk(t, o)
	d.snapshot("a")
	clone := d.clone("a", 0)
	v := d.record()
	for _, kind := range []string{"c", "d"} {
		must(t, os.RemoveAll(filepath.Join(o.Store, v.VolumeID, kind, v.Report.Checkpoint)))
	}
	wantRefusal(t, errorOf(d.Recover(t.Context(), d.name, confirmed)), nil, "its clones need: "+clone.name)
	clone.wantIntact()
	clone.delete(manage.DeleteOptions{})
	get(d.Recover(t.Context(), d.name, confirmed))(t)
}

package manage_test

import (
	"testing"

	"github.com/gravenio/graven/volume/manage"
)

// A disk grows with and without a gateway, and shrinks without a gateway.
func TestResize(t *testing.T) {
	t.Parallel()
	d := newDisk(t, small(16<<20))
	wantSize := func(v *manage.Volume, want int64) {
		t.Helper()
		if got, recorded := v.Size(), d.record().SizeBytes; got != want || recorded != want {
			t.Errorf("the disk has %d bytes, and its record %d; want %d", got, recorded, want)
		}
	}
	v := d.open(manage.GatewayOptions{})
	write(t, v, span{1, 0, 16})
	d.resize(32<<20, manage.ResizeOptions{})
	wantSize(v, 32<<20)
	wantSpans(t, v, span{1, 0, 16}, span{0, 16, 16})
	write(t, v, span{2, 16, 16})
	must(t, v.Close())
	d.resize(48<<20, manage.ResizeOptions{})
	d.resize(24<<20, manage.ResizeOptions{Shrink: true})
	d.resize(40<<20, manage.ResizeOptions{})
	v = d.open(manage.GatewayOptions{})
	wantSize(v, 40<<20)
	wantSpans(t, v, span{1, 0, 16}, span{2, 16, 8}, span{0, 24, 16})
}

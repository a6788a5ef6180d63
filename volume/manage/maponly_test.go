package manage_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/manage"
)

// A gateway takes the first map-only snapshot. A job takes the second, and a clone reads the first.
func TestMapOnlySnapshots(t *testing.T) {
	t.Parallel()
	o := small(8 << 20)
	o.Store = t.TempDir()
	d := newDisk(t, o)
	v := d.open(manage.GatewayOptions{})
	get(v.WriteAt(filled(7, 1<<20), 0))(t)
	get(d.CreateSnapshot(t.Context(), d.at("a")))(t)
	must(t, v.Close())
	d.fill(8, 0, 1<<20)
	get(d.CreateSnapshot(t.Context(), d.at("b")))(t)
	d.clone("a", 8<<20).want(7, 0, 1<<20)

	maps := 0
	for _, path := range get(filepath.Glob(o.Store + "/*/c/*"))(t) {
		name, _ := format.ParseName(strings.TrimPrefix(path, o.Store+"/"))
		b, _ := os.ReadFile(path) // a checkpoint that no snapshot keeps may go
		if _, err := format.DecodeCheckpoint(b, name); errors.Is(err, format.ErrMapOnly) {
			maps++
		}
	}
	if maps != 2 {
		t.Errorf("the store has %d maps", maps)
	}
}

package manage_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"testing"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/manage"
)

// changeAtRandom writes, discards and zeroes parts of a disk, and of the model of its contents.
func changeAtRandom(t *testing.T, v *manage.Volume, rng *rand.Rand, model []byte) {
	t.Helper()
	for range 40 {
		kind, unit := rng.IntN(4), manage.SectorSize
		if kind == 0 {
			unit = manage.BlockSize
		}
		off := rng.IntN(len(model)/unit) * unit
		n := min((1+rng.IntN(300<<10/unit))*unit, len(model)-off)
		part := model[off : off+n]
		clear(part)
		if kind == 0 {
			must(t, v.Discard(t.Context(), int64(off), int64(n)))
			continue
		}
		if kind > 1 {
			copy(part, filled(byte(1+rng.IntN(255)), n))
		}
		get(v.WriteAt(part, int64(off)))(t)
	}
}

// readServed reads a whole snapshot from a gateway's socket.
func readServed(t *testing.T, socket string, name manage.SnapshotName) []byte {
	t.Helper()
	conn := get((&net.Dialer{}).DialContext(t.Context(), "unix", socket))(t)
	c := get(nbd.Connect(t.Context(), conn, name.String(), ""))(t)
	defer c.Close()
	p := make([]byte, c.Size())
	for off := 0; off < len(p); off += 1 << 20 {
		must(t, c.Read(t.Context(), p[off:min(len(p), off+1<<20)], uint64(off)))
	}
	return p
}

// Three snapshots are exported in full and incrementally, with and without a gateway, and are
// imported into a smaller volume.
func TestExportAndImport(t *testing.T) {
	long(t)
	rng, days := rand.New(rand.NewPCG(testseed.New(t), 0)), []string{"monday", "tuesday", "wednesday"}
	source, target, plain := newDisk(t, small(8<<20)), newDisk(t, small(4<<20)), manage.ImportOptions{}
	diffs, images, model := map[string][]byte{}, map[string][]byte{}, make([]byte, 8<<20)
	gateway := socketIn(t)
	v, older := source.open(gateway), ""
	for _, day := range days {
		changeAtRandom(t, v, rng, model)
		source.snapshot(day)
		diffs[day] = source.export(day, manage.ExportOptions{From: older, Socket: gateway.Socket})
		images[day] = source.export(day, manage.ExportOptions{Raw: true, Socket: gateway.Socket})
		wantBytes(t, "the raw export of "+day, images[day], model)
		older = day
	}
	monday, tuesday, wednesday := file(t, diffs["monday"]), file(t, diffs["tuesday"]), file(t, diffs["wednesday"])
	_, err := source.Export(t.Context(), source.at("monday"), io.Discard, manage.ExportOptions{From: "tuesday", Socket: gateway.Socket})
	wantRefusal(t, err, nil, "not older than monday")
	wantRefusal(t, errorOf(source.load(monday, plain)), manage.ErrInUse, "stop that gateway")
	must(t, v.Close())
	older = ""
	for _, day := range days {
		wantBytes(t, "the export of "+day+" without a gateway", source.export(day, manage.ExportOptions{From: older}), diffs[day])
		older = day
	}

	wantRefusal(t, errorOf(target.load(tuesday, plain)), manage.ErrNotFound, "import the export of monday first")
	half := len(diffs["monday"]) / 2
	wantRefusal(t, errorOf(target.load(pipe(diffs["monday"][:half]), plain)), nil, fmt.Sprintf("damaged at byte %d", half))
	for i, from := range []manage.Image{monday, monday, tuesday, tuesday} {
		if r := get(target.load(from, plain))(t); r.Changed != (i%2 == 0) {
			t.Errorf("import %d, of snapshot %s: changed is %t", i, r.Snapshot, r.Changed)
		}
	}
	wantRefusal(t, errorOf(target.load(monday, plain)), manage.ErrLosesData, "nothing was imported")
	target.fill(9, 5<<20, 1<<20)
	wantRefusal(t, errorOf(target.load(wednesday, plain)), manage.ErrLosesData, "add --rollback")
	get(target.load(wednesday, manage.ImportOptions{Rollback: true}))(t)
	gateway = socketIn(t)
	v = target.open(gateway)
	for _, day := range days {
		wantBytes(t, "the imported snapshot "+day, readServed(t, gateway.Socket, target.at(day)), images[day])
	}
	must(t, v.Close())
	target.wantContents(images["wednesday"])
	target.deleteSnapshots("monday", "tuesday")
	target.snapshot("tuesday")
	wantRefusal(t, errorOf(target.load(tuesday, plain)), manage.ErrExists, "another snapshot tuesday already")

	source.rollBack("monday")
	source.deleteSnapshots("tuesday")
	wantRefusal(t, errorOf(source.load(pipe(diffs["tuesday"]), plain)), nil, "was not imported")
	get(source.load(tuesday, manage.ImportOptions{OwnBase: true}))(t)
	source.wantContents(images["tuesday"])
}

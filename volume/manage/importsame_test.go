package manage_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// A backup volume gets a full export whenever its source has deleted their last common snapshot.
func TestFullImportSharesWithSnapshots(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	const size = 16 << 20
	o, first := inFolder(t, size), randomBytes(1, size)
	backup := newDisk(t, o)
	get(backup.load(pipe(first), manage.ImportOptions{}))(t)
	backup.snapshot("monday")

	second := slices.Clone(first)
	copy(second[3<<20+100:], filled(7, 9000))
	clear(second[5<<20 : 7<<20+512])
	clear(second[size-1<<20:])
	image, from := pipe(second), small(0)
	from.Image = &image
	source := newDisk(t, from)
	source.snapshot("tuesday")
	var export bytes.Buffer
	get(source.Export(t.Context(), source.at("tuesday"), &export, manage.ExportOptions{}))(t)

	emptier := slices.Concat(second[:9<<20+512], make([]byte, size-9<<20-512))
	for _, c := range []struct{ file, disk []byte }{{export.Bytes(), second}, {emptier, emptier}} {
		get(backup.load(file(t, c.file), manage.ImportOptions{Replace: true}))(t)
		backup.wantContents(c.disk)
		if used := backup.record().Report.UsedBytes; used > size-3<<20 {
			t.Errorf("%d bytes are used, so zeroes were written", used)
		}
		if _, bytes := stored(t, o.Store); bytes > size+2<<20 {
			t.Errorf("the store has %d MiB for 16 MiB", bytes>>20)
		}
	}
	backup.rollBack("monday")
	backup.wantContents(first)
}

// The second of two increments from one base rolls the backup volume back. docs/volumes/space.md
// says what that costs, and when the space returns.
func TestSpaceOfTwoIncrementsFromOneBase(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	const size = 8 << 20
	o := inFolder(t, size)
	source, backup := newDisk(t, small(size)), newDisk(t, o)
	source.day("base", 1, size)
	disk := source.day("monday", 2, size)
	source.snapshot("tuesday")
	for _, s := range [][2]string{{"", "base"}, {"base", "monday"}, {"base", "tuesday"}} {
		get(backup.load(pipe(source.export(s[1], checked(s[0]))), manage.ImportOptions{Rollback: true}))(t)
	}
	backup.deleteSnapshots("base")
	if _, n := stored(t, o.Store); n/size != 3 {
		t.Errorf("the store has %d MiB, not the base and both increments of 8 MiB each", n>>20)
	}
	backup.deleteSnapshots("monday")
	stop := backup.startGateway(socketIn(t))
	await.Until(t, "only one disk is stored", func() bool { _, n := stored(t, o.Store); return n < size+1<<20 })
	stop()
	backup.wantContents(disk)
}

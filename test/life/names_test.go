package life

import (
	"io"
	"slices"
	"testing"

	"github.com/gravenio/graven/volume/manage"
)

// A backup keeps the name that its volume had. After two volumes have swapped names, a restore by name says so.
func TestRestoreWarnsOfSwappedNames(t *testing.T) {
	l := alone(t)
	b, other := l.backUp(l.primary, l.main), l.create()
	warns := func(name string) bool {
		var levels []manage.Level
		m := l.admin.WithFeedback(func(n manage.Notice) { levels = append(levels, n.Level) }, nil)
		got := get(m.ExportBackup(t.Context(), l.main.name, manage.SnapshotName{Volume: name}, io.Discard))(t)
		l.want(got.VolumeID == b.Volume.ID, "%s is a backup of volume %s", name, got.VolumeID)
		return slices.Contains(levels, manage.LevelWarning)
	}

	name := l.primary.name
	l.want(!warns(name), "a warning before any rename")
	l.ok(nil, l.unhindered(func() error { return errorOf(l.owner.Rename(t.Context(), name, l.newName())) }))
	l.want(!warns(name), "a warning for a name that no volume has")
	l.ok(l.owner.Rename(t.Context(), other.id, name))
	l.want(warns(name), "no warning for the name of another volume")
	l.want(!warns(l.primary.id), "a warning for the volume's ID")
}

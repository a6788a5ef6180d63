package manage

import (
	"strings"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/volume/format"
)

// SnapshotName names a snapshot of a volume. Snapshot may also be the ID of an existing snapshot.
type SnapshotName struct{ Volume, Snapshot string }

// String returns VOLUME@SNAPSHOT.
func (n SnapshotName) String() string { return n.Volume + "@" + n.Snapshot }

// ParseSnapshotName reads VOLUME@SNAPSHOT.
func ParseSnapshotName(text string) (SnapshotName, error) {
	volume, snapshot, ok := strings.Cut(text, "@")
	n := SnapshotName{volume, snapshot}
	switch {
	case !ok:
		return n, fault.Invalidf("%q names no snapshot: write VOLUME@SNAPSHOT, such as %s@monday", text, text)
	case volume == "":
		return n, fault.Invalidf("%q names no volume: write VOLUME@SNAPSHOT, such as v1@monday", text)
	case snapshot == "":
		return n, fault.Invalidf("%q has no name after the @: write VOLUME@SNAPSHOT, such as %s@monday", text, volume)
	case !format.IsSnapshotName(snapshot):
		return n, fault.Invalidf("%q can't be a snapshot's name: it has 1 to 63 of A-Z a-z 0-9 . _ : + - and begins with a letter or a digit", snapshot)
	}
	return n, nil
}

// checkNew returns an error if a new snapshot can't have the name.
func (n SnapshotName) checkNew() error {
	_, err := ParseSnapshotName(n.String())
	if _, isID := format.ParseID(n.Snapshot); err == nil && isID {
		err = fault.Invalidf("%q can't be a snapshot's name, because snapshots have IDs of this form", n.Snapshot)
	}
	return err
}

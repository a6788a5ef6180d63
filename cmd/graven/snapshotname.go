package main

import (
	"strings"

	"github.com/gravenio/graven/volume/format"
)

// snapshotName names a snapshot as users do: VOLUME@SNAPSHOT.
type snapshotName struct{ volume, snapshot string }

func (n snapshotName) String() string { return n.volume + "@" + n.snapshot }

func parseSnapshotName(text string) (snapshotName, error) {
	volume, snapshot, ok := strings.Cut(text, "@")
	n := snapshotName{volume, snapshot}
	switch {
	case !ok:
		return n, usagef("%q names no snapshot: write VOLUME@SNAPSHOT, such as %s@monday", text, text)
	case volume == "":
		return n, usagef("%q names no volume: write VOLUME@SNAPSHOT, such as v1@monday", text)
	case snapshot == "":
		return n, usagef("%q has no name after the @: write VOLUME@SNAPSHOT, such as %s@monday", text, volume)
	case !format.IsSnapshotName(snapshot):
		return n, usagef("%q can't be a snapshot's name: it has 1 to 63 of A-Z a-z 0-9 . _ : + - and begins with a letter or a digit", snapshot)
	}
	return n, nil
}

// newSnapshotName is parseSnapshotName for a snapshot that does not exist yet: commands would take a UUID for its ID.
func newSnapshotName(text string) (snapshotName, error) {
	n, err := parseSnapshotName(text)
	if _, isID := format.ParseID(n.snapshot); err == nil && isID {
		err = usagef("%q can't be a snapshot's name, because snapshots have IDs of this form", n.snapshot)
	}
	return n, err
}

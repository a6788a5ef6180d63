package main

import (
	"context"

	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/nbd"
)

// exports offers the snapshots of a volume beside its disk.
type exports struct{ *volume.Volume }

// Names implements nbd.Snapshots.
func (e exports) Names() (names []string) {
	for _, s := range e.Snapshots() {
		names = append(names, s.Name)
	}
	return names
}

// Open implements nbd.Snapshots.
func (e exports) Open(ctx context.Context, name string) (nbd.Snapshot, error) {
	s, err := e.OpenSnapshot(ctx, name)
	if err != nil {
		return nil, err // and not a nil *volume.Snapshot
	}
	return s, nil
}

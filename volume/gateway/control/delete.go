package control

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
)

// Delete deletes snapshots in their order, and returns how many it has deleted. Their clones stay whole: the control plane first learns of the
// deletion, and refuses further clones; then each snapshot is held for the clones that wait for it.
func (s *Snapshots) Delete(ctx context.Context, ids ...format.ID) (deleted int, err error) {
	before := s.deleting
	s.announce(append(slices.Clone(before), ids...))
	if err := s.holdAll(ctx); err != nil {
		s.announce(before)
		return 0, err
	}
	for i, id := range ids {
		if err := s.disk.DeleteSnapshot(ctx, id); err != nil {
			s.announce(append(slices.Clone(before), id)) // the log may still commit this deletion
			return i, err
		}
	}
	return len(ids), nil
}

// announce has the next request say that these snapshots are about to be deleted.
func (s *Snapshots) announce(ids []format.ID) {
	s.deleting, s.changed, s.taken = ids, true, time.Time{}
}

// holdAll carries out the holds that wait. A server hands out those of announced snapshots before any other task.
func (s *Snapshots) holdAll(ctx context.Context) error {
	for {
		task, err := s.next(ctx, 0, "")
		if err != nil || task == nil || task.Kind != openapi.SnapshotTaskHold {
			return err
		}
		if s.result = s.carryOut(ctx, task); s.result == nil {
			return fmt.Errorf("a new clone needs snapshot %s, and the store or the control plane does not take the checkpoint that keeps it: nothing was deleted", task.Name)
		}
	}
}

// announced returns the IDs of the announced snapshots that the list still has, and forgets the others.
func (s *Snapshots) announced() (ids []string) {
	var left []format.ID
	for _, one := range s.list {
		if slices.Contains(s.deleting, one.ID) {
			left, ids = append(left, one.ID), append(ids, one.ID.String())
		}
	}
	s.deleting = left
	return ids
}

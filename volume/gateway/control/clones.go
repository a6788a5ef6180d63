package control

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

const (
	// releaseTime is how long other tasks wait for one that frees space, and releaseEvery the time between two if the first has failed.
	releaseTime  = 2 * time.Second
	releaseEvery = 5 * time.Minute
)

// hold keeps a snapshot for a clone. The clone is opened by the checkpoint that says so, which therefore has to be on record first: if it is not
// reported, neither is the result, and the task comes again.
func (s *Snapshots) hold(ctx context.Context, snapshot format.ID, t *openapi.SnapshotTask) (done bool, err error) {
	clone, ok := format.ParseID(t.TaskID)
	if !ok {
		return true, fmt.Errorf("the clone's ID %q is no UUID", t.TaskID)
	}
	if err := s.disk.HoldSnapshot(ctx, snapshot, clone, true); err != nil {
		// After any other error the task comes again, to this gateway or the next: a result would end the clone.
		return errors.Is(err, volume.ErrNoSnapshot) || errors.Is(err, volume.ErrClones), err
	}
	s.renumber()
	if err := s.report(context.WithoutCancel(ctx)); err != nil {
		s.log.Warn("the control plane does not know yet that a snapshot is kept for a clone; retrying", "err", err)
		return false, nil
	}
	return true, nil
}

// release keeps a snapshot no longer for a clone that was deleted. If that can't be done soon, it comes again later.
func (s *Snapshots) release(ctx context.Context, snapshot format.ID, t *openapi.SnapshotTask) (done bool) {
	clone, ok := format.ParseID(t.TaskID)
	ctx, cancel := context.WithTimeout(ctx, releaseTime)
	defer cancel()
	if ok && s.disk.HoldSnapshot(ctx, snapshot, clone, false) == nil {
		s.renumber()
		return true
	}
	s.releases = time.Now().Add(releaseEvery)
	return false
}

// renumber has the list sent with the task's result if a hold has changed what deletions would free.
func (s *Snapshots) renumber() {
	if !same(s.disk.Snapshots(), s.list) {
		s.taken = time.Time{}
	}
}

// holdAttempts is how often Settle tries a hold that times out. If the host of a copy is down, the store waits for
// that copy about as long as one attempt lasts.
const holdAttempts = 3

// Settle carries out all tasks that wait, and reports their results. It is for a volume that is open only for that.
func (s *Snapshots) Settle(ctx context.Context) error {
	for failed := 0; ; {
		task, err := s.next(ctx, 0, "")
		if err != nil || task == nil {
			return err
		}
		begun := time.Now()
		if s.result = s.carryOut(ctx, task); s.result != nil || task.Kind != openapi.SnapshotTaskHold {
			continue
		}
		if failed++; failed == holdAttempts || time.Since(begun) < answerTime {
			return fmt.Errorf("volume %s: the store or the control plane does not take the checkpoint that keeps snapshot %s", s.g.Volume, task.Name)
		}
	}
}

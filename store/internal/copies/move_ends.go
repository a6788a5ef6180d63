package copies

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/schema"
)

// MoveWatch finds the moves of copies that have ended.
type MoveWatch struct {
	seen map[moveProgress]time.Duration // since when each move has been at its point
}

type moveProgress struct {
	task    string
	attempt int
	bytes   int64
}

// Ends returns the running moves that are done, have failed, or must make way for a
// repair. now is the reading of a monotonic clock.
func (w *MoveWatch) Ends(t *Table, now time.Duration) (ends []planner.End) {
	before, timeout := w.seen, time.Duration(t.Planner.Limits.TimeoutSeconds)*time.Second
	w.seen = map[moveProgress]time.Duration{}
	var all int64
	for _, o := range t.CopyMoves {
		all += t.movedBytes(o)
	}
	for _, o := range t.CopyMoves {
		at := moveProgress{o.OperatorID, o.Attempts, cmp.Or(t.movedBytes(o), -all)} // an agent moves one idle volume at a time
		since, known := before[at]
		if !known {
			since = now
		}
		w.seen[at] = since
		e := planner.End{ID: o.OperatorID}
		if e.State, e.Why = t.EndOfMove(o); e.State == "" && now-since >= timeout {
			e.State, e.Why = planner.Failed, fmt.Sprintf("no progress for %v", timeout)
		}
		if e.State != "" {
			ends = append(ends, e)
		}
	}
	return ends
}

// movedBytes returns the size of a move's new copy.
func (t *Table) movedBytes(o *schema.TaskRecord) int64 {
	if set := t.setOf(o.VolumeID, o.CopyID); set != nil {
		if i := slices.Index(t.HoldersOf(set), o.To); i >= 0 {
			return t.reported(&set.Copies[i]).Bytes
		}
	}
	return 0
}

// EndOfMove returns the final state of a move, and why; "" if the move goes on.
func (t *Table) EndOfMove(o *schema.TaskRecord) (planner.State, string) {
	set := t.setOf(o.VolumeID, o.CopyID)
	if set == nil {
		return planner.Cancelled, "the volume was deleted, or has moved to another store"
	}
	target := slices.Index(t.HoldersOf(set), o.To)
	switch {
	case set.Find(o.CopyID) == nil && target >= 0:
		return planner.Done, ""
	case set.Find(o.CopyID) == nil:
		return planner.Cancelled, "the copy was replaced on another daemon"
	case isForBalance(o) && t.delaysRepair(o.VolumeID):
		return planner.Cancelled, "the agent that moves the copy has to repair another volume"
	case target < 0:
		daemonID, number := SplitDiskName(o.To)
		if _, err := t.MoveTarget(set, o.DaemonID, fmt.Sprintf("%s:%d", daemonID, number)); err != nil {
			return planner.Failed, err.Error()
		}
		if t.optionalMove(set) != "" &&
			!t.takesMovedCopy(o.To, displacing(t.placementRequest(set, 1, PlacementHints{}), o.DaemonID, o.To)) {
			return planner.Cancelled, "the target has become too full, or slow"
		}
	default:
		if state, _ := t.copyState(&set.Copies[target]); state != CopyOK {
			return planner.Failed, fmt.Sprintf("the new copy on %s is %s", o.To, state)
		}
	}
	for i := range set.Copies {
		if why := cmp.Or(t.WhyBusy(o.VolumeID), t.whyUnhealthy(o.VolumeID, set, &set.Copies[i])); i != target &&
			why != "" {
			return planner.Cancelled, why
		}
	}
	return "", ""
}

// isForBalance reports whether a move only improves the balance or the locality.
func isForBalance(o *schema.TaskRecord) bool {
	return o.Reason == planner.Balance || o.Reason == planner.Locality
}

// delaysRepair reports whether the agent that would move a copy of an idle volume has a degraded volume to repair. An
// agent works on one volume at a time.
func (t *Table) delaysRepair(volumeID string) bool {
	if l := t.LogOfVolume(volumeID); l != nil && l.Writer != nil && !l.Writer.Rec.Recovering {
		return false
	}
	return t.HasRepairs(t.repairDisk(t.Sets[volumeID]), volumeID)
}

// HasRepairs reports whether an idle volume that lacks a copy waits for a daemon, except for one volume.
func (t *Table) HasRepairs(on, except string) bool {
	return slices.ContainsFunc(t.VolumesToRepair(on, 0), func(id string) bool {
		return id != except && slices.ContainsFunc(t.SetsOf(id), func(set *schema.CopySetRecord) bool {
			a := t.account(set) // nothing repairs a part without a source
			return a.Whole.Len() < set.Wanted() && (a.Readable != 0 || set.Generation < t.Generation)
		})
	})
}

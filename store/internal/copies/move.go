package copies

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/store/internal/balance"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// While the task that moves a copy runs, the copy counts as draining, and the set's next copy is placed on the task's
// target. The task changes no copy set: the gateway adds, rebuilds and removes by its own rules. So a move can end at
// any time, and works with the gateways of every release.

// CopyMoveID returns the ID of the task that moves a copy.
func CopyMoveID(copyID string) string { return string(planner.MoveCopy) + "-" + copyID }

// MoveCopy starts a task that moves a copy of a volume to another daemon's disk. from is the ID of the copy or of its
// daemon.
func (s *Service) MoveCopy(ctx context.Context, idOrName, from, to string) (*schema.Operator, error) {
	var task *schema.Operator
	err := s.DB.Run(ctx, "copies of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.ReadVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		_, seen, err := s.DB.Read(ctx, schema.PrefixCopies+v.ID)
		if err == nil {
			err = s.view.WaitRevision(ctx, seen)
		}
		if err != nil {
			return err
		}
		var m balance.Move
		if m, task, err = s.view.requestedMove(v, from, to); task == nil && err == nil {
			tx.If(txn.NothingNewer(schema.PrefixTasks+CopyMoveID(""), seen))
			task, err = s.StartCopyMove(ctx, tx, m)
		}
		return err
	})
	return task, err
}

// requestedMove checks a user's request. It returns the move to start, or the task that makes this move already.
func (v *View) requestedMove(
	vol *records.Volume, from, to string,
) (m balance.Move, running *schema.Operator, err error) {
	v.RLock()
	defer v.RUnlock()
	t, name := v.t, vol.Rec.Name
	set := t.setToMove(vol.ID, from, to)
	if set == nil {
		return m, nil, refuse.As(refuse.ErrConflict,
			"volume %s has no copies on the cluster's own disks; `graven volume move` changes its store", name)
	}
	holders := t.HoldersOf(set)
	i := max(t.indexOfDisk(holders, from), slices.IndexFunc(set.Copies, func(c schema.CopyRecord) bool { return c.CopyID == from }))
	if i < 0 {
		return m, nil, refuse.Invalid("from", "must be a daemon with a copy of volume %s (%s), not %q", name,
			refuse.ListNames(t.HoldersOfVolume(vol.ID)), refuse.Clip(from))
	}
	m = balance.Move{Item: set.Copies[i].CopyID, Owner: vol.ID, From: holders[i], Reason: view.ReasonRequested}
	if o := t.CopyMoves[m.Item]; o != nil && (to == "" || slices.Contains(t.disksNamed(to), o.To)) {
		return m, new(o.Operator), nil
	}
	if why := t.whyImmovable(vol.ID, set); why != "" {
		return m, nil, refuse.As(refuse.ErrConflict,
			"no copy of volume %s can move now: %s; see `graven volume show %s`", name, why, name)
	}
	m.To, err = t.MoveTarget(set, m.From, to)
	return m, nil, err
}

// setToMove returns the part that a user means. If a daemon has several parts of the volume, that is a part that is moving
// away from the daemon, or else the largest part that the target lacks.
func (t *Table) setToMove(volumeID, from, to string) *schema.CopySetRecord {
	best, most := t.Sets[volumeID], int64(-1)
	for _, set := range t.SetsOf(volumeID) {
		holders, bytes := t.HoldersOf(set), t.largest(set)+1
		i := t.indexOfDisk(holders, from)
		if set.Find(from) != nil || i >= 0 && t.CopyMoves[set.Copies[i].CopyID] != nil {
			return set
		}
		if t.indexOfDisk(holders, to) >= 0 {
			bytes = 0
		}
		if i >= 0 && bytes > most {
			best, most = set, bytes
		}
	}
	return best
}

// indexOfDisk returns the index of the first disk that a user's text names, or -1.
func (t *Table) indexOfDisk(names []string, text string) int {
	return slices.IndexFunc(names, func(name string) bool { return slices.Contains(t.disksNamed(text), name) })
}

// MoveTarget checks the daemon or the disk that a user has named, or chooses a disk.
func (t *Table) MoveTarget(set *schema.CopySetRecord, from, to string) (string, error) {
	if to == "" {
		ids, err := t.place(set, 1, PlacementHints{replacing: from})
		if err != nil {
			return "", err
		}
		return ids[0], nil
	}
	name, err := t.roomiest(t.diskIndex, t.placementRequest(set, 1, PlacementHints{}), from, t.disksNamed(to))
	if e, ok := errors.AsType[*placement.RefusedError](err); ok {
		return "", refuse.As(refuse.ErrConflict, "daemon %s can't take the copy: %s; see `graven daemon ls`",
			refuse.Clip(to), diskRefusal(e))
	}
	return name, err
}

// diskRefusal says what a placement rule means for a store disk.
func diskRefusal(e *placement.RefusedError) string {
	switch e.Rule {
	case placement.RuleUnknown:
		return "no such daemon has a store disk"
	case placement.RuleFailureDomain:
		return "its failure domain has a copy already, on " + e.Shares
	case placement.RuleSpace:
		return "its disk has too little free space below the limit of `graven operator limits --max-fill`"
	case ruleZeroWeight:
		return "its store weight is 0"
	case placement.RuleReadOnly:
		return "its disk has failed"
	case placement.RuleExclude:
		return "other daemons can't connect to its disk"
	case placement.RuleMedia:
		return "its disk is volatile"
	case placement.RuleLabel, placement.RuleDomainLabel:
		return "it lacks a label that the volume requires"
	}
	return "it is " + string(e.Rule)
}

// WhyBusy says which work on a volume a move would disturb; "" if none.
func (t *Table) WhyBusy(volumeID string) string {
	switch v := t.Volumes[volumeID]; {
	case v == nil || v.Rec == nil:
	case !v.Rec.DeletingSince.IsZero():
		return "the volume is being deleted"
	case v.Rec.IsMoving():
		return "the volume is moving to another store"
	case t.Reconciliation(v).Due:
		return "the volume has not been checked since etcd was restored"
	}
	return ""
}

// whyImmovable says why no move of a set's copy may start; "" if a move may.
func (t *Table) whyImmovable(volumeID string, set *schema.CopySetRecord) string {
	for i := range set.Copies {
		if o := t.CopyMoves[set.Copies[i].CopyID]; o != nil {
			return fmt.Sprintf("the copy on %s is moving to %s", o.DaemonID, o.To)
		}
		if why := t.whyUnhealthy(volumeID, set, &set.Copies[i]); why != "" {
			return why
		}
	}
	if len(set.Copies) != set.Wanted() {
		return "a copy is being added or removed"
	}
	return t.WhyBusy(volumeID)
}

// whyUnhealthy says why a copy needs a repair or has to leave its disk anyway; "" if not.
func (t *Table) whyUnhealthy(volumeID string, set *schema.CopySetRecord, c *schema.CopyRecord) string {
	state, on := t.copyState(c)
	isNew := set.CompleteCopies() == 0 && t.reported(c).Bytes == 0 && t.Retired[volumeID] == nil
	switch {
	case state != CopyOK && (state != CopyDraining || t.CopyMoves[c.CopyID] == nil):
	case set.Generation < t.Generation, !c.Complete && !isNew:
		state = "incomplete"
	case t.reported(c).Damaged > 0:
		state = "damaged"
	default:
		return ""
	}
	return fmt.Sprintf("the copy on %s is %s", on, state)
}

// CopyMoveTask returns the record of a move that starts.
func CopyMoveTask(m balance.Move, volume string) schema.TaskRecord {
	return schema.TaskRecord{Header: schema.NewHeader(), Operator: schema.Operator{
		OperatorID: CopyMoveID(m.Item), Kind: planner.MoveCopy, Reason: m.Reason, State: planner.Running,
		VolumeID: m.Owner, Volume: volume, CopyID: m.Item, DaemonID: m.From, To: m.To,
	}}
}

// StartCopyMove records the task of a move.
func (s *Service) StartCopyMove(ctx context.Context, tx *txn.Txn, m balance.Move) (*schema.Operator, error) {
	rec := CopyMoveTask(m, s.view.NameOfVolume(m.Owner))
	task := txn.Raw(schema.PrefixTasks + rec.OperatorID)
	if _, err := s.DB.Load(ctx, task); err != nil {
		return nil, err
	}
	if err := view.BeginTask(&rec, task.Entry); err != nil {
		return nil, err
	}
	tx.Journal(schema.JournalEntry{
		Kind: schema.JournalVolumeCopies, Volume: rec.Volume, DaemonID: DaemonOfDisk(m.From),
		Detail: fmt.Sprintf("moving (%s): from %s (copy %.8s) to %s", m.Reason, m.From, m.Item, m.To),
	})
	tx.If(task.Unchanged())
	tx.Put(task.Key, rec)
	if err := tx.Commit(ctx); err != nil {
		return nil, err
	}
	return &rec.Operator, nil
}

// SetMove records the running task that moves a copy, or for nil its end.
func (t *Table) SetMove(copyID string, task *schema.TaskRecord) {
	if delete(t.CopyMoves, copyID); task != nil {
		t.CopyMoves[copyID] = task
	}
}

// RunningMoves returns how many copies are moving.
func (t *Table) RunningMoves() int { return len(t.CopyMoves) }

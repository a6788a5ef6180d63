package store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// carryOut makes the changes of a plan. Each is a transaction that compares the election and what
// the decision was based on. If one fails, the next plan tries again.
func (l *leader) carryOut(ctx context.Context, v *planner.View, plan *planner.Plan) {
	try := func(what, id string, do func(context.Context) error) {
		if ctx.Err() != nil {
			return
		}
		ctx, cancel := l.s.db.Deadline(ctx)
		defer cancel()
		err := do(ctx)
		if err != nil && ctx.Err() == nil {
			l.s.log.Debug("a task could not be "+what+"; the next plan retries", "operator", id, "error", err)
		}
	}
	for _, e := range plan.Ends {
		try("ended", e.ID, func(ctx context.Context) error { return l.end(ctx, e) })
	}
	for _, s := range plan.Start {
		try("begun", s.ID, func(ctx context.Context) error { return l.start(ctx, s) })
	}
	for _, s := range plan.Queue {
		try("queued", s.ID, func(ctx context.Context) error { return l.queue(ctx, v, s) })
	}
	for _, id := range append(plan.Drop, tooMany(l.s.view)...) {
		try("dropped", id, func(ctx context.Context) error { return l.drop(ctx, id) })
	}
}

// asPlanned compares that the task's record is as it was when the plan was made. An operator may
// have cancelled it since.
func (l *leader) asPlanned(id string) clientv3.Cmp {
	return txn.HasRevision(schema.PrefixTasks+id, l.mods[id])
}

// end ends a running task and removes its learner.
func (l *leader) end(ctx context.Context, e planner.End) error {
	return l.s.db.Run(ctx, "task "+e.ID, func(ctx context.Context, tx *txn.Txn) error {
		op, rec, err := l.read(ctx, e.ID)
		if err != nil || rec == nil || rec.State != planner.Running {
			return err
		}
		if err := l.s.endRunning(ctx, tx, op, rec, e.State, e.Why); err != nil {
			return err
		}
		tx.If(l.term.holds()...)
		return tx.Commit(ctx)
	})
}

// start starts a task.
func (l *leader) start(ctx context.Context, step planner.Step) error {
	if step.Kind == planner.Replace || step.Kind == planner.Drain {
		_, err := l.s.start(ctx, &starting{
			req: StartReplacementRequest{Log: step.LogID, Replica: step.ReplicaID, To: step.To}, id: uuid.NewString(),
			reason: step.Reason, planned: append(l.term.holds(), l.asPlanned(step.ID)),
		})
		if refused(err) { // the view was outdated
			return nil
		}
		return err
	}
	return l.assign(ctx, step)
}

// refused says whether a replacement can't start as planned.
func refused(err error) bool {
	var r *placement.RefusedError
	return errors.As(err, &r) || errors.Is(err, ErrReplacing) || errors.Is(err, ErrNotFound)
}

// assign starts a task that a daemon carries out. The daemon, and the log if there is one, must
// still exist.
func (l *leader) assign(ctx context.Context, step planner.Step) error {
	task, daemon := txn.Raw(schema.PrefixTasks+step.ID), txn.Raw(schema.PrefixDaemons+step.DaemonID)
	log := txn.At[schema.LogRecord](schema.PrefixLogs + step.LogID)
	_, err := l.s.db.Load(ctx, task, daemon, log)
	if err != nil || !daemon.Exists() || step.LogID != "" && !log.Exists() {
		return err
	}
	rec := taskOfAssignment(step)
	rec.State = planner.Running
	tx := l.begin()
	if step.LogID != "" {
		rec.LogName = log.Rec.Name
		tx.If(log.NotRecreated())
	}
	if err := view.BeginTask(&rec, task.Entry); err != nil {
		return err
	}
	tx.If(daemon.NotRecreated(), l.asPlanned(step.ID))
	tx.Put(task.Key, rec)
	return tx.Try(ctx)
}

func taskOfAssignment(s planner.Step) schema.TaskRecord {
	return schema.TaskRecord{Header: schema.NewHeader(), Operator: Operator{
		OperatorID: s.ID, Kind: s.Kind, Reason: s.Reason, State: planner.Planned, LogID: s.LogID, ReplicaID: s.ReplicaID,
		DaemonID: s.DaemonID, WaitsFor: records.ClipText(s.WaitsFor), CreatedAt: time.Now().UTC(),
	}}
}

// queue records a planned task with what it waits for. It writes nothing if that is recorded
// already.
func (l *leader) queue(ctx context.Context, v *planner.View, s planner.Step) error {
	shown := func(o planner.Operator) bool {
		return o.ID == s.ID && o.State == planner.Planned && o.WaitsFor == records.ClipText(s.WaitsFor) &&
			o.DaemonID == s.DaemonID
	}
	if slices.ContainsFunc(v.Operators, shown) {
		return nil
	}
	op, before, err := l.read(ctx, s.ID)
	if err != nil {
		return err
	}
	rec := taskOfAssignment(s)
	if log, ok := l.s.view.Log(s.LogID); ok {
		rec.LogName = log.Name
	}
	if before != nil {
		rec.Attempts, rec.Error = before.Attempts, before.Error
		if before.State == planner.Planned {
			rec.CreatedAt = before.CreatedAt
		}
	}
	tx := l.begin()
	tx.If(l.asPlanned(s.ID))
	tx.Put(op.Key, rec)
	return tx.Try(ctx)
}

// drop deletes the record of a planned task that is no longer needed, or of an old one.
func (l *leader) drop(ctx context.Context, id string) error {
	tx := l.begin()
	tx.If(l.asPlanned(id))
	tx.Delete(schema.PrefixTasks + id)
	return tx.Try(ctx)
}

// tooMany returns the IDs of the oldest ended tasks beyond maxEnded. Their age is determined by
// etcd's revisions, because the servers' clocks may differ.
func tooMany(v *View) []string {
	v.core.RLock()
	defer v.core.RUnlock()
	var ended []string
	for id, o := range v.t.Tasks {
		if o.Rec.State.Ended() {
			ended = append(ended, id)
		}
	}
	slices.SortFunc(ended, func(a, b string) int {
		return cmp.Or(cmp.Compare(v.t.Tasks[a].Mod, v.t.Tasks[b].Mod), cmp.Compare(a, b))
	})
	return ended[:max(0, len(ended)-maxEnded)]
}

// read returns a task's key and record; the record is nil if there is none.
func (l *leader) read(ctx context.Context, id string) (etcd.Entry, *schema.TaskRecord, error) {
	task, err := txn.Get[schema.TaskRecord](ctx, l.s.db, schema.PrefixTasks+id)
	if err != nil || !task.Exists() {
		return etcd.Entry{Key: schema.PrefixTasks + id}, nil, err
	}
	return task.Entry, &task.Rec, nil
}

// begin starts a transaction that succeeds only while this server is the leader.
func (l *leader) begin() *txn.Txn {
	tx := l.s.db.Begin()
	tx.If(l.term.holds()...)
	return tx
}

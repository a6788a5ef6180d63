package view

import (
	"time"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// DefaultImbalancePercent is the default of the limit MaxImbalancePercent.
const DefaultImbalancePercent = 5

// IsUndisturbedByMove reports whether a log has a writer that carries out a move, or was closed. A writer that has lost
// its lease may still write, and an agent would fence it.
func (l *LogRow) IsUndisturbedByMove() bool {
	const agentsLoad = 1 << 30 // by default, agents open no larger log
	if l.Writer != nil {
		return !l.Writer.Rec.Recovering
	}
	return l.Rec.ClosedEpoch == l.Rec.Epoch && l.Rec.CapacityBytes <= agentsLoad
}

// Reasons that the planner does not use.
const (
	ReasonRequested planner.Reason = "requested" // by an operator, or the log's writer
)

// TaskRow is a task's record in the view.
type TaskRow struct {
	Rec *schema.TaskRecord
	Mod int64
}

// BeginTask completes the record of a task that starts. The key may have the record of an earlier
// attempt, or of the planned task.
func BeginTask(o *schema.TaskRecord, e etcd.Entry) error {
	now := time.Now().UTC()
	o.CreatedAt, o.StartedAt, o.Attempts = now, now, 1
	if !e.Exists() {
		return nil
	}
	before, err := txn.Decode[schema.TaskRecord](e)
	o.Attempts += before.Attempts
	if before.State == planner.Planned {
		o.CreatedAt = before.CreatedAt
	}
	return err
}

// Candidate is a server that is, or wants to be, the leader.
type Candidate struct {
	Name  string
	Since int64 // the revision at which its key was created; the lowest leads
}

// DefaultLimits returns the limits that apply until an operator sets others.
func DefaultLimits() schema.OperatorLimits {
	return schema.OperatorLimits{
		GraceSeconds: 600, TimeoutSeconds: 900, PerDaemon: 2, Cluster: 16, MaxDownPercent: 25, ScrubEverySeconds: 20 * 3600,
	}
}

// NewPlannerRecord returns the default settings of tasks.
func NewPlannerRecord() *schema.PlannerRecord {
	return &schema.PlannerRecord{Header: schema.NewHeader(), Limits: DefaultLimits()}
}

// PlannerLimits converts the limits to the planner's type.
func PlannerLimits(l *schema.OperatorLimits, recoverAfter time.Duration) planner.Limits {
	return planner.Limits{
		Grace: planner.Duration(l.GraceSeconds) * planner.Second, Timeout: planner.Duration(l.TimeoutSeconds) * planner.Second,
		RecoverAfter: planner.Duration(recoverAfter), PerDaemon: l.PerDaemon, Cluster: l.Cluster, MaxDownPercent: l.MaxDownPercent,
		ScrubEvery: planner.Duration(l.ScrubEverySeconds) * planner.Second,
	}
}

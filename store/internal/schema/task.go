package schema

import (
	"time"

	"github.com/gravenio/graven/store/internal/planner"
)

// TaskRecord is the record of a task. Its key has the ID.
type TaskRecord struct {
	Header
	Operator
}

// RunsOn says whether the task is running and the daemon carries it out.
func (o *TaskRecord) RunsOn(daemonID string) bool {
	if o.IsReplacement() {
		return o.State == planner.Running && o.To == daemonID
	}
	return o.IsAssigned() && o.DaemonID == daemonID
}

// IsAssigned says whether the task is running and its daemon gets it as a step.
func (o *TaskRecord) IsAssigned() bool {
	return o.State == planner.Running && (o.Kind == planner.Recover || o.Kind == planner.Scrub)
}

// IsReplacement says whether the task replaces a replica.
func (o *TaskRecord) IsReplacement() bool {
	return o.Kind == planner.Replace || o.Kind == planner.Drain
}

// Operator is a task of the control plane. The API calls tasks operators.
type Operator struct {
	OperatorID string         `json:"operator_id"`
	Kind       planner.Kind   `json:"kind"`
	Reason     planner.Reason `json:"reason"`
	State      planner.State  `json:"state"`
	LogID      string         `json:"log_id,omitempty"`
	LogName    string         `json:"log_name,omitempty"`
	// ReplicaID is the replica that is replaced or removed, or whose daemon carries out the task.
	// DaemonID is its daemon.
	ReplicaID string `json:"replica_id,omitempty"`
	DaemonID  string `json:"daemon_id,omitempty"`
	// LearnerID is the new replica, and To its daemon.
	LearnerID string `json:"learner_id,omitempty"`
	To        string `json:"to,omitempty"`
	// VolumeID, Volume and CopyID name the copy that moves from DaemonID to To.
	VolumeID string `json:"volume_id,omitempty"`
	Volume   string `json:"volume,omitempty"`
	CopyID   string `json:"copy_id,omitempty"`
	// WaitsFor and Error are texts for users.
	WaitsFor string `json:"waits_for,omitempty"`
	Error    string `json:"error,omitempty"`
	Attempts int    `json:"attempts"`
	// CreatedAt, StartedAt and EndedAt are wall-clock times, for display only.
	CreatedAt time.Time `json:"created_at"`
	StartedAt time.Time `json:"started_at,omitzero"`
	EndedAt   time.Time `json:"ended_at,omitzero"`
}

// PlannerRecord has the limits on tasks, and says whether tasks are paused.
type PlannerRecord struct {
	Header
	Paused bool           `json:"paused"`
	Limits OperatorLimits `json:"limits"`
}

// OperatorLimits are the limits on the tasks that the control plane starts.
type OperatorLimits struct {
	// GraceSeconds and TimeoutSeconds are from 1 to the seconds of a week.
	GraceSeconds   int64 `json:"grace_seconds"`
	TimeoutSeconds int64 `json:"timeout_seconds"`
	PerDaemon      int   `json:"per_daemon"`
	Cluster        int   `json:"cluster"`
	MaxDownPercent int   `json:"max_down_percent"`
	// ScrubEverySeconds is 0 to turn scrubs off.
	ScrubEverySeconds int64 `json:"scrub_every_seconds"`
	// MaxImbalancePercent is how far the fill of a disk or a pool may differ from the mean. 0 means
	// the default, and 100 turns balancing off.
	MaxImbalancePercent int `json:"max_imbalance_percent,omitempty"`
	// MaxFillPercent is the fill of a store disk at which rebuilds, moves and jobs stop. 0 means the
	// default.
	MaxFillPercent int `json:"max_fill_percent,omitempty"`
}

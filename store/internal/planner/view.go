package planner

import (
	"github.com/gravenio/graven/store/placement"
)

// Kind is the kind of a task.
type Kind string

// The kinds of tasks that the planner schedules.
const (
	Replace Kind = "replace"
	Drain   Kind = "drain"
	Recover Kind = "recover"
	Scrub   Kind = "scrub"
)

// MoveCopy is the kind of the tasks that move a copy of a volume. The planner ignores them.
const MoveCopy Kind = "move-copy"

// Reason is why a task is needed.
type Reason string

// The reasons.
const (
	Lost          Reason = "lost"           // the replica's daemon was removed from the cluster
	Missing       Reason = "missing"        // the daemon is up but doesn't find the replica
	Damaged       Reason = "damaged"        // the replica has lost records
	Behind        Reason = "behind"         // the replica lacks acknowledged records
	Down          Reason = "down"           // the daemon is down
	ReadOnly      Reason = "read-only"      // the daemon's pool takes no writes
	FailureDomain Reason = "failure-domain" // another replica is in the same failure domain
	Label         Reason = "label"          // the daemon lacks a label that the log or the volume requires
	Draining      Reason = "draining"       // the daemon is being drained
	NoWriter      Reason = "no-writer"      // the log has no writer, and its replicas differ
	Due           Reason = "due"            // of a scrub
	Balance       Reason = "balance"        // the pools or the store disks are filled unevenly
	Locality      Reason = "locality"       // the host of a volume's gateway has no copy
)

// State is the state of a task.
type State string

// The states. The last three are final.
const (
	Planned   State = "planned"
	Running   State = "running"
	Done      State = "done"
	Failed    State = "failed"
	Cancelled State = "cancelled"
)

// Ended says whether the state is final.
func (s State) Ended() bool { return s == Done || s == Failed || s == Cancelled }

// View is the state of the cluster from which a plan is made.
type View struct {
	Daemons   []Daemon
	Logs      []Log
	Operators []Operator
}

// Daemon is a registered daemon.
type Daemon struct {
	placement.Daemon

	// Holds says whether it has replicas of logs.
	Holds bool
	// Session changes whenever the daemon comes up again.
	Session int64
}

// Log is a log with its replicas.
type Log struct {
	ID           string
	AckQuorum    int
	ReplicaBytes int64
	// FailureDomain, Transport, Media and Labels are the log's placement rules.
	FailureDomain placement.FailureDomain
	Transport     string
	Media         string
	Labels        map[string]string
	// Written says that a writer has a valid lease, Vanished that the last writer ended without
	// closing the log. Both are false for a log that was never opened.
	Written, Vanished bool
	Replicas          []Replica
}

// Replica is one of a log's replicas, or its learner.
type Replica struct {
	ID, DaemonID string
	// Learner says that the replica is being filled and not a member of the set yet. Operator is
	// the ID of the task that created it.
	Learner  bool
	Operator string
	// Missing says that the daemon is up but doesn't find the replica, Suspect that the replica has
	// lost records.
	Missing, Suspect bool
	// Behind says that the replica exists but lacks acknowledged records: it was never filled, or
	// was unreachable for a while.
	Behind bool
	// Postponed says that the replica's daemon is in maintenance. The replica is not replaced for being
	// down, behind or misplaced.
	Postponed bool
	// Reported says that the daemon has reported Epoch and DurableLSN.
	Reported   bool
	Epoch      uint64
	DurableLSN uint64
}

// Operator is a recorded task.
type Operator struct {
	ID        string
	Kind      Kind
	Reason    Reason // other tasks have other reasons than those above
	State     State
	LogID     string
	ReplicaID string // the replica to be replaced, or the one whose daemon recovers the log
	DaemonID  string // of that replica
	To        string // the new replica's daemon
	LearnerID string
	WaitsFor  string
	Attempts  int
}

// Limits are the configurable limits on tasks.
type Limits struct {
	// Grace is how long a daemon must be down, or a replica unusable, before the replica is
	// replaced.
	Grace Duration
	// Timeout is how long a task may make no progress before it fails.
	Timeout Duration
	// RecoverAfter is how long a log must have no writer, and replicas that differ, before it is
	// recovered.
	RecoverAfter Duration
	// PerDaemon and Cluster limit how many tasks run at a time: those that involve one daemon, and
	// all.
	PerDaemon, Cluster int
	// MaxDownPercent is the safety limit: no task starts while more than this percentage of the
	// daemons is down. One daemon may always be down.
	MaxDownPercent int
	// ScrubEvery is the time between two scrubs of a daemon; 0 turns them off.
	ScrubEvery Duration
}

// Step is a task that the planner wants.
type Step struct {
	ID        string
	Kind      Kind
	Reason    Reason
	LogID     string
	ReplicaID string
	DaemonID  string
	// To is the new replica's daemon, if a replacement is to start.
	To string
	// WaitsFor says what the step waits for if it can't start yet, as text for users.
	WaitsFor string
}

// End is a running task that is to end.
type End struct {
	ID    string
	State State // Done, Failed or Cancelled
	Why   string
}

// Plan is the result of [Planner.Plan].
type Plan struct {
	// Ends lists the tasks to end, which come first. The next plan can use what they free.
	Ends []End
	// Start lists the tasks to start, the most urgent first.
	Start []Step
	// Queue lists tasks that have to wait, the most urgent first, at most MaxQueue.
	Queue []Step
	// Drop lists the IDs of planned tasks that are no longer wanted.
	Drop []string
	// Brake says why no task starts, if too many daemons are down.
	Brake string
}

// MaxQueue limits how many waiting tasks are listed.
const MaxQueue = 100

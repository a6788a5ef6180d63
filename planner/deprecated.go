// Package planner keeps a released import path working until the next major version.
//
// Deprecated: Import github.com/gravenio/graven/store/planner instead.
package planner

import "github.com/gravenio/graven/store/planner"

// Daemon is [planner.Daemon].
type Daemon = planner.Daemon

// Duration is [planner.Duration].
type Duration = planner.Duration

// End is [planner.End].
type End = planner.End

// Kind is [planner.Kind].
type Kind = planner.Kind

// Limits is [planner.Limits].
type Limits = planner.Limits

// Liveness is [planner.Liveness].
type Liveness = planner.Liveness

// Log is [planner.Log].
type Log = planner.Log

// Operator is [planner.Operator].
type Operator = planner.Operator

// Plan is [planner.Plan].
type Plan = planner.Plan

// Planner is [planner.Planner].
type Planner = planner.Planner

// Reason is [planner.Reason].
type Reason = planner.Reason

// Replica is [planner.Replica].
type Replica = planner.Replica

// State is [planner.State].
type State = planner.State

// Step is [planner.Step].
type Step = planner.Step

// View is [planner.View].
type View = planner.View

// The constants of store/planner.
const (
	MaxQueue = planner.MaxQueue

	Second = planner.Second
	Minute = planner.Minute
	Hour   = planner.Hour

	Replace = planner.Replace
	Drain   = planner.Drain
	Recover = planner.Recover
	Scrub   = planner.Scrub

	Lost          = planner.Lost
	Missing       = planner.Missing
	Damaged       = planner.Damaged
	Behind        = planner.Behind
	Down          = planner.Down
	ReadOnly      = planner.ReadOnly
	FailureDomain = planner.FailureDomain
	Draining      = planner.Draining
	NoWriter      = planner.NoWriter
	Due           = planner.Due

	Planned   = planner.Planned
	Running   = planner.Running
	Done      = planner.Done
	Failed    = planner.Failed
	Cancelled = planner.Cancelled
)

// Brake calls [planner.Brake].
func Brake(daemons []Daemon, l Limits) string {
	return planner.Brake(daemons, l)
}

// LivenessOf calls [planner.LivenessOf].
func LivenessOf(up, holds bool) Liveness {
	return planner.LivenessOf(up, holds)
}

// New calls [planner.New].
func New(seed uint64) *Planner {
	return planner.New(seed)
}

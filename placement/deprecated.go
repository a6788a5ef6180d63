// Package placement keeps a released import path working until the next major version.
//
// Deprecated: Import github.com/gravenio/graven/store/placement instead.
package placement

import "github.com/gravenio/graven/store/placement"

// Daemon is [placement.Daemon].
type Daemon = placement.Daemon

// FailureDomain is [placement.FailureDomain].
type FailureDomain = placement.FailureDomain

// Index is [placement.Index].
type Index = placement.Index

// NoPlacementError is [placement.NoPlacementError].
type NoPlacementError = placement.NoPlacementError

// RefusedError is [placement.RefusedError].
type RefusedError = placement.RefusedError

// Request is [placement.Request].
type Request = placement.Request

// RequestError is [placement.RequestError].
type RequestError = placement.RequestError

// Room is [placement.Room].
type Room = placement.Room

// Rule is [placement.Rule].
type Rule = placement.Rule

// The constants of store/placement.
const (
	MaxReplicas   = placement.MaxReplicas
	MediaVolatile = placement.MediaVolatile

	Host         = placement.Host
	Rack         = placement.Rack
	Zone         = placement.Zone
	SingleDaemon = placement.SingleDaemon

	RuleUnreachable   = placement.RuleUnreachable
	RuleDown          = placement.RuleDown
	RuleDraining      = placement.RuleDraining
	RuleReadOnly      = placement.RuleReadOnly
	RuleDegraded      = placement.RuleDegraded
	RuleExclude       = placement.RuleExclude
	RuleMedia         = placement.RuleMedia
	RuleTransport     = placement.RuleTransport
	RuleLabel         = placement.RuleLabel
	RuleDomainLabel   = placement.RuleDomainLabel
	RuleSpace         = placement.RuleSpace
	RuleFailureDomain = placement.RuleFailureDomain
	RuleDaemons       = placement.RuleDaemons
	RuleUnknown       = placement.RuleUnknown
)

// Place calls [placement.Place].
func Place(daemons []Daemon, r Request, seed uint64) ([]string, error) {
	return placement.Place(daemons, r, seed)
}

// Share calls [placement.Share].
func Share(a, b *Daemon, fd FailureDomain) bool {
	return placement.Share(a, b, fd)
}

// NewIndex calls [placement.NewIndex].
func NewIndex() *Index {
	return placement.NewIndex()
}

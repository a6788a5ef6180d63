// Package hostlist keeps a released import path working until the next major version.
//
// Deprecated: Import github.com/gravenio/graven/volume/hostlist instead.
package hostlist

import "github.com/gravenio/graven/volume/hostlist"

// Entry is [hostlist.Entry].
type Entry = hostlist.Entry

// Gateway is [hostlist.Gateway].
type Gateway = hostlist.Gateway

// List is [hostlist.List].
type List = hostlist.List

// Now is [hostlist.Now].
type Now = hostlist.Now

// Sight is [hostlist.Sight].
type Sight = hostlist.Sight

// Use is [hostlist.Use].
type Use = hostlist.Use

// Step is [hostlist.Step].
type Step = hostlist.Step

// The constants of volume/hostlist.
const (
	Wait       = hostlist.Wait
	Serve      = hostlist.Serve
	ServeReads = hostlist.ServeReads
	Relay      = hostlist.Relay
	OpenLog    = hostlist.OpenLog
	MoveHere   = hostlist.MoveHere
	CloseLog   = hostlist.CloseLog
	Enter      = hostlist.Enter
	JoinAgain  = hostlist.JoinAgain

	Unused    = hostlist.Unused
	Migrating = hostlist.Migrating
	Waiting   = hostlist.Waiting
	Unknown   = hostlist.Unknown
	Unseen    = hostlist.Unseen
	Ended     = hostlist.Ended
	Running   = hostlist.Running
)

// The errors of volume/hostlist.
var (
	ErrOtherHost = hostlist.ErrOtherHost
	ErrNoSource  = hostlist.ErrNoSource
)

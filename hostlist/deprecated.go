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
)

// The errors of volume/hostlist.
var (
	ErrOtherHost = hostlist.ErrOtherHost
	ErrNoSource  = hostlist.ErrNoSource
)

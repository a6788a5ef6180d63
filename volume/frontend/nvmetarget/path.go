package nvmetarget

import "github.com/gravenio/graven/internal/network/nvmewire"

// # The rules for paths
//
// Commands wait in a path's connection for as long as the network likes. The host may give the controller up meanwhile,
// repeat its writes elsewhere, and write newer data. So a path may forward a command only while that can't have
// happened:
//
//  1. To become active, a path opens the disk. The gateway then closes and drains the connection of the former path.
//     So once another path has taken a repeated write, this path's connection is dead.
//  2. After the open, the path needs an *echo*: it completes the host's Asynchronous Event Request, and waits for the
//     next request. That request proves that the host still had the controller after the open. If the host gives the
//     controller up later, it needs another path, whose open ends this path's connection.
//  3. Each new connection to the gateway needs a new echo, and a path repeats no command.
//  4. A path that loses its connection, or can't activate, is unavailable. It fails its commands so that the host tries
//     elsewhere, and returns to standby when the gateway answers.
//
// A host that connects its I/O queue before it has read the ANA log has no multipath, and would take these failures for
// I/O errors. Its path opens the disk before that queue is ready, which proves as much as an echo. Its controller ends
// in place of rule 4, but not before its first command.

type pathState int

const (
	standby pathState = iota // it has no connection, and gets one for the next command
	opening
	opened // it has a connection, and has yet to ask for the echo
	asked
	active
	unavailable
)

// path decides what a controller may do, and which events its host gets. It does no I/O.
type path struct {
	state   pathState
	changes uint64 // of the ANA state

	isHeld                 bool // the host has an outstanding Asynchronous Event Request
	anaChanged, hasResized bool // what the host has yet to be told
	neverRecovers          bool // so no event waits for that
}

// ana returns the state that the host sees.
func (p *path) ana() nvmewire.ANAState {
	switch p.state {
	case standby, opening:
		return nvmewire.ANANonOptimized
	case unavailable:
		return nvmewire.ANAInaccessible
	}
	return nvmewire.ANAOptimized
}

func (p *path) become(next pathState) {
	before := p.ana()
	if p.state = next; p.ana() != before {
		p.changes++
		p.anaChanged = true
	}
}

// mayForward reports whether commands may go to the gateway.
func (p *path) mayForward() bool { return p.state == active }

// beginOpen reports whether the caller is to open the disk.
func (p *path) beginOpen() bool {
	if p.state != standby {
		return false
	}
	p.become(opening)
	return true
}

// endOpen records that the gateway has accepted the connection. Without needsEcho, the host has sent no command yet.
func (p *path) endOpen(needsEcho bool) {
	if needsEcho {
		p.become(opened)
	} else {
		p.become(active)
	}
}

// lose records that the path has no connection, or has given up its activation.
func (p *path) lose() { p.become(unavailable) }

// recover records that the gateway answers again. The host may have missed a change of the size.
func (p *path) recover() {
	p.become(standby)
	p.hasResized = true
}

// hold takes an Asynchronous Event Request. It returns false for a second one, which the host may not send.
func (p *path) hold() bool {
	if p.isHeld {
		return false
	}
	if p.isHeld = true; p.state == asked {
		p.become(active)
	}
	return true
}

// nextEvent returns the event with which the caller completes the held request now, or false.
func (p *path) nextEvent() (nvmewire.Event, bool) {
	event := nvmewire.EventANA
	switch {
	case !p.isHeld:
		return 0, false
	case p.anaChanged:
		p.anaChanged = false
	case p.hasResized && (p.state != unavailable || p.neverRecovers):
		event, p.hasResized = nvmewire.EventNamespace, false
	default:
		return 0, false
	}
	if p.isHeld = false; p.state == opened {
		p.become(asked)
	}
	return event, true
}

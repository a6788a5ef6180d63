package planner

import "fmt"

// Liveness counts the daemons that are up and those that are down. A daemon that is down
// and has no replicas is in neither count.
type Liveness struct{ Up, Down int }

// LivenessOf returns the counts for one daemon.
func LivenessOf(up, holds bool) Liveness {
	switch {
	case up:
		return Liveness{Up: 1}
	case holds:
		return Liveness{Down: 1}
	}
	return Liveness{}
}

// Plus returns the sum.
func (n Liveness) Plus(m Liveness) Liveness { return Liveness{n.Up + m.Up, n.Down + m.Down} }

// Minus returns the difference.
func (n Liveness) Minus(m Liveness) Liveness { return Liveness{n.Up - m.Up, n.Down - m.Down} }

// Brake returns why no task may start, or "". If many daemons go down at once, the cause is usually
// the network or etcd, and moving their data would make it worse. They come back one after the
// other, so the grace time of those that are still down begins when tasks may start again.
func (n Liveness) Brake(l Limits) string {
	all := n.Up + n.Down
	if n.Down <= max(1, all*l.MaxDownPercent/100) {
		return ""
	}
	return fmt.Sprintf("%d of %d daemons are down; the limit is %d%%", n.Down, all, l.MaxDownPercent)
}

// Brake is Liveness.Brake for these daemons.
func Brake(daemons []Daemon, l Limits) string {
	var n Liveness
	for i := range daemons {
		n = n.Plus(LivenessOf(daemons[i].Up, daemons[i].Holds))
	}
	return n.Brake(l)
}

package store

import "time"

// A daemon that can't dial its own address may still be reachable from other hosts, for example
// behind a NAT. To find out, the responses to heartbeats ask other daemons to dial it.

const (
	maxUntried = 8 // per response
	tryFirst   = time.Second
	trySlowest = 6 // the maximum number of doublings of the interval
)

// untried returns the unreachable daemons that the dialler should probe now.
func (t *tables) untried(dialler string, now time.Time) []UntriedDaemon {
	var out []UntriedDaemon
	for id := range t.unreachable {
		d := t.Daemons[id]
		last, pause := d.Tried.Load(), tryFirst<<min(d.Tries.Load(), trySlowest)
		if id == dialler || now.Sub(time.Unix(0, last)) < pause || !d.Tried.CompareAndSwap(last, now.UnixNano()) {
			continue
		}
		d.Tries.Add(1)
		at := d.Addresses()
		out = append(out, UntriedDaemon{DaemonID: id, TCPAddr: at.TCPAddr, TCPPort: at.TCPPort})
		if len(out) == maxUntried {
			break
		}
	}
	return out
}

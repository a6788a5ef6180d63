package agent

import (
	"slices"
	"time"

	"github.com/gravenio/graven/openapi"
)

// A report lists all replicas or copies, and a server decodes and stores it whole. So the more a
// report lists, the more rarely it is sent: idle volumes must not make the others expensive.
const (
	newsPause   = time.Millisecond      // for each entry, before the next report of news
	repeatPause = 10 * time.Millisecond // for each replica, before an inventory without news
	reportFor   = time.Minute           // how long a change is repeated: servers store some only every 30 s
)

// inventory is the part of a heartbeat that lists the pool's replicas.
type inventory struct {
	replicas  []openapi.ReplicaSummary
	connected []int32 // indexes of replicas
}

// hasNews reports whether more has changed than the positions that connected writers move.
func (now inventory) hasNews(before inventory) bool {
	if len(now.replicas) != len(before.replicas) || !slices.Equal(now.connected, before.connected) {
		return true
	}
	for i, r := range now.replicas {
		old := before.replicas[i]
		if _, written := slices.BinarySearch(now.connected, int32(i)); written {
			r.TrimLSN, r.TailLSN, r.DurableLSN = old.TrimLSN, old.TailLSN, old.DurableLSN
		}
		if r != old {
			return true
		}
	}
	return false
}

// reportedInventory decides which heartbeats have the inventory.
type reportedInventory struct {
	last    inventory // that a server has taken
	at      time.Time // when it did; zero if a later heartbeat may have arrived
	changed time.Time // when an inventory last differed from last
}

func (r *reportedInventory) isDue(in inventory, now time.Time) bool {
	news := in.hasNews(r.last)
	if news || !slices.Equal(in.replicas, r.last.replicas) {
		r.changed = now
	}
	pause := min(time.Duration(len(in.replicas))*repeatPause, reportFor/3)
	return news || now.Sub(r.changed) <= reportFor && now.Sub(r.at) >= pause
}

func (r *reportedInventory) taken(in inventory, now time.Time) { r.last, r.at = in, now }

// doubt notes a heartbeat without an answer.
func (r *reportedInventory) doubt() { r.at = time.Time{} }

// newsWait returns how long news has to wait.
func (r *reportedInventory) newsWait(now time.Time) time.Duration {
	return r.at.Add(time.Duration(len(r.last.replicas)) * newsPause).Sub(now)
}

package store

import (
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// A daemon is flapping if it has returned FlapReturns times within FlapWindow without a clean
// shutdown.
const (
	FlapReturns = 3
	FlapWindow  = 15 * time.Minute
)

// Flapping reports whether the daemon keeps failing and returning.
func (d *Daemon) Flapping(now time.Time) bool { return flapping(d.Returns, now) }

func flapping(returns []time.Time, now time.Time) bool {
	return len(returns) >= FlapReturns && now.Sub(returns[len(returns)-FlapReturns]) < FlapWindow
}

// putStopped adds the write of a schema.StoppedRecord, which lasts as long as journal entries do.
func (s *Store) putStopped(tx *txn.Txn, id string, incarnation uint64) {
	tx.PutShared(schema.PrefixStopped+id, schema.StoppedRecord{Header: schema.NewHeader(), Incarnation: incarnation},
		s.journalLease)
}

func (t *tables) wasStopped(id string, rec *schema.DaemonRecord) bool {
	incarnation, ok := t.stopped[id]
	return ok && incarnation == rec.Incarnation
}

// recordRegistration records a return in the daemon's next record, and adds the writes of the journal
// entries about a registration. The leader writes the entry for a daemon that returns after its lease
// has expired.
func (s *Store) recordRegistration(tx *txn.Txn, g *registering, next *schema.DaemonRecord) {
	r := &g.req
	if !g.daemon.Exists() {
		tx.Journal(JournalEntry{
			Kind: JournalDaemonRegistered, DaemonID: r.DaemonID,
			Detail: fmt.Sprintf("for the first time, with pool %s of %d bytes on %s at %s", r.PoolID, r.Capacity,
				r.Media, hostPort(r.Addresses)),
		})
		return
	}
	next.Returns = g.rec.Returns
	s.view.core.RLock()
	stopped := s.view.t.wasStopped(r.DaemonID, &g.rec)
	s.view.core.RUnlock()
	if stopped || g.live.Exists() && r.Incarnation == g.rec.Incarnation {
		return
	}
	next.Returns = append(slices.Clone(g.rec.Returns[max(0, len(g.rec.Returns)-FlapReturns+1):]), next.RegisteredAt)
	if !g.live.Exists() || flapping(g.rec.Returns, next.RegisteredAt) {
		return
	}
	text := "its agent ended without being stopped, and is back"
	if flapping(next.Returns, next.RegisteredAt) {
		text += "; while it is flapping, its next restarts get no entry"
	}
	tx.Journal(JournalEntry{
		Kind: JournalDaemonRestarted, DaemonID: r.DaemonID,
		Detail: text,
	})
}

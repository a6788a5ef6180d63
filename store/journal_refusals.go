package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/txn"
)

// Limits of the remembered refusals. A host that is refused again and again causes one journal
// entry at once and then one per window, whatever it sends.
const (
	maxRefusedHosts   = 64 // all further hosts are counted together
	maxRefusedPerHost = 4  // kinds of refusals per host; all further ones are counted together
)

// refusals combines the journal entries about refused requests, so that clients without any
// rights can't fill the journal. It is safe for concurrent use.
type refusals struct {
	window time.Duration
	wake   wait.Signal // an entry waits to be written

	mu        sync.Mutex
	open      map[refusalKey]*refusal
	hosts     map[string]int // open keys of each
	waiting   []JournalEntry // first ones, not yet written
	coalesced uint64
}

type refusalKey struct{ host, daemon, problem string }

// refusal counts the repetitions of a refusal that has a journal entry.
type refusal struct {
	last  JournalEntry
	count int // since the last entry
	since time.Time
}

func newRefusals(window time.Duration) *refusals {
	return &refusals{
		window: window, wake: wait.NewSignal(),
		open: make(map[refusalKey]*refusal), hosts: make(map[string]int),
	}
}

// add takes a refusal. The first of its kind gets an entry; the others are counted until their
// window ends.
func (r *refusals) add(host string, e JournalEntry, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := r.key(host, &e)
	if f := r.open[key]; f != nil {
		f.last, f.count = e, f.count+1
		r.coalesced++
		return
	}
	r.open[key] = &refusal{last: e, since: now}
	r.hosts[key.host]++
	r.waiting = append(r.waiting, e)
	r.wake.Notify()
}

// key returns the key under which the refusal is counted. The caller holds the lock.
func (r *refusals) key(host string, e *JournalEntry) refusalKey {
	key := refusalKey{host, e.DaemonID, e.Problem}
	if r.open[key] != nil {
		return key
	}
	if r.hosts[host] == 0 && len(r.hosts) >= maxRefusedHosts {
		key.host = ""
	}
	if key.host == "" || r.hosts[key.host] >= maxRefusedPerHost {
		key.daemon, key.problem = "", ""
	}
	return key
}

// first returns the entries that wait to be written.
func (r *refusals) first() []JournalEntry {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := r.waiting
	r.waiting = nil
	return out
}

// due ends the windows whose time has passed. It returns an entry for each that has counted a
// refusal, and forgets the others.
func (r *refusals) due(now time.Time) []JournalEntry {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []JournalEntry
	for key, f := range r.open {
		switch {
		case now.Sub(f.since) < r.window:
			continue
		case f.count == 0:
			delete(r.open, key)
			if r.hosts[key.host]--; r.hosts[key.host] == 0 {
				delete(r.hosts, key.host)
			}
			continue
		}
		e := f.last
		if f.count > 1 {
			e.Count = f.count
		}
		e.Detail = txn.ClipDetail(fmt.Sprintf("%s in %v; the last one: %s", words.Count(uint64(f.count), "more time"),
			now.Sub(f.since).Round(time.Second), e.Detail))
		out = append(out, e)
		f.count, f.since = 0, now
	}
	return out
}

// writeRefusals writes entries that belong to no transaction. An entry that can't be written is
// logged.
func (s *Store) writeRefusals(ctx context.Context, es []JournalEntry) {
	for _, e := range es {
		if err := s.writeEntry(ctx, e); err != nil && ctx.Err() == nil {
			s.log.Warn("can't write a refused request to the journal", "daemon", e.DaemonID, "detail", e.Detail, "from", e.From, "error", err)
		}
	}
}

func (s *Store) writeEntry(ctx context.Context, e JournalEntry) error {
	tx := s.db.Begin()
	tx.Journal(e)
	return tx.Commit(ctx)
}

// noteRefusal records that a daemon was refused because of its pool or its process.
func (s *Store) noteRefusal(ctx context.Context, daemonID string, err error) {
	for _, k := range []struct {
		err     error
		problem string
	}{
		{ErrPoolRolledBack, "pool-rolled-back"},
		{ErrPoolWiped, "pool-wiped"},
		{ErrPoolCloned, "pool-cloned"},
		{ErrPoolMismatch, "pool-mismatch"},
		{ErrIncarnationAhead, "incarnation-ahead"},
		{ErrStaleIncarnation, "stale-incarnation"},
		{ErrForeignDaemon, "foreign-daemon"},
		{ErrGone, "daemon-gone"},
	} {
		if errors.Is(err, k.err) {
			e := txn.Signed(ctx, JournalEntry{
				Kind: JournalDaemonRefused, DaemonID: daemonID, Problem: k.problem, Detail: txn.ClipDetail(err.Error()),
			})
			s.refusals.add(txn.HostIn(ctx), e, time.Now())
			return
		}
	}
}

// JournalStats counts what this server has done to limit the journal.
type JournalStats struct {
	Coalesced uint64 // refusals without an entry of their own
	Trimmed   uint64 // entries that this server has removed before JournalTTL
}

// JournalStats returns the counts since New.
func (s *Store) JournalStats() JournalStats {
	s.refusals.mu.Lock()
	defer s.refusals.mu.Unlock()
	return JournalStats{Coalesced: s.refusals.coalesced, Trimmed: s.journalTrimmed.Load()}
}

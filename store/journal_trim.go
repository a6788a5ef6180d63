package store

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/schema"
)

// trimJitter is the longest time that a server waits before it trims the journal, in case another
// server does so first.
const trimJitter = 200 * time.Millisecond

// maintainJournal trims the journal and writes the pending refusals to it, until ctx ends. All
// servers do so, which is harmless.
func (s *Store) maintainJournal(ctx context.Context) error {
	t := time.NewTicker(s.opts.RefusalWindow / 10)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-s.view.grown:
			if err := wait.Sleep(ctx, rand.N(trimJitter)); err != nil {
				return err
			}
			s.trimJournal(ctx)
		case <-s.refusals.wake:
			s.writeRefusals(ctx, s.refusals.first())
		case now := <-t.C:
			s.trimJournal(ctx)
			s.writeRefusals(ctx, s.refusals.due(now))
		}
	}
}

// trimJournal removes the oldest entries beyond the limits.
func (s *Store) trimJournal(ctx context.Context) {
	for c := range classes {
		for ids := range slices.Chunk(s.excess(c), trimOps) {
			if err := s.removeEntries(ctx, ids); err != nil {
				s.log.Warn("could not trim the journal; retrying", "error", err)
				return
			}
			s.journalTrimmed.Add(uint64(len(ids)))
		}
	}
}

func (s *Store) excess(c journalClass) []string {
	entries, bytes := s.journalBounds(c)
	s.view.core.RLock()
	defer s.view.core.RUnlock()
	return s.view.t.journal.excess(c, entries, bytes)
}

// removeEntries deletes entries, unless another server has deleted the first one and so is trimming
// the journal.
func (s *Store) removeEntries(ctx context.Context, ids []string) error {
	tx := s.db.Begin()
	here := clientv3.Compare(clientv3.CreateRevision(schema.PrefixJournal+ids[0]), ">", 0)
	tx.If(here)
	tx.Do(trimOp(ids)...)
	return tx.Try(ctx)
}

// noteGrowth wakes maintainJournal if a class is well above its limits. The caller holds the view's
// lock.
func (v *View) noteGrowth() {
	if v.bounds == nil {
		return
	}
	for c := range classes {
		entries, bytes := v.bounds(c)
		if sum := v.t.journal.sums[c]; sum.entries > entries+entries/8 || sum.bytes > bytes+bytes/8 {
			v.grown.Notify()
			return
		}
	}
}

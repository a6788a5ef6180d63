package store

import (
	"iter"
	"math"
	"slices"
	"time"

	"github.com/tidwall/btree"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// journalTable is the journal in the view, by entry ID.
type journalTable struct {
	rows   map[string]*journalRow
	sums   [classes]journalSum
	places btree.Map[string, *journalRow] // the rows, sorted by JournalEntry.Place
}

type journalRow struct {
	entry JournalEntry
	bytes int
}

type journalSum struct{ entries, bytes int }

// set adds an entry. Entries with another schema version are skipped, so that the view continues to
// work.
func (t *journalTable) set(id string, e etcd.Entry) {
	rec, err := txn.Decode[schema.JournalRecord](e)
	if err != nil {
		return
	}
	t.remove(id)
	rec.EntryID, rec.Revision = id, e.ModRevision
	row := &journalRow{rec.JournalEntry, len(e.Value)}
	t.rows[id] = row
	t.places.Set(row.entry.Place(), row)
	sum := &t.sums[classOf(row.entry.Kind)]
	sum.entries++
	sum.bytes += row.bytes
}

func (t *journalTable) remove(id string) {
	row, ok := t.rows[id]
	if !ok {
		return
	}
	delete(t.rows, id)
	t.places.Delete(row.entry.Place())
	sum := &t.sums[classOf(row.entry.Kind)]
	sum.entries--
	sum.bytes -= row.bytes
}

// newest iterates over the rows that are older than the place last, or all rows if last is "",
// the newest first.
func (t *journalTable) newest(last string) iter.Seq[*journalRow] {
	return func(yield func(*journalRow) bool) {
		use := func(place string, row *journalRow) bool { return place == last || yield(row) }
		if last == "" {
			t.places.Reverse(use)
		} else {
			t.places.Descend(last, use)
		}
	}
}

// excess returns the IDs of the oldest entries of a class that are beyond its
// bounds.
func (t *journalTable) excess(c journalClass, entries, bytes int) []string {
	if t.sums[c].entries <= entries && t.sums[c].bytes <= bytes {
		return nil
	}
	var out []string
	var sum journalSum
	for row := range t.newest("") {
		if classOf(row.entry.Kind) != c {
			continue
		}
		sum.entries++
		sum.bytes += row.bytes
		if sum.entries > entries || sum.bytes > bytes {
			out = append(out, row.entry.EntryID)
		}
	}
	return out
}

// JournalFilter selects entries; zero fields select all.
type JournalFilter struct {
	Kinds    []JournalKind
	Log      string    // ID or name, also of a deleted log, or the name of its volume
	Daemon   string    // ID
	From, To time.Time // not before From, before To
}

func (f *JournalFilter) wants(e *JournalEntry) bool {
	switch {
	case len(f.Kinds) > 0 && !slices.Contains(f.Kinds, e.Kind),
		f.Log != "" && f.Log != e.LogID && f.Log != e.LogName && f.Log != e.Volume && !slices.Contains(e.Volumes, f.Log) && !slices.Contains(e.Logs, f.Log),
		f.Daemon != "" && f.Daemon != e.DaemonID && !slices.Contains(e.Daemons, f.Daemon),
		!f.From.IsZero() && e.At.Before(f.From),
		!f.To.IsZero() && !e.At.Before(f.To):
		return false
	}
	return true
}

// Journal returns the selected entries, the newest first, and the revision.
func (v *View) Journal(f JournalFilter) ([]JournalEntry, int64) {
	return v.JournalAfter("", math.MaxInt, f)
}

// JournalAfter returns up to n of these entries that are older than the entry with this place,
// or the newest if place is "".
func (v *View) JournalAfter(place string, n int, f JournalFilter) ([]JournalEntry, int64) {
	v.core.RLock()
	defer v.core.RUnlock()
	var out []JournalEntry
	for row := range v.t.journal.newest(place) {
		if len(out) == n {
			break
		}
		if f.wants(&row.entry) {
			e := row.entry
			e.GivenUp, e.Daemons, e.Volumes, e.Logs = slices.Clone(e.GivenUp), slices.Clone(e.Daemons), slices.Clone(e.Volumes), slices.Clone(e.Logs)
			out = append(out, e)
		}
	}
	return out, v.core.At
}

// JournalCounts returns how many entries of each kind are kept.
func (v *View) JournalCounts() map[JournalKind]int {
	v.core.RLock()
	defer v.core.RUnlock()
	out := make(map[JournalKind]int)
	for _, row := range v.t.journal.rows {
		out[row.entry.Kind]++
	}
	return out
}

// trimOps is the number of entries that one transaction removes; etcd allows 128 operations.
const trimOps = 100

// trimOp returns the deletions of these entries.
func trimOp(ids []string) []clientv3.Op {
	ops := make([]clientv3.Op, len(ids))
	for i, id := range ids {
		ops[i] = clientv3.OpDelete(schema.PrefixJournal + id)
	}
	return ops
}

package layout

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/format"
)

// live plays a history of snapshots, in which the disk is written before each step: +a takes snapshot a, -a deletes it, and <a rolls the disk back to it.
func (w *world) live(seed uint64, history []string) {
	w.t.Helper()
	for step, what := range history {
		for range 3 {
			w.write()
		}
		w.drain()
		id := format.ID{what[1], 3}
		switch what[0] {
		case '<':
			all := w.l.Snapshots()
			w.rollbackTo(all[slices.IndexFunc(all, func(s format.Snapshot) bool { return s.ID == id })])
		case '-':
			w.appendSnapshot(&format.SnapshotChange{ID: id, Delete: true})
		default:
			w.appendSnapshot(&format.SnapshotChange{ID: id, Name: what[1:], Size: w.head.Size})
		}
		w.settle(seed)
		w.check(seed, step)
	}
}

// A deleted snapshot stays for as long as a rollback to it matters, and no longer.
func TestRollbacksKeepTheirSnapshots(t *testing.T) {
	t.Parallel()
	for history, stay := range map[string]string{
		"+a +b <a -a":                "ab",
		"+a +b <a -a -b":             "",
		"+a +b +c <a <c -a":          "bc",  // nothing is left of the first rollback
		"+a +b <a <a <b -a":          "b",   // nor of one that was repeated
		"+a +b <a +c <a <b -a":       "abc", // c has blocks of a that b lacks
		"+a +b <a +c <a <a <c -a":    "abc",
		"+a +b <a +c <a <c -a -b -c": "",
	} {
		t.Run(history, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, 1)
			w.live(1, strings.Fields(history))
			got := ""
			for _, s := range w.l.top.Snapshots {
				got += s.Name
			}
			if got != stay {
				t.Errorf("the table has %q, want %q", got, stay)
			}
		})
	}
}

// Each snapshot keeps its blocks in every history of snapshots, deletions and rollbacks.
func TestAnyHistory(t *testing.T) {
	t.Parallel()
	from := *first
	if from == 0 {
		from = testseed.New(t)
	}
	for seed := from; seed < from+60 && !t.Failed(); seed++ {
		rng, alive := rand.New(rand.NewPCG(seed, 1)), []string{}
		var history []string
		for name := 'A'; len(history) < 30; {
			switch n, i := rng.IntN(4), rng.IntN(max(1, len(alive))); {
			case len(alive) < 2 || n == 0 && len(alive) < 5:
				alive, history, name = append(alive, string(name)), append(history, "+"+string(name)), name+1
			case n <= 1:
				history = append(history, "-"+alive[i])
				alive = slices.Delete(alive, i, i+1)
			default:
				history = append(history, "<"+alive[i])
			}
		}
		t.Run("", func(t *testing.T) {
			t.Logf("seed %d: %s", seed, history)
			newWorld(t, seed|1).live(seed, history) // odd seeds have volumes of version 2
		})
	}
}

package move

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/volume/format"
)

// The log was lost during a move, and each place has objects that the other lacks.
func TestPlacesAreUnitedWithoutAHead(t *testing.T) {
	t.Parallel()
	name := func(number uint64) string {
		return format.Name{Volume: testVolume, Kind: format.KindSegment, Number: format.Number{Number: number}}.String()
	}
	const last = 6
	for _, has := range [][][]uint64{{{1, 2, 3, 4}, {4, 5, last}}, {{1, 2, 3}, {3, 4, 5, last}}} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(1)
			defer w.late.Wait()
			g := &gateway{w: w}
			w.record = append(w.record, w.bucket())
			var places []Place
			for i, id := range w.record {
				for _, number := range has[i] {
					w.buckets[id].objects[name(number)] = []byte{1}
				}
				places = append(places, Place{ID: id, Store: &connection{w.buckets[id], g}})
			}
			s := New(Options{Volume: testVolume, Logger: slog.New(slog.DiscardHandler), Control: Control{Arrived: g.arrived, Emptied: g.emptied}}, places...)
			defer s.Close()
			for tries := 1; s.Begin(t.Context(), nil, false, func() {}, func() {}) != nil; tries++ { // the stores fail from time to time
				if time.Sleep(time.Second); tries == 100 {
					t.Fatal("the gateway does not begin")
				}
			}
			counts := w.buckets[s.Current().ID]
			counts.mu.Lock()
			defer counts.mu.Unlock()
			for number := uint64(1); number <= last; number++ {
				if counts.objects[name(number)] == nil {
					t.Errorf("with the objects %v, the place that counts lacks object %d", has, number)
				}
			}
		})
	}
}

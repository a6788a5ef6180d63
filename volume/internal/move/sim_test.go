package move

import (
	"context"
	"flag"
	"log/slog"
	"maps"
	"os/exec"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/test/mutate"
	"github.com/gravenio/graven/volume/format"
)

var (
	worlds = flag.Int("worlds", 300, "how many worlds TestSim plays")
	seed   = flag.Uint64("seed", 0, "play only this world")
)

var testVolume = format.ID{9}

// gateway is a volume's gateway as far as its store is concerned: it stores objects, commits heads that lead to them, and deletes others.
type gateway struct {
	w     *world
	s     *Store
	dead  atomic.Bool
	leads map[string]bool // to what the next head leads
}

// open starts a gateway. The former one may not know yet that it is none any more.
func (w *world) open(t *testing.T) *gateway {
	g := &gateway{w: w, leads: map[string]bool{}}
	w.mu.Lock()
	record, former := slices.Clone(w.record), maps.Clone(w.former)
	w.mu.Unlock()
	var places []Place
	for _, id := range record {
		places = append(places, Place{ID: id, Store: &connection{w.buckets[id], g}})
	}
	g.s = New(Options{Volume: testVolume, Logger: slog.New(slog.DiscardHandler), Control: Control{Arrived: g.arrived, Emptied: g.emptied}}, places...)
	var named []format.ID
	if w.newest != nil {
		named, g.leads = w.newest.named, maps.Clone(w.newest.leads)
	}
	lost := named != nil && w.oneIn(10) // a new log takes the place of one that was lost
	if lost {
		named = nil
	}
	for {
		err := g.s.Begin(t.Context(), named, w.newest == nil, func() {}, func() {})
		if err == nil {
			break
		}
		time.Sleep(time.Second)
	}
	if lost {
		w.newest = &head{g.s.ToName(), w.newest.leads}
		g.s.Named(w.newest.named)
	}
	for id, emptied := range former {
		if !emptied {
			g.s.Empty(Place{ID: id, Store: &connection{w.buckets[id], g}})
		}
	}
	return g
}

// arrived is the control plane's. It refuses gateways that are none any more. Its answer may be lost.
func (g *gateway) arrived(_ context.Context, id format.ID) error {
	g.w.mu.Lock()
	record := g.w.record
	ok := !g.dead.Load() && record[len(record)-1] == id
	if ok {
		for _, other := range record[:len(record)-1] {
			g.w.former[other] = false
		}
		g.w.record = []format.ID{id}
	}
	g.w.mu.Unlock()
	if !ok || g.w.oneIn(5) {
		return errFault
	}
	return nil
}

func (g *gateway) emptied(_ context.Context, id format.ID) error {
	g.w.mu.Lock()
	defer g.w.mu.Unlock()
	if g.dead.Load() {
		return errFault
	}
	g.w.former[id] = true
	return nil
}

// put stores an object, as often as that fails, and returns its name; "" if it gives up.
func (g *gateway) put(t *testing.T, number uint64) string {
	name := format.Name{Volume: testVolume, Kind: format.KindSegment, Number: format.Number{Number: number}}.String()
	for range 100 {
		if g.s.Put(t.Context(), name, []byte{1}) == nil {
			return name
		}
		time.Sleep(100 * time.Millisecond)
	}
	return ""
}

// commit commits a head, unless the gateway is killed before.
func (g *gateway) commit(leads map[string]bool) bool {
	h := &head{g.s.ToName(), maps.Clone(leads)}
	time.Sleep(g.w.upTo(50 * time.Millisecond))
	if g.w.oneIn(20) {
		return false
	}
	g.w.newest = h
	if g.w.oneIn(20) {
		return false
	}
	g.s.Named(h.named)
	return true
}

// step does something, and returns false if the gateway was killed meanwhile.
func (g *gateway) step(t *testing.T) bool {
	w := g.w
	switch w.n(8) {
	case 0, 1, 2, 3: // objects are stored while a head is committed
		w.number += 2
		names := make(chan string, 2)
		for i := range w.number % 4 / 2 * 2 {
			go func() {
				time.Sleep(w.upTo(30 * time.Millisecond))
				names <- g.put(t, w.number-i)
			}()
		}
		ok := g.commit(g.leads)
		for range w.number % 4 / 2 * 2 {
			if name := <-names; name != "" {
				g.leads[name] = true
			}
		}
		return ok
	case 4:
		w.number++
		if name := g.put(t, w.number); name != "" {
			g.leads[name] = true
		}
	case 5: // a head that needs an object no longer, and then its deletion
		names := slices.Sorted(maps.Keys(g.leads))
		if len(names) == 0 {
			return true
		}
		gone := names[w.n(len(names))]
		delete(g.leads, gone)
		if !g.commit(g.leads) {
			return false
		}
		_ = g.s.Delete(t.Context(), gone)
	case 6:
		g.move()
	case 7:
		time.Sleep(w.upTo(30 * time.Second))
	}
	return true
}

// move has the volume move somewhere, or back.
func (g *gateway) move() {
	w := g.w
	w.mu.Lock()
	record := slices.Clone(w.record)
	w.mu.Unlock()
	next := []format.ID{record[0]}
	if len(record) == 1 {
		next = append(next, w.bucket())
	} else {
		next = []format.ID{record[1], record[0]}
	}
	w.mu.Lock()
	if !slices.Equal(w.record, record) {
		w.mu.Unlock()
		return
	}
	w.record = next
	w.mu.Unlock()
	to := next[len(next)-1]
	if w.oneIn(10) { // the gateway does not hear of it, and is killed before the next move
		return
	}
	if g.s.MoveTo(Place{ID: to, Store: &connection{w.buckets[to], g}}) == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if slices.Equal(w.record, next) { // it can't, so the control plane takes that back
		w.record = record
	}
}

func play(t *testing.T, seed uint64) {
	w := newWorld(seed)
	for range 2 + w.n(6) {
		g := w.open(t)
		for range 5 + w.n(40) {
			if err := w.check(); err != nil {
				t.Fatalf("world %d: %v", seed, err)
			}
			if !g.step(t) {
				break
			}
		}
		g.dead.Store(true)
		if w.oneIn(2) {
			w.late.Go(func() { // it goes on for a while
				time.Sleep(w.upTo(time.Minute))
				_ = g.s.Close()
			})
		} else {
			_ = g.s.Close()
		}
	}
	g := w.open(t)
	for begun := time.Now(); ; time.Sleep(time.Second) {
		if !g.s.MustName() && !g.s.Progress().Moving {
			break
		}
		if g.s.MustName() {
			h := &head{g.s.ToName(), maps.Clone(g.leads)}
			w.newest = h
			g.s.Named(h.named)
		}
		if err := w.check(); err != nil {
			t.Fatalf("world %d: %v", seed, err)
		}
		if time.Since(begun) > time.Hour {
			t.Fatalf("world %d: violated: the volume does not arrive: %+v", seed, g.s.Progress())
		}
	}
	w.late.Wait()
	if err := w.check(); err != nil {
		t.Fatalf("world %d: %v", seed, err)
	}
	if w.newest != nil && (len(w.record) != 1 || w.record[0] != w.newest.named[0]) {
		t.Fatalf("world %d: violated: the record has %v, and the log %v", seed, w.record, w.newest.named)
	}
	if err := g.s.Close(); err != nil {
		t.Error(err)
	}
}

// A volume moves to and fro while its gateway is killed, stores fail, and requests arrive late. The place that counts has everything at any time.
func TestSim(t *testing.T) {
	t.Parallel()
	first, n := *seed, 1
	if first == 0 {
		first, n = 1, *worlds
	}
	for seed := range mutate.Seeds(first, n) {
		synctest.Test(t, func(t *testing.T) { play(t, seed) })
		if t.Failed() {
			return
		}
	}
}

// TestManyWorlds plays enough worlds to meet rare cases, in a program without the race detector.
func TestManyWorlds(t *testing.T) {
	if testing.Short() {
		t.Skip("plays thousands of worlds")
	}
	t.Parallel()
	if out, err := exec.Command(mutate.BuildWith(t, nil), "-test.run=^TestSim$", "-test.timeout=10m", "-worlds=6300").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

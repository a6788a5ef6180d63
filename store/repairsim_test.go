package store

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/test/testseed"
)

var repairSeeds = flag.Int("repair-seeds", 60, "how many clusters TestRepairOfRandomClusters simulates")

// GRAVEN_SEED=N with -repair-seeds 1 repeats a cluster.
func TestRepairOfRandomClusters(t *testing.T) {
	t.Parallel()
	first := testseed.New(t)
	for i := range uint64(*repairSeeds) {
		t.Run(fmt.Sprint("seed=", first+i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newSimWorld(t, first+i).playAtRandom() })
		})
	}
}

func pick[T any](w *simWorld, all ...T) T { return all[w.random.IntN(len(all))] }

func (w *simWorld) playAtRandom() {
	racks := 2 + w.random.IntN(3)
	for range 2 + w.random.IntN(5) {
		w.addRandomHost(racks)
	}
	for range 3 + w.random.IntN(8) {
		w.addRandomVolume()
	}
	w.fillTo(pick[int64](w, 10, 30, 50, 70, 95))
	w.settle()
	for range 6 {
		if w.random.IntN(3) == 0 {
			w.tryHostLoss()
		}
		for range 1 + w.random.IntN(3) {
			w.randomEvent(racks)
			for range w.random.IntN(5) {
				w.tick()
			}
		}
		w.settle()
	}
}

func (w *simWorld) addRandomHost(racks int) {
	labels := map[string]string{"rack": fmt.Sprint(len(w.hosts) % racks), "ssd": pick(w, "yes", "yes", "yes", "no")}
	var disks []int64
	for range pick(w, 1, 1, 2, 3) {
		disks = append(disks, pick[int64](w, 1024, 4096, 4096, 8192))
	}
	h := w.addHost(fmt.Sprint("h", w.ids), labels, disks...)
	for _, d := range h.disks {
		d.others = pick[int64](w, 0, 0, 100<<30)
	}
	w.tell("%s joins", h.id)
}

func (w *simWorld) addRandomVolume() {
	rules := schema.CopySetRecord{
		WantedCopies: pick(w, 2, 2, 3), MinCopies: pick(w, 1, 1, 1, 2), FailureDomain: pick(w, "", "", "rack", "rack", "rack", "daemon"),
	}
	if w.random.IntN(5) == 0 {
		rules.Labels = map[string]string{"ssd": "yes"}
	}
	w.addVolume(rules, w.random.IntN(2) == 0, copies.PlacementHints{Prefer: []string{pick(w, w.hosts...).id}})
}

// fillTo lets the guests write about a percentage of the disks' capacity.
func (w *simWorld) fillTo(percent int64) {
	var capacity int64
	for _, d := range w.disks {
		capacity += d.capacity
	}
	for _, v := range w.volumes {
		share := capacity * percent / 100 / int64(len(w.volumes)*v.rec.Wanted())
		w.write(v, 1+w.random.Int64N(2*share))
	}
}

func (w *simWorld) randomEvent(racks int) {
	w.forgetMoves()
	h := pick(w, w.hosts...)
	d := pick(w, h.disks...)
	relabel := func(name, value string) {
		if h.up {
			w.tell("%s restarts with %s=%s", h.id, name, value)
			h.labels[name] = value
			w.start(h)
		}
	}
	switch event := w.random.IntN(16); {
	case event < 2:
		w.tell("%s fails", h.id)
		w.stop(h)
	case event < 5:
		w.tell("all hosts and disks work again")
		for _, d := range w.allDisks() {
			if d.failed = false; !d.host.up {
				w.start(d.host)
			}
		}
	case event == 5 && !h.up && len(w.hosts) > 2:
		w.tell("%s is declared lost", h.id)
		w.giveUp(h)
	case event < 7:
		w.tell("%s fails", d.name)
		d.failed = true
	case event == 7:
		relabel("rack", fmt.Sprint(w.random.IntN(racks)))
	case event == 8:
		pick(w, func() { relabel("ssd", pick(w, "yes", "no")) }, func() { relabel("host", pick(w, w.hosts...).id) })()
	case event == 9:
		h.draining = !h.draining
		w.tell("%s drains: %v", h.id, h.draining)
		w.register(h)
	case event == 10:
		d.draining = !d.draining
		w.tell("%s drains: %v", d.name, d.draining)
	case event == 11:
		w.addRandomHost(racks)
	case event == 12:
		w.skew = pick(w, -24*time.Hour, 0, 24*time.Hour)
		w.tell("the wall clock is off by %v", w.skew)
	case event == 13:
		w.tell("a new server leads")
		w.elect()
	default:
		w.tell("guests write")
		w.addRandomVolume()
		w.fillTo(pick[int64](w, 1, 10, 40))
	}
	w.report()
}

// simulate runs a scripted case.
func simulate(t *testing.T, script func(w *simWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { script(newSimWorld(t, testseed.New(t))) })
}

func rack(name string) map[string]string { return map[string]string{"rack": name} }

// mustAdd adds an idle volume with data.
func (w *simWorld) mustAdd(rules schema.CopySetRecord, mib int64) *simVolume {
	w.t.Helper()
	v := w.addVolume(rules, false, copies.PlacementHints{})
	if v == nil {
		w.fail("a volume was refused")
	}
	w.write(v, mib*simMiB)
	return v
}

// want settles, and expects a part's copies on these disks.
func (w *simWorld) want(p *simPart, disks ...string) {
	w.t.Helper()
	w.settle()
	if got := slices.Sorted(slices.Values(w.view.t.copies.HoldersOf(p.set()))); !slices.Equal(got, disks) {
		w.fail("want copies on %v: %s", disks, w.describe(p))
	}
}

func TestRepairOfCopiesInOneRack(t *testing.T) {
	simulate(t, func(w *simWorld) {
		w.addHost("a1", rack("a"), 1024)
		b1 := w.addHost("b1", rack("b"), 1024)
		v := w.mustAdd(schema.CopySetRecord{FailureDomain: "rack"}, 10)
		b1.labels["rack"] = "a"
		w.start(b1)
		w.want(v.parts[0], "a1", "b1")
		weak := w.view.WeakCopies()[0]
		if weak.NoDisk == "" || weak.Copies[0].Misplaced != "" || weak.Copies[1].Misplaced != "shares the rack a with "+weak.Copies[0].DaemonID {
			w.fail("without another rack: %+v", weak)
		}
		w.addHost("c1", rack("c"), 1024)
		w.want(v.parts[0], weak.Copies[0].DaemonID, "c1")
	})
}

func TestRepairWithinARack(t *testing.T) {
	simulate(t, func(w *simWorld) {
		a1, b1 := w.addHost("a1", rack("a"), 1024), w.addHost("b1", rack("b"), 1024)
		w.addHost("c1", rack("c"), 1024)
		v := w.mustAdd(schema.CopySetRecord{FailureDomain: "rack", WantedCopies: 3}, 10)
		w.addHost("a2", rack("a"), 1024)
		w.addHost("b2", rack("b"), 1024)
		w.stop(a1)
		w.want(v.parts[0], "a2", "b1", "c1")
		b1.draining = true
		w.register(b1)
		w.want(v.parts[0], "a2", "b2", "c1")
	})
}

func TestRepairIgnoresTheWallClock(t *testing.T) {
	for _, skew := range []time.Duration{24 * time.Hour, -24 * time.Hour} {
		t.Run(skew.String(), func(t *testing.T) {
			simulate(t, func(w *simWorld) {
				a := w.addHost("a", nil, 1024)
				w.addHost("b", nil, 1024)
				v := w.mustAdd(schema.CopySetRecord{}, 10)
				w.addHost("c", nil, 1024)
				w.skew = skew
				w.stop(a)
				if w.tick(); len(v.rec.Copies) > 2 {
					w.fail("the rebuild begins within the grace time")
				}
				w.want(v.parts[0], "b", "c")
			})
		})
	}
}

func TestRepairLeavesRoomForGuests(t *testing.T) {
	simulate(t, func(w *simWorld) {
		a := w.addHost("a", nil, 4096)
		w.addHost("b", nil, 4096)
		v := w.mustAdd(schema.CopySetRecord{}, 940)
		w.addHost("c", nil, 1024)
		if loss := w.view.HostLoss(); loss.NoRoom != 1 || loss.NoRoomBytes != 940*simMiB {
			w.fail("no warning: %+v", loss)
		}
		w.stop(a)
		w.want(v.parts[0], "a", "b")
		w.setMaxFill(99)
		w.want(v.parts[0], "b", "c")
	})
}

func TestRepairOfPartsMadeDuringAnOutage(t *testing.T) {
	for minCopies, wantMiB := range map[int]int64{1: 2500, 2: 10} {
		t.Run(fmt.Sprint(minCopies), func(t *testing.T) {
			simulate(t, func(w *simWorld) {
				a := w.addHost("a", nil, 2048, 2048, 2048)
				w.addHost("b", nil, 1024, 1024, 1024)
				v := w.mustAdd(schema.CopySetRecord{MinCopies: minCopies}, 10)
				w.stop(a)
				if _, err := w.view.t.copies.PlacePart(v.id, &v.rec, "00000001", nil); err == nil {
					w.fail("the volume gets a part with one copy, although its first part has room")
				}
				w.write(v, 2490*simMiB)
				w.start(a)
				w.settle()
				if s := w.view.t.copies.Space(2); s.StoredBytes != wantMiB*simMiB || len(w.view.WeakCopies()) > 0 {
					w.fail("%d MiB are stored, want %d; degraded: %v", s.StoredBytes/simMiB, wantMiB, w.view.WeakCopies())
				}
			})
		})
	}
}

// Each volume prefers all three hosts, which have its log.
func TestRepairSparesASmallDisk(t *testing.T) {
	simulate(t, func(w *simWorld) {
		for _, id := range []string{"a", "b"} {
			w.addHost(id, nil, 30<<10).disks[0].others = 200 << 30
		}
		w.mustAdd(schema.CopySetRecord{}, 100)
		small := w.addHost("c", nil, 1024).disks[0]
		for range 100 {
			w.addVolume(schema.CopySetRecord{}, false, copies.PlacementHints{Prefer: []string{"a", "b", "c"}})
		}
		if n := len(small.copies); n > 40 {
			w.fail("the small disk has %d of 100 new volumes", n)
		}
	})
}

// A disk of 60% on a large file system is fuller than a disk of 30% on its own.
func TestRepairComparesFillsAsDFDoes(t *testing.T) {
	simulate(t, func(w *simWorld) {
		w.addHost("a", nil, 10<<10).disks[0].others = 1000 << 30
		w.addHost("b", nil, 20<<10)
		w.mustAdd(schema.CopySetRecord{}, 6<<10)
		w.addHost("c", nil, 20<<10).disks[0].others = 1000 << 30
		for _, row := range w.view.t.copies.Disks {
			d := &row.Placeable
			if fill := 100 * (1 - float64(d.FreeBytes)/float64(d.CapacityBytes) +
				d.FillBias); int(fill+0.5) != row.Rec.Percent() {
				w.fail("placement takes %s for %.0f%% full, and df for %d%%", d.ID, fill, row.Rec.Percent())
			}
		}
	})
}

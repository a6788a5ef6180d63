package store

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// The simulation of placement and repair runs this package's decisions against simulated agents and gateways. It
// needs a synctest bubble, whose clock it advances. A map takes the place of etcd.
//
//	repairsim_world_test.go    hosts, disks and volumes as they are; their records; the leader's round
//	repairsim_gateway_test.go  what gateways and guests do
//	repairsim_check_test.go    the promises, checked against the world and without the view's rules
//	repairsim_test.go          random events and scripted cases

const (
	simGrace = 10 * time.Minute
	simTick  = simGrace / 2
	simMiB   = int64(1) << 20
)

type simHost struct {
	id           string
	labels       map[string]string
	up, draining bool
	incarnation  uint64
	downSince    time.Time
	disks        []*simDisk
}

type simDisk struct {
	host             *simHost
	name, id         string
	capacity, others int64 // the room for copies, and the other files on the file system
	failed, draining bool
	copies           map[string]*simCopy
	reported         schema.DiskRecord
}

type simCopy struct {
	part  *simPart
	bytes int64
	// rebuilt says that a rebuild or a move fills the copy, and that no guest has written since its placement.
	rebuilt bool
	// left has the disks from which the copy's predecessors have moved away since the last event.
	left []*simDisk
}

type simPart struct {
	volume *simVolume
	id     string
	bytes  int64
}

type simVolume struct {
	id     string
	served bool
	rec    schema.CopySetRecord
	parts  []*simPart
}

type simWorld struct {
	t       *testing.T
	seed    uint64
	random  *rand.Rand
	hosts   []*simHost
	disks   map[string]*simDisk // by ID
	volumes []*simVolume
	maxFill int
	skew    time.Duration // of the servers' wall clocks
	story   []string

	records  map[string]etcd.Entry
	revision int64
	ids      int

	view     *View
	balancer balancer
	elected  time.Time
}

func newSimWorld(t *testing.T, seed uint64) *simWorld {
	w := &simWorld{t: t, seed: seed, random: rand.New(rand.NewPCG(seed, 0)), disks: map[string]*simDisk{}, records: map[string]etcd.Entry{}}
	w.elect()
	w.setMaxFill(90)
	return w
}

func (w *simWorld) tell(format string, args ...any) {
	w.story = append(w.story, fmt.Sprintf(format, args...))
}

func (w *simWorld) fail(format string, args ...any) {
	w.t.Helper()
	var state strings.Builder
	for _, d := range w.allDisks() {
		fmt.Fprintf(&state, "%s %v: available %v, draining %v, %d of %d MiB free\n", d.name, d.host.labels, d.available(), d.leaves(), d.free()/simMiB, d.capacity/simMiB)
	}
	w.t.Fatalf("seed %d: %s\n%s\n%s", w.seed, fmt.Sprintf(format, args...), strings.Join(w.story[max(0, len(w.story)-60):], "\n"), &state)
}

// elect starts a new server, which reads all records and becomes the leader.
func (w *simWorld) elect() {
	w.view, w.balancer, w.elected = newView(0).show(newTables()), balancer{}, time.Now()
	// The view ranges over maps, so a sequence of numbers would reach its placements in a different order each time.
	w.view.t.copies.Random = func() uint64 { return rand.NewPCG(w.seed, uint64(w.revision)).Uint64() }
	for _, key := range slices.Sorted(maps.Keys(w.records)) {
		w.apply(w.records[key])
	}
}

func (w *simWorld) apply(e etcd.Entry) {
	if err := w.view.t.set(e, time.Now()); err != nil {
		w.t.Fatal(err)
	}
}

func (w *simWorld) put(key string, rec any) {
	w.revision++
	w.records[key] = etcd.Entry{Key: key, Value: []byte(schema.Encode(rec)), ModRevision: w.revision, CreateRevision: 1}
	w.apply(w.records[key])
}

func (w *simWorld) remove(key string) {
	w.revision++
	delete(w.records, key)
	w.view.t.remove(key, time.Now())
}

// newID returns the next UUID. That of a copy names its part.
func (w *simWorld) newID(part string) string {
	w.ids++
	if part == partid.First {
		return fmt.Sprintf("%08x-0000-4000-8000-%012x", w.random.Uint32(), w.ids)
	}
	return fmt.Sprintf("%s-0000-8000-8000-%012x", part, w.ids)
}

func (w *simWorld) wallClock() time.Time { return time.Now().Add(w.skew).UTC() }

// setMaxFill also turns the safety limit off, which would only keep repairs from being tried.
func (w *simWorld) setMaxFill(percent int) {
	rec := view.NewPlannerRecord()
	w.maxFill, rec.Limits.MaxFillPercent, rec.Limits.MaxDownPercent = percent, percent, 100
	w.put(schema.KeyPlanner, rec)
}

func (w *simWorld) addHost(id string, labels map[string]string, capacitiesMiB ...int64) *simHost {
	h := &simHost{id: id, labels: map[string]string{"host": id}}
	maps.Copy(h.labels, labels)
	for i, mib := range capacitiesMiB {
		d := &simDisk{
			host: h, name: copies.DiskName(id, i+1), id: w.newID(""), capacity: mib * simMiB,
			copies: map[string]*simCopy{},
		}
		h.disks, w.disks[d.id] = append(h.disks, d), d
	}
	w.hosts = append(w.hosts, h)
	w.start(h)
	return h
}

func (w *simWorld) register(h *simHost) {
	w.put(schema.PrefixDaemons+h.id, schema.DaemonRecord{
		Header: schema.NewHeader(), Incarnation: h.incarnation, Labels: h.labels, Draining: h.draining, DownSince: h.downSince,
		RegisteredAt: w.wallClock(), Media: "file", CapacityBytes: 1 << 30,
	})
}

func (w *simWorld) start(h *simHost) {
	h.up, h.downSince = true, time.Time{}
	h.incarnation++
	w.register(h)
	w.put(schema.PrefixLive+h.id, schema.LiveRecord{Header: schema.NewHeader(), Incarnation: h.incarnation})
	w.report()
}

func (w *simWorld) stop(h *simHost) {
	if h.up {
		h.up, h.downSince = false, w.wallClock()
		w.remove(schema.PrefixLive + h.id)
		w.register(h)
	}
}

// giveUp removes a host that is down, unless the store would refuse that.
func (w *simWorld) giveUp(h *simHost) {
	if on := w.view.copies.VolumesOn(h.id); len(on.Last)+len(on.Unknown) > 0 {
		return
	}
	for _, d := range h.disks {
		w.remove(schema.PrefixDisks + d.name)
		delete(w.disks, d.id)
	}
	w.remove(schema.PrefixDaemons + h.id)
	w.hosts = slices.DeleteFunc(w.hosts, func(o *simHost) bool { return o == h })
}

func (w *simWorld) allDisks() (all []*simDisk) {
	for _, h := range w.hosts {
		all = append(all, h.disks...)
	}
	return all
}

func (d *simDisk) available() bool { return d != nil && d.host.up && !d.failed }

func (d *simDisk) leaves() bool { return d.draining || d.host.draining }

func (d *simDisk) free() int64 {
	free := d.capacity
	for _, c := range d.copies {
		free -= c.bytes
	}
	return free
}

// report has each agent report its disks, as tryReportDisk records that.
func (w *simWorld) report() {
	for _, d := range w.allDisks() {
		if !d.host.up {
			continue
		}
		r := ReportDiskRequest{DaemonID: d.host.id, Incarnation: d.host.incarnation, Several: len(d.host.disks) > 1, Disk: Disk{
			DiskID: d.id, SizeBytes: d.capacity + d.others, UsedBytes: d.capacity - d.free(), FreeBytes: d.free(),
		}}
		if d.failed {
			r.Error = "input/output error"
		}
		for _, id := range slices.Sorted(maps.Keys(d.copies)) {
			r.Copies = append(r.Copies, StoredCopy{CopyID: id, VolumeID: d.copies[id].part.volume.id, Bytes: d.copies[id].bytes})
		}
		next := copies.RecordOf(&r, &d.reported)
		next.Leaving, next.Draining = w.view.copies.CopiesToEvict(&r, d.reported.Leaving), d.draining
		if d.failed && d.reported.Error == "" {
			next.FailingSince = w.wallClock()
		}
		if !next.SameReport(&d.reported) || next.Draining != d.reported.Draining {
			d.reported = next
			w.put(schema.PrefixDisks+d.name, next)
		}
	}
}

// lead is a round of the leader.
func (w *simWorld) lead() {
	t, now := w.view.t, time.Since(w.elected)
	ends := w.balancer.moves.Ends(t.copies, now)
	slices.SortFunc(ends, func(a, b planner.End) int { return strings.Compare(a.ID, b.ID) })
	moves, _ := w.balancer.plan(t, false, planner.Duration(now))
	for _, e := range ends {
		rec := *t.Tasks[e.ID].Rec
		records.EndTask(&rec, e.State, e.Why)
		w.tell("  the move from %s to %s is %s %s", rec.DaemonID, rec.To, e.State, e.Why)
		w.put(schema.PrefixTasks+e.ID, rec)
	}
	for _, m := range moves {
		w.tell("  %.4s moves from %s to %s: %s", m.Owner, m.From, m.To, m.Reason)
		rec := copies.CopyMoveTask(m, "")
		if before := t.Tasks[rec.OperatorID]; before != nil {
			rec.Attempts = before.Rec.Attempts + 1
		}
		w.put(schema.PrefixTasks+rec.OperatorID, rec)
	}
}

// tick lets half a grace time pass.
func (w *simWorld) tick() {
	time.Sleep(simTick)
	w.report()
	w.lead()
	var tended []string
	for _, d := range w.allDisks() {
		tended = append(tended, w.view.t.copies.VolumesToRepair(d.name, 0)...)
	}
	for _, v := range w.volumes {
		if v.served || slices.Contains(tended, v.id) {
			for _, p := range v.parts {
				w.tend(p)
			}
		}
	}
	w.report()
}

// forgetMoves is for events, which can be a reason to take a move back.
func (w *simWorld) forgetMoves() {
	for _, d := range w.disks {
		for _, c := range d.copies {
			c.left = nil
		}
	}
}

// settle ticks until nothing has changed for some grace times, and then checks the promises.
func (w *simWorld) settle() {
	w.t.Helper()
	w.forgetMoves()
	for ticks, calm := 0, 0; calm < 5; ticks++ {
		before := w.revision
		if w.tick(); w.revision == before && len(w.view.t.copies.CopyMoves) == 0 {
			calm++
		} else {
			calm = 0
		}
		if ticks == 2000 {
			w.fail("the moves don't end")
		}
	}
	w.check()
}

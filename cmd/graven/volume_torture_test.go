package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/fleet"
	"github.com/gravenio/graven/internal/test/testseed"
	"github.com/gravenio/graven/volume/format"
)

var (
	tortureFor  = flag.Duration("torture", time.Minute, "how long TestVolumeTorture repeats its faults; each comes once at least")
	tortureSeed = flag.Uint64("tortureseed", 0, "seed of TestVolumeTorture's requests and faults; 0 for the usual one")
)

// Parts of a cluster are killed, or hang, while clients use a volume. After each fault, all that was written is compared. The
// clients' requests say in each word who wrote it.
func TestVolumeTorture(t *testing.T) {
	skipUnasked(t)
	seed := *tortureSeed
	if seed == 0 {
		seed = testseed.New(t)
	}
	t.Logf("seed %d: -tortureseed repeats the requests and the faults, but not their timing", seed)
	h := newTorture(t, rand.New(rand.NewPCG(seed, 0)))
	checkDamaged := h.damageObjects()
	faults := []struct {
		name string
		do   func()
	}{
		{"the gateway is killed, also while it opens the volume", h.killOpeningGateways},
		{"the gateway is stopped", h.stopGateway},
		{"an agent is killed", func() { h.killAgents(1) }},
		{"two agents are killed", func() { h.killAgents(2) }},
		{"three agents are killed", func() { h.killAgents(3) }},
		{"the control plane is killed", h.killControl},
		{"everything is killed", h.killEverything},
		{"a gateway hangs, and another takes over", h.takeOver},
		{"clients are killed", h.killClients},
		{"a checkpoint is made", h.checkpoint},
		{"the volume is moved to another folder, and its gateway killed", h.moveAway},
		{"a clone replaces the volume and is flattened, and the command killed", h.flattenClone},
		{"a clone replaces the volume and is flattened under load, and its gateway killed", h.flattenServed},
	}
	var order []int
	begun := time.Now()
	for n := 0; n < len(faults) || time.Since(begun) < *tortureFor; n++ {
		if n%len(faults) == 0 {
			order = h.random.Perm(len(faults))
		}
		fault := faults[order[n%len(faults)]]
		h.more()
		t.Logf("after %d requests: %s", h.requests(), fault.name)
		fault.do()
		h.more()
		h.compareDisk(slices.Concat(h.areas, []sectors{h.filled})...)
	}
	h.compareDisk(h.whole())
	checkDamaged()
}

// skipUnasked skips a test that takes minutes, unless it runs beside those of guests.
func skipUnasked(t *testing.T) {
	t.Helper()
	skipShort(t)
	if *guestKernel == "" {
		t.Skip("it takes more than a minute: see `make guesttest`")
	}
}

// torture is a site with a volume under load.
type torture struct {
	*site
	*diskLoad
	random  *rand.Rand
	filled  sectors  // the end of the disk, which is written in order, and by no client of the load
	store   string   // folder
	sockets string   // folder
	program string   // that is the gateway
	flags   []string // of the gateway
	gateway *process
	turns   int // of gateways that took over
}

func newTorture(t *testing.T, random *rand.Rand) *torture {
	t.Helper()
	s := newSite(t, 0)
	for i := range 3 {
		a, err := s.AddAgent(fmt.Sprint("d", i+1), 256<<20, true, "--ttl", siteTTL.String())
		s.ok(err)
		s.ok(a.Start())
	}
	s.up()
	return s.newVolumeLoad("graven", 5, random)
}

// newVolumeLoad creates a volume whose store is a folder, and starts its gateway, which is the given program, and clients.
func (s *site) newVolumeLoad(program string, clients int, random *rand.Rand) *torture {
	s.t.Helper()
	h := &torture{site: s, program: program, random: random, store: s.t.TempDir(), sockets: s.t.TempDir()}
	h.begin(clients, "--store", h.store)
	return h
}

// begin creates the volume with more flags, and starts its gateway and clients.
func (h *torture) begin(clients int, create ...string) {
	h.t.Helper()
	const size, quarter = 4 << 30 / sector, 1 << 30 / sector
	h.filled = sectors{size - 40<<20/sector, size}
	h.diskLoad = &diskLoad{diskModel: newDiskModel(size), socket: filepath.Join(h.sockets, "0")}
	for i, mib := range []uint64{16, 8, 2} { // in a smaller area, requests share blocks more often
		first := uint64(i) * quarter
		h.areas = append(h.areas, sectors{first, first + mib<<20/sector})
	}
	h.graven(append([]string{"volume", "create", "v1", "--size", fmt.Sprint(size * sector), "--capacity", "64MiB"}, create...)...)
	h.serve()
	h.start(clients, h.random)
	h.t.Cleanup(h.stop)
}

// more returns when the clients have done more.
func (h *torture) more() { h.moreBatches(50) }

func (h *torture) moreBatches(n int64) {
	h.t.Helper()
	want := h.batches.Load() + n
	await.Until(h.t, func() string { return "the clients do not go on: " + h.gateway.stderr() }, func() bool {
		h.healthy()
		return h.batches.Load() >= want
	})
}

func (h *torture) healthy() {
	h.t.Helper()
	select {
	case err := <-h.failed:
		h.t.Fatalf("%v\n%s", err, h.gateway.stderr())
	default:
	}
}

// compareDisk compares parts of the disk while the clients pause.
func (h *torture) compareDisk(parts ...sectors) {
	h.t.Helper()
	h.gate.Lock()
	defer h.gate.Unlock()
	h.healthy()
	for _, s := range parts {
		h.ok(h.compare(h.socket, s, h.random))
	}
}

// nap lets a random time pass, so that a fault comes at any moment.
func (h *torture) nap(most time.Duration) { time.Sleep(time.Duration(h.random.Int64N(int64(most)))) }

// leased is what a gateway says that ends because another one has the volume.
const leased = "wait until its lease expires"

func (h *torture) openGateway(args ...string) {
	h.t.Helper()
	h.gateway = startProgram(h.t, nil, h.program, append([]string{"volume", "serve", "v1", "--api", h.api, "--socket", h.socket, "--log-level", "warn"}, slices.Concat(h.flags, args)...)...)
}

// serve starts gateways until one opens the volume, as a service manager does: if one was killed in the moment in which it got the
// log, the next ones have to wait for its lease.
func (h *torture) serve(args ...string) {
	h.t.Helper()
	await.Until(h.t, func() string { return h.gateway.stderr() }, func() bool {
		h.openGateway(args...)
		return h.gateway.await(h.t, "is ready at|"+leased)[0] != leased
	})
}

func (h *torture) killGateway() {
	h.t.Helper()
	_ = h.gateway.Signal(syscall.SIGKILL)
	if status := h.gateway.exit(h.t); status >= 0 && !strings.Contains(h.gateway.stderr(), leased) {
		h.t.Fatalf("the gateway had ended with %d: %s", status, h.gateway.stderr())
	}
}

func (h *torture) killOpeningGateways() {
	h.t.Helper()
	for range 3 {
		h.killGateway()
		h.openGateway()
		h.nap(300 * time.Millisecond)
	}
	h.killGateway()
	h.serve()
}

func (h *torture) stopGateway() {
	h.t.Helper()
	h.gateway.signal(h.t, syscall.SIGTERM)
	if status := h.gateway.exit(h.t); status != 0 {
		h.t.Fatalf("the gateway ended with %d: %s", status, h.gateway.stderr())
	}
	h.serve()
}

// killAgents kills some agents. Without one of the three, the clients go on.
func (h *torture) killAgents(n int) {
	h.t.Helper()
	some := h.random.Perm(3)[:n]
	for _, i := range some {
		h.ok(h.Agents()[i].Kill())
	}
	if n == 1 {
		h.more()
	}
	for _, i := range some {
		h.nap(time.Second)
		h.ok(h.Agents()[i].Start())
	}
}

// killControl kills the API servers and etcd. The clients go on without them.
func (h *torture) killControl() {
	h.t.Helper()
	for _, p := range h.control() {
		h.ok(p.Kill())
	}
	h.more()
	h.startControl()
}

func (h *torture) control() []*fleet.Process {
	all := []*fleet.Process{h.Etcd()[0].Process}
	for _, s := range h.Servers() {
		all = append(all, s.Process)
	}
	return all
}

func (h *torture) startControl() {
	h.t.Helper()
	h.ok(h.StartEtcd(h.ctx()))
	for _, s := range h.Servers() {
		h.ok(s.Start())
		h.ok(s.Ready(h.ctx()))
	}
}

func (h *torture) killEverything() {
	h.t.Helper()
	all := h.control()
	for _, a := range h.Agents() {
		all = append(all, a.Process)
	}
	gateway := h.random.IntN(len(all))
	for i, j := range h.random.Perm(len(all)) {
		if i == gateway {
			h.killGateway()
		}
		h.ok(all[j].Kill())
	}
	h.startControl()
	for _, a := range h.Agents() {
		h.ok(a.Start())
	}
	h.serve()
}

// killClients ends connections that have requests under way. Their clients connect again.
func (h *torture) killClients() {
	for range 20 {
		h.drop(func() bool { return h.random.IntN(2) == 0 })
		h.nap(50 * time.Millisecond)
	}
}

// takeOver starts a second gateway while the first one hangs. When that goes on, it must not acknowledge anything, nor
// read what is old.
func (h *torture) takeOver() {
	h.t.Helper()
	block := sectors{h.areas[0].end, h.areas[0].end + blockSectors} // no client of the load uses it
	old := h.gateway
	client, err := dialNBD(h.socket)
	h.ok(err)
	defer client.Close()
	h.ok(h.do(client, h.request(nbdWrite, block)))
	old.signal(h.t, syscall.SIGSTOP)
	h.turns++
	h.move(filepath.Join(h.sockets, fmt.Sprint(h.turns)))
	h.serve("--takeover")
	next, err := dialNBD(h.socket)
	h.ok(err)
	defer next.Close()
	h.ok(h.do(next, h.request(nbdWrite, block)))

	write, read := h.request(nbdWrite, block), h.request(nbdRead, block)
	done := make(chan error, 1)
	go func() { done <- client.exchange(write, read) }()
	old.signal(h.t, syscall.SIGCONT)
	h.ok(<-done)
	if write.answered && write.code == 0 {
		h.t.Errorf("the old gateway acknowledges a write\n%s", old.stderr())
	}
	if read.answered && read.code == 0 {
		h.ok(h.done(read))
	}
	old.exit(h.t)
	h.ok(h.do(next, h.request(nbdRead, block)))
}

// checkpoint writes so much in order that full segments follow one another. Then it stops gateways until the volume needs a
// checkpoint, because a head can't name more of them, and compares the whole disk.
func (h *torture) checkpoint() {
	h.t.Helper()
	h.ok(h.fill(h.socket, h.filled))
	made := func() int {
		files, err := filepath.Glob(filepath.Join(h.store, "*", "c", "*"))
		h.ok(err)
		return len(files)
	}
	for before, turns := made(), 0; made() == before; turns++ {
		if turns > format.MaxWriters+1 {
			h.t.Fatalf("%d gateways have stored something, and there is no new checkpoint", turns)
		}
		h.more()
		h.stopGateway()
	}
	h.compareDisk(h.whole())
}

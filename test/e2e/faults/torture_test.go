package faults

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/fleet"
	"github.com/gravenio/graven/test/nbdload"
	"github.com/gravenio/graven/test/testseed"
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
	h := e2e.NewVolumeSite(t, e2e.ShortLease, rand.New(rand.NewPCG(seed, 0)))
	checkDamaged := damageObjects(h)
	faults := []struct {
		name string
		do   func()
	}{
		{"the gateway is killed, also while it opens the volume", h.KillOpeningGateways},
		{"the gateway is stopped", h.StopGateway},
		{"an agent is killed", func() { killAgents(h, 1) }},
		{"two agents are killed", func() { killAgents(h, 2) }},
		{"three agents are killed", func() { killAgents(h, 3) }},
		{"the control plane is killed", func() { killControl(h) }},
		{"everything is killed", func() { killEverything(h) }},
		{"a gateway hangs, and another takes over", func() { takeOver(h) }},
		{"clients are killed", func() { killClients(h) }},
		{"a checkpoint is made", func() { checkpoint(h) }},
		{"the volume is moved to another folder, and its gateway killed", h.MoveAway},
		{"a clone replaces the volume and is flattened, and the command killed", h.FlattenClone},
		{"a clone replaces the volume and is flattened under load, and its gateway killed", h.FlattenServed},
	}
	var order []int
	begun := time.Now()
	for n := 0; n < len(faults) || time.Since(begun) < *tortureFor; n++ {
		if n%len(faults) == 0 {
			order = h.Random.Perm(len(faults))
		}
		fault := faults[order[n%len(faults)]]
		h.More()
		t.Logf("after %d requests: %s", h.Requests(), fault.name)
		fault.do()
		h.More()
		h.CompareDisk(slices.Concat(h.Areas, []nbdload.Sectors{h.Filled})...)
	}
	h.CompareDisk(h.Whole())
	checkDamaged()
}

// skipUnasked skips a test that takes minutes, unless it runs beside those of guests.
func skipUnasked(t *testing.T) {
	t.Helper()
	e2e.Long(t)
	if *guestKernel == "" {
		t.Skip("it takes more than a minute: see `make guesttest`")
	}
}

// killAgents kills some agents. Without one of the three, the clients go on.
func killAgents(h *e2e.VolumeSite, n int) {
	h.T.Helper()
	some := h.Random.Perm(3)[:n]
	for _, i := range some {
		h.OK(h.Agents()[i].Kill())
	}
	if n == 1 {
		h.More()
	}
	for _, i := range some {
		h.Nap(time.Second)
		h.OK(h.Agents()[i].Start())
	}
}

// killControl kills the API servers and etcd. The clients go on without them.
func killControl(h *e2e.VolumeSite) {
	h.T.Helper()
	for _, p := range controlProcesses(h) {
		h.OK(p.Kill())
	}
	h.More()
	startControl(h)
}

func controlProcesses(h *e2e.VolumeSite) []*fleet.Process {
	all := []*fleet.Process{h.Etcd()[0].Process}
	for _, s := range h.Servers() {
		all = append(all, s.Process)
	}
	return all
}

func startControl(h *e2e.VolumeSite) {
	h.T.Helper()
	h.OK(h.StartEtcd(h.Ctx()))
	for _, s := range h.Servers() {
		h.OK(s.Start())
		h.OK(s.Ready(h.Ctx()))
	}
}

func killEverything(h *e2e.VolumeSite) {
	h.T.Helper()
	all := controlProcesses(h)
	for _, a := range h.Agents() {
		all = append(all, a.Process)
	}
	gateway := h.Random.IntN(len(all))
	for i, j := range h.Random.Perm(len(all)) {
		if i == gateway {
			h.KillGateway()
		}
		h.OK(all[j].Kill())
	}
	startControl(h)
	for _, a := range h.Agents() {
		h.OK(a.Start())
	}
	h.Serve()
}

// killClients ends connections that have requests under way. Their clients connect again.
func killClients(h *e2e.VolumeSite) {
	for range 20 {
		h.Drop(func() bool { return h.Random.IntN(2) == 0 })
		h.Nap(50 * time.Millisecond)
	}
}

// takeOver starts a second gateway while the first one hangs. When that goes on, it must not acknowledge anything, nor
// read what is old.
func takeOver(h *e2e.VolumeSite) {
	h.T.Helper()
	block := nbdload.Sectors{First: h.Areas[0].End, End: h.Areas[0].End + nbdload.BlockSectors} // no client of the load uses it
	old := h.Gateway
	client, err := nbdload.Dial(h.Socket)
	h.OK(err)
	defer client.Close()
	h.OK(h.Do(client, h.Request(nbdload.Write, block)))
	old.Send(h.T, syscall.SIGSTOP)
	h.Turns++
	h.Move(filepath.Join(h.Sockets, fmt.Sprint(h.Turns)))
	h.Serve("--takeover")
	next, err := nbdload.Dial(h.Socket)
	h.OK(err)
	defer next.Close()
	h.OK(h.Do(next, h.Request(nbdload.Write, block)))

	write, read := h.Request(nbdload.Write, block), h.Request(nbdload.Read, block)
	done := make(chan error, 1)
	go func() { done <- client.Exchange(write, read) }()
	old.Send(h.T, syscall.SIGCONT)
	h.OK(<-done)
	if write.Answered && write.Code == 0 {
		h.T.Errorf("the old gateway acknowledges a write\n%s", old.Stderr())
	}
	if read.Answered && read.Code == 0 {
		h.OK(h.Done(read))
	}
	old.Exit(h.T)
	h.OK(h.Do(next, h.Request(nbdload.Read, block)))
}

// checkpoint writes so much in order that full segments follow one another. Then it stops gateways until the volume needs a
// checkpoint, because a head can't name more of them, and compares the whole disk.
func checkpoint(h *e2e.VolumeSite) {
	h.T.Helper()
	h.OK(h.Fill(h.Socket, h.Filled))
	made := func() int {
		files, err := filepath.Glob(filepath.Join(h.Store, "*", "c", "*"))
		h.OK(err)
		return len(files)
	}
	for before, turns := made(), 0; made() == before; turns++ {
		if turns > format.MaxWriters+1 {
			h.T.Fatalf("%d gateways have stored something, and there is no new checkpoint", turns)
		}
		h.More()
		h.StopGateway()
	}
	h.CompareDisk(h.Whole())
}

package nvmetarget

import (
	"bytes"
	"cmp"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/faultproxy"
	"github.com/gravenio/graven/test/nvmehost"
)

func TestCommandsReachTheDisk(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(*nvmehost.Options){
		"plain": func(*nvmehost.Options) {},
		"digests": func(o *nvmehost.Options) {
			o.Framing = nvmewire.Framing{HeaderDigest: true, DataDigest: true, Alignment: 7}
		},
		"R2T":          func(o *nvmehost.Options) { o.AwaitsR2T = true },
		"no multipath": func(o *nvmehost.Options) { o.NoMultipath = true },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			o := w.host()
			edit(&o)
			c := w.connect(w.agent(), o)
			w.must(startWrite(c, 2048, fill(9, nvmewire.MaxData)).Wait())
			var calls []*nvmehost.Call
			for i := range queueSize {
				calls = append(calls, startWrite(c, uint64(i), fill(byte(i), sector)))
			}
			for _, call := range calls {
				w.must(call.Wait())
			}
			w.must(c.IO.Start(nvmehost.Blocks(nvmewire.OpWriteZeroes, 6, 2), nil).Wait())
			w.must(c.IO.Start(nvmewire.NewCommand(nvmewire.OpFlush, namespaceID), nil).Wait())
			w.want(c, 5, slices.Concat(fill(5, sector), fill(0, 2*sector), fill(8, sector)))
			w.want(c, 2048, fill(9, nvmewire.MaxData))
		})
	}
}

func TestDiscardIsCutIntoPieces(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.disk.size.Store(8 << 30)
	c, ranges := w.connect(w.agent(), w.host()), make([]byte, 4096)
	le.PutUint32(ranges[4:], (2*maxDiscard+4096)/sector)
	le.PutUint32(ranges[20:], 8)
	le.PutUint64(ranges[24:], 7<<30/sector)
	w.must(c.IO.Start(nvmewire.NewCommand(nvmewire.OpDataset, namespaceID, 1, 1<<2), ranges).Wait())
	slices.SortFunc(w.disk.discarded, func(a, b extent) int { return cmp.Compare(a.off, b.off) })
	want := []extent{{0, maxDiscard}, {maxDiscard, maxDiscard}, {2 * maxDiscard, 4096}, {7 << 30, 4096}}
	if !slices.Equal(w.disk.discarded, want) {
		t.Errorf("the gateway has got %v, want %v", w.disk.discarded, want)
	}
}

func TestHostIsAskedForShortDiscards(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	limits, err := w.connect(w.agent(), w.host()).Identify(nvmewire.IdentifyCommandSet, 0)
	w.must(err)
	if ranges, size := limits[3], le.Uint32(limits[4:])*sector; ranges != 2 || size != maxDiscard {
		t.Errorf("a discard may have %d ranges of %d bytes", ranges, size)
	}
}

func TestWrongCommandsFailAlone(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	c, block := w.connect(w.agent(), w.host()), make([]byte, sector)
	for name, one := range map[string]struct {
		command nvmewire.Command
		want    nvmewire.Status
	}{
		"beyond the end": {nvmehost.Blocks(nvmewire.OpRead, diskSize/sector, 1), nvmewire.OutOfRange},
		"overflow":       {nvmehost.Blocks(nvmewire.OpWrite, 1<<55, 1), nvmewire.OutOfRange},
		"length":         {nvmehost.Blocks(nvmewire.OpWrite, 0, 2), nvmewire.InvalidLength},
		"ranges":         {nvmewire.NewCommand(nvmewire.OpDataset, namespaceID, 255, 1<<2), nvmewire.InvalidLength},
		"namespace":      {nvmewire.NewCommand(nvmewire.OpRead, 2), nvmewire.InvalidNamespace},
		"opcode":         {nvmewire.NewCommand(0x0e, namespaceID), nvmewire.InvalidOpcode},
	} {
		w.wantStatus(name, c.IO.Start(one.command, slices.Clone(block)).Wait(), one.want)
	}
	w.want(c, 0, block)
}

// A write waits in the network while the host gives its path up, and writes newer data on another path.
func TestDelayedWriteLandsNowhere(t *testing.T) {
	t.Parallel()
	for name, wasActive := range map[string]bool{"active": true, "standby": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			second := w.connect(w.agent(), w.host())
			w.timing.activationTime = 2 * time.Second
			agent, o := w.agent(), w.host()
			slow := faultproxy.Start(t, agent)
			o.IOAddress = slow.Addr()
			first := w.connect(agent, o)
			// A slow machine may need a second try.
			for wasActive && startWrite(first, 0, fill(1, sector)).Wait() != nil {
				w.awaitANA(first, nvmewire.ANANonOptimized)
			}

			slow.Hold(true)
			delayed := startWrite(first, 0, fill(2, sector))
			w.must(startWrite(second, 0, fill(2, sector)).Wait())
			w.must(startWrite(second, 0, fill(3, sector)).Wait())
			w.awaitANA(first, nvmewire.ANANonOptimized)
			first.Abandon()
			slow.Hold(false)
			_ = delayed.Wait() // the host no longer listens

			got := make([]byte, sector)
			w.must(w.disk.Read(t.Context(), got, 0))
			if got[0] != 3 {
				t.Errorf("violated: the disk has write %d, after write 3", got[0])
			}
		})
	}
}

func TestPathReturnsAfterItsGateway(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	c := w.connect(w.agent(), w.host())
	w.must(startWrite(c, 0, fill(1, sector)).Wait())
	w.awaitANA(c, nvmewire.ANAOptimized)

	w.isDown.Store(true)
	w.replace(nil)
	w.wantStatus("without a gateway", startWrite(c, 0, fill(2, sector)).Wait(), nvmewire.Inaccessible)
	w.awaitANA(c, nvmewire.ANAInaccessible)
	_, err := c.Identify(nvmewire.IdentifyNamespace, namespaceID)
	w.wantStatus("the size without a gateway", err, nvmewire.Inaccessible)

	w.isDown.Store(false)
	w.awaitANA(c, nvmewire.ANANonOptimized)
	w.want(c, 0, fill(1, sector))
}

func TestHostWithoutMultipathLosesItsControllerInsteadOfACommand(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	o := w.host()
	o.NoMultipath = true
	c := w.connect(w.agent(), o)
	w.awaitANA(c, nvmewire.ANAOptimized) // as `nvme ana-log` does; the kernel would have read it before the I/O queue
	w.isDown.Store(true)
	w.replace(nil)
	if err := startWrite(c, 0, fill(1, sector)).Wait(); err == nil || errors.As(err, new(nvmehost.StatusError)) {
		t.Fatalf("the write has ended with %v, want the end of the connection", err)
	}
	_ = c.Admin.Ended()

	_, err := nvmehost.Connect(w.agent(), o)
	w.wantStatus("a new controller without a gateway", err, nvmewire.ControllerBusy)
}

// `nvme connect-all` makes all paths. If each reconnected when another has opened the disk, none would ever keep it.
func TestUnusedPathWithoutMultipathStaysConnected(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	o := w.host()
	o.NoMultipath = true
	var counts Counts
	unused, used := w.connect(w.agentWith(&counts), o), w.connect(w.agent(), o)
	w.awaitLog("has no multipath")
	if _, err := unused.Size(); err != nil {
		t.Errorf("the unused path has ended, so it will reconnect and displace the other: %v", err)
	}
	w.must(startWrite(used, 0, fill(1, sector)).Wait())
	if paths := counts.Paths(); paths[roster.PathSingle] != 1 { // the host may have mounted that device
		t.Errorf("the agent of the unused path reports %v", paths)
	}

	if err := startWrite(unused, 0, fill(2, sector)).Wait(); err == nil || errors.As(err, new(nvmehost.StatusError)) {
		t.Errorf("its first write has ended with %v, want the end of the connection", err)
	}
	_ = unused.Admin.Ended()
	w.want(used, 0, fill(1, sector))
}

func TestUnmappedHostIsDenied(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	agent, o := w.agent(), w.host()
	active, standby := w.connect(agent, o), w.connect(w.agent(), o)
	w.must(startWrite(active, 0, fill(1, sector)).Wait())
	w.isUnmapped.Store(true)
	w.client.Refuse()
	w.wantStatus("the active path", startWrite(active, 0, fill(2, sector)).Wait(), nvmewire.AccessDenied)
	w.wantStatus("another path", startWrite(standby, 0, fill(2, sector)).Wait(), nvmewire.AccessDenied)

	w.edit(func(all *[]Mapping) { *all = nil })
	_, err := nvmehost.Connect(agent, o)
	w.wantStatus("a new path", err, nvmewire.InvalidHost)

	// An agent that has only missed the mapping must not make the host give the path up.
	w.isUnmapped.Store(false)
	_, err = nvmehost.Connect(agent, o)
	w.wantStatus("an agent that is out of date", err, nvmewire.ControllerBusy)
}

func TestUnmappedHostIsDeniedWithoutAGateway(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	active, standby := w.connect(w.agent(), w.host()), w.connect(w.agent(), w.host())
	w.must(startWrite(active, 0, fill(1, sector)).Wait())
	w.isDown.Store(true)
	w.replace(nil)
	w.edit(func(all *[]Mapping) { *all = nil })
	w.awaitANA(active, nvmewire.ANAInaccessible)
	w.wantStatus("in doubt", startWrite(active, 0, fill(2, sector)).Wait(), nvmewire.Inaccessible)

	w.hasEnded.Store(true)
	for _, c := range []*nvmehost.Controller{active, standby} {
		await.Until(t, "the write is denied", func() bool {
			return errors.Is(startWrite(c, 0, fill(2, sector)).Wait(), nvmehost.StatusError(nvmewire.AccessDenied))
		})
		w.awaitANA(c, nvmewire.ANANonOptimized) // or else Linux would send no command
	}
}

func TestDiscoveryLogIsBuiltInParts(t *testing.T) {
	portals := []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:4420"), netip.MustParseAddrPort("[::1]:4420")}
	all := make([]Mapping, 4096)
	for i := range all {
		all[i] = Mapping{Name: Name{uuid.New(), uuid.New()}, Portals: portals}
	}
	const size = (1 + 2*4096) * discoveryEntrySize
	whole := discoveryLog(all, 0, size+maxAdminData)
	for _, offset := range []uint64{0, 4, 1024, 5000, size - 8} {
		if !bytes.Equal(discoveryLog(all, offset, 2052), whole[offset:][:2052]) {
			t.Errorf("the part at %d differs from the whole log", offset)
		}
	}
	if !bytes.Equal(discoveryLog(all, 1<<64-4, 8), make([]byte, 8)) {
		t.Error("the log has data beyond its end")
	}
	if n := testing.AllocsPerRun(1, func() { discoveryLog(all, 0, maxAdminData) }); n > 100 {
		t.Errorf("one request makes %v allocations", n)
	}
	if all[9].Portals = []netip.AddrPort{portals[1], portals[0]}; bytes.Equal(discoveryLog(all, 0, 8), whole[:8]) {
		t.Error("another log has the same generation")
	}
}

func TestGrowthReachesEveryPath(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	first, second := w.connect(w.agent(), w.host()), w.connect(w.agent(), w.host())
	w.want(first, 0, fill(0, sector))
	w.disk.size.Store(2 * diskSize)
	w.want(first, diskSize/sector, fill(0, sector)) // before the agent has heard of it

	w.edit(func(all *[]Mapping) { (*all)[0].Size = 2 * diskSize })
	for _, c := range []*nvmehost.Controller{first, second} {
		for <-c.Events != nvmewire.EventNamespace {
		}
		b, err := c.Identify(nvmewire.IdentifyNamespace, namespaceID)
		w.must(err)
		if le.Uint64(b) != 2*diskSize/sector {
			t.Errorf("the namespace has %d blocks", le.Uint64(b))
		}
	}
}

func TestGrowthReachesAPathWhoseAgentLacksTheAPI(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	standby := w.connect(w.agent(), w.host())
	w.edit(func(*[]Mapping) { w.lacksAPI.Store(true) })
	for _, size := range []uint64{2 * diskSize, 3 * diskSize} {
		w.disk.size.Store(size)
		for <-standby.Events != nvmewire.EventNamespace {
		}
	}
}

// The host has reconnected after the loss of one gateway, and is still idle when the next one ends.
func TestGrowthReachesAnIdleHostWithoutMultipath(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	o := w.host()
	o.NoMultipath = true
	c := w.connect(w.agent(), o)
	w.replace(nil)
	w.awaitLog("an unused path is unavailable")
	w.disk.size.Store(2 * diskSize)
	w.edit(func(all *[]Mapping) { (*all)[0].Size = 2 * diskSize })
	for <-c.Events != nvmewire.EventNamespace {
	}
	if size, err := c.Size(); size != 2*diskSize {
		t.Errorf("the path names the size %d: %v", size, err)
	}
}

func TestPathsAgreeOnTheDisk(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	first, second := w.connect(w.agent(), w.host()), w.connect(w.agent(), w.host())
	for _, what := range []uint32{nvmewire.IdentifyNamespace, nvmewire.IdentifyDescriptors} {
		a, err := first.Identify(what, namespaceID)
		b, other := second.Identify(what, namespaceID)
		w.must(errors.Join(err, other))
		if !bytes.Equal(a, b) || !bytes.Contains(a, w.mappings[0].Volume[:]) {
			t.Errorf("the structures %d differ, or lack the volume's ID", what)
		}
	}
}

func TestDiscoveryShowsOnlyTheHostsMappings(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	portals := []netip.AddrPort{netip.MustParseAddrPort("127.0.0.1:4420"), netip.MustParseAddrPort("127.0.0.2:4421")}
	w.edit(func(all *[]Mapping) {
		(*all)[0].Portals = portals
		*all = append(*all, Mapping{Name: Name{uuid.New(), uuid.New()}, Host: "other", Portals: portals})
	})
	got, err := w.connect(w.agent(), nvmehost.Options{Host: hostNQN, Subsystem: nvmewire.DiscoveryNQN}).Discover()
	nqn := w.host().Subsystem
	want := []nvmehost.Portal{{Subsystem: nqn, Address: "127.0.0.1:4420"}, {Subsystem: nqn, Address: "127.0.0.2:4421"}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func TestStrangersAreRefused(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	agent := w.agent()
	for says, edit := range map[string]func(*nvmehost.Options){
		"wrong key":             func(o *nvmehost.Options) { o.Key = new(nvmewire.NewKey()) },
		"has not authenticated": func(o *nvmehost.Options) { o.Key = nil },
		"check the host's NQN":  func(o *nvmehost.Options) { o.Host = "other" },
		"no subsystem":          func(o *nvmehost.Options) { o.Subsystem = "nqn.2014-08.org.example:disk" },
	} {
		o := w.host()
		edit(&o)
		if c, err := nvmehost.Connect(agent, o); err == nil {
			t.Errorf("%s: the host has connected", says)
			c.Close()
		}
		w.awaitLog(says)
	}
}

// `nvme connect-all` succeeds in both cases, so the agent's log has to say why the host has no disk.
func TestHostThatGivesUpByItselfIsLogged(t *testing.T) {
	t.Parallel()
	t.Run("without a key", func(t *testing.T) {
		t.Parallel()
		w := newWorld(t)
		o := w.host()
		o.Key = nil
		admin, err := nvmehost.DialQueue(w.agent(), &o)
		w.must(err)
		_, err = admin.Connect(0, nvmewire.AnyController)
		admin.Close() // as Linux does when it is asked to authenticate
		w.must(err)
		w.awaitLog("has not authenticated")
	})
	t.Run("with an unknown NQN", func(t *testing.T) {
		t.Parallel()
		w := newWorld(t)
		agent := w.agent()
		for _, host := range []string{hostNQN, "nqn.other"} {
			_, err := nvmehost.Discover(agent, host)
			w.must(err)
		}
		w.awaitLog("host=nqn.other")
		w.mu.Lock()
		defer w.mu.Unlock()
		if text := w.logged.String(); strings.Contains(text, hostNQN) {
			t.Errorf("the log names a host that has a volume:\n%s", text)
		}
	})
}

// Whoever lacks the key can neither join a controller nor end it.
func TestStrangerGetsNoQueueOfAController(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	agent, o := w.agent(), w.host()
	admin, err := nvmehost.DialQueue(agent, &o)
	w.must(err)
	defer admin.Close()
	id, err := admin.Connect(0, nvmewire.AnyController)
	w.must(err)
	enable := nvmewire.NewCommand(nvmewire.OpFabrics, nvmewire.FabricsSetProperty, 0, nvmewire.PropertyConfiguration, 1)
	w.must(admin.Start(enable, nil).Wait())

	stranger := w.host()
	stranger.Key = new(nvmewire.NewKey())
	for host, want := range []error{nvmehost.ErrRejected, nil} {
		q, err := nvmehost.DialQueue(agent, []*nvmehost.Options{&stranger, &o}[host])
		w.must(err)
		if _, err := q.Connect(1, id); !errors.Is(err, want) {
			t.Errorf("host %d: %v, want %v", host, err, want)
		}
		q.Close()
	}
}

func TestBadConnectionEndsAlone(t *testing.T) {
	t.Parallel()
	capsule := func(total uint32) []byte { return le.AppendUint32([]byte{4, 0, 72, 72}, total) }
	for says, b := range map[string][]byte{
		"no NVMe/TCP":           []byte("GET / HTTP/1.1\r\n\r\n"),
		"may have 1048576":      slices.Concat(capsule(1<<30), make([]byte, 64)),
		"stalled":               slices.Concat(capsule(72+4096), make([]byte, 100)),
		"no R2T has asked for":  slices.Concat(le.AppendUint32([]byte{6, 0, 24, 24}, 25), make([]byte, 17)),
		"a command for 0 bytes": slices.Concat(capsule(73), make([]byte, 65)),
	} {
		t.Run(says, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.timing.stallTime = 50 * time.Millisecond
			agent := w.agent()
			good, bad := w.connect(agent, w.host()), w.connect(agent, w.host())
			_, err := bad.IO.Conn.Write(b)
			w.must(err)
			_ = bad.IO.Ended()
			w.awaitLog(says)
			w.want(good, 0, fill(0, sector))
		})
	}
}

func TestIdleStrangersAreLimitedAndEnded(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	agent := w.agent()
	good := w.connect(agent, w.host())
	for range 200 {
		conn, err := net.Dial("tcp", agent)
		w.must(err)
		defer conn.Close()
	}
	w.awaitLog("too many connections")
	w.want(good, 0, fill(0, sector))

	w.timing.setupTime = time.Millisecond
	conn, err := net.Dial("tcp", w.agent())
	w.must(err)
	defer conn.Close()
	w.awaitLog("fallen silent")
}

func TestIdleDiscoveriesGiveWay(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.timing.maxDiscoveries = 2
	agent, o := w.agent(), nvmehost.Options{Host: hostNQN, Subsystem: nvmewire.DiscoveryNQN}
	good, oldest, second := w.connect(agent, w.host()), w.connect(agent, o), w.connect(agent, o)
	w.connect(agent, o)
	if _, err := oldest.Discover(); err == nil {
		t.Error("the oldest discovery controller still answers")
	}
	_, err := second.Discover()
	w.must(err)
	w.want(good, 0, fill(0, sector))
}

func TestControllerEndsWithoutKeepAlives(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a timeout")
	}
	t.Parallel()
	w := newWorld(t)
	o := w.host()
	o.KeepAlive = 1000
	c := w.connect(w.agent(), o)
	w.want(c, 0, fill(0, sector))
	_, _ = c.IO.Ended(), c.Admin.Ended()
	w.awaitLog("no keep-alive")
	<-w.client.left
}

// Linux closes its I/O queue first, and would wait a minute for the answer to its shutdown on a closed admin queue.
func TestShutdownAfterTheEndOfTheIOQueue(t *testing.T) {
	t.Parallel()
	for _, lacksMultipath := range []bool{false, true} {
		w := newWorld(t)
		o := w.host()
		o.NoMultipath = lacksMultipath
		c := w.connect(w.agent(), o)
		w.want(c, 0, fill(0, sector))
		c.IO.Close()
		<-w.client.left
		set := nvmewire.NewCommand(nvmewire.OpFabrics, nvmewire.FabricsSetProperty, 0,
			nvmewire.PropertyConfiguration, shutdown)
		w.must(c.Admin.Start(set, nil).Wait())
	}
}

// Linux before 6.11 calls a disk misaligned whose optimal write is no multiple of its granule.
func TestOptimalWriteIsAMultipleOfTheGranule(t *testing.T) {
	t.Parallel()
	for _, m := range []Mapping{{BlockSize: 512}, {BlockSize: 4096}} {
		b := identifyNamespace(&m, diskSize)
		if granule, optimal := le.Uint16(b[64:])+1, le.Uint16(b[72:])+1; optimal%granule != 0 {
			t.Errorf("with blocks of %d bytes, NOWS is %d blocks, and NPWG %d", m.BlockSize, optimal, granule)
		}
	}
}

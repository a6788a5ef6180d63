package publications

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nvmehost"
	"github.com/gravenio/graven/test/testseed"
)

const hostNQN = "nqn.2014-08.org.example:h7"

// nvmeSite has agents with settings files.
type nvmeSite struct {
	*e2e.PublishedSite
	folder string
}

func (h *nvmeSite) portal(i int) string  { return net.JoinHostPort(h.IP, fmt.Sprint(7500+i)) }
func (h *nvmeSite) metrics(i int) string { return net.JoinHostPort(h.IP, fmt.Sprint(7300+i)) }
func (h *nvmeSite) file(i int) string    { return filepath.Join(h.folder, fmt.Sprint(i, ".yaml")) }

func (h *nvmeSite) set(i int, address string) {
	e2e.WriteFile(h.T, h.file(i), fmt.Sprintf("nvme-listen: %q\n", address))
}

// withNVMe has the last three agents accept NVMe hosts, so d1 has no path.
func withNVMe(site *e2e.PublishedSite) *nvmeSite {
	h := &nvmeSite{site, site.T.TempDir()}
	for i, a := range h.Agents() {
		h.set(i, h.portal(i))
		if i == 0 {
			h.set(i, "")
		}
		h.OK(a.Stop())
		a.AddArgs("--config", h.file(i))
		h.OK(a.Start())
		h.Up()
	}
	return h
}

func (h *nvmeSite) paths() (text string) {
	for _, p := range h.Volume().Clients.Items[0].Mapping.Paths {
		text += p.DaemonID + " " + p.State + ", "
	}
	return strings.TrimSuffix(text, ", ")
}

func (h *nvmeSite) awaitPaths(want string) {
	h.T.Helper()
	await.Until(h.T, func() string { return "the paths " + want + ", not " + h.paths() }, func() bool {
		return h.paths() == want
	})
}

// mapped returns the host's disk, whose path i leads through agent i+1.
func (h *nvmeSite) mapped() *nvmehost.Disk {
	h.T.Helper()
	var m openapi.Mapping
	h.Until("three agents accept NVMe hosts", func() bool {
		out, _, status := e2e.Run(h.T, nil, "volume", "map", "v1", "h7", "--host-nqn", hostNQN, "-o", "json",
			"--api", h.API)
		if status == 0 {
			m = e2e.Decoded[struct{ Mapping openapi.Mapping }](h.T, out).Mapping
		}
		return len(m.Paths) == 3
	})
	for _, p := range m.Paths {
		h.Until("the agent knows the mapping", func() bool {
			portals, _ := nvmehost.Discover(p.Address, hostNQN)
			return len(portals) == 3
		})
	}
	key, err := nvmewire.ParseKey(m.Key)
	h.OK(err)
	d := nvmehost.NewDisk(nvmehost.Options{Host: hostNQN, Subsystem: m.SubsystemNqn, Key: &key},
		h.portal(1), h.portal(2), h.portal(3))
	h.T.Cleanup(d.Close)
	return d
}

// writeOn returns when a write has succeeded on this very path.
func (h *nvmeSite) writeOn(d *nvmehost.Disk, path int) {
	h.T.Helper()
	h.Until(fmt.Sprint("a write on path ", path), func() bool {
		d.Prefer(path)
		h.OK(d.Put(h.Ctx(), 0, 1))
		return d.Present() == path
	})
}

// verifiedLoad writes and reads until ctx ends, on paths that it changes now and then. A command may not fail.
func verifiedLoad(ctx context.Context, d *nvmehost.Disk, random *rand.Rand, progress chan<- struct{}) error {
	var blocks [16]uint64
	for value := uint64(1); ctx.Err() == nil; value++ {
		if random.IntN(50) == 0 {
			d.Prefer(random.IntN(3))
		}
		written, read := random.IntN(len(blocks)), random.IntN(len(blocks))
		err := d.Put(ctx, int64(written+1)<<12, value)
		blocks[written] = value
		got, failed := d.Get(ctx, int64(read+1)<<12)
		if err = errors.Join(err, failed); ctx.Err() == nil && (err != nil || got != blocks[read]) {
			return errors.Join(fmt.Errorf("block %d has %d, want %d", read, got, blocks[read]), err)
		}
		select {
		case progress <- struct{}{}:
		default:
		}
	}
	return nil
}

func TestMappedHostOutlastsFaults(t *testing.T) {
	h := withNVMe(e2e.NewPublishedSite(t, e2e.ShortLease))
	d, random := h.mapped(), rand.New(rand.NewPCG(testseed.New(t), 0))
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	progress, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- verifiedLoad(ctx, d, random, progress) }()
	goesOn := func() {
		for range 100 {
			select {
			case <-progress:
			case err := <-ended:
				t.Fatal(err)
			}
		}
	}
	for round := range 4 {
		goesOn()
		h.Fail(round)
	}
	for _, a := range h.Agents() { // as in an upgrade
		h.OK(a.Stop())
		goesOn()
		h.OK(a.Start())
		h.Up()
	}
	goesOn()
	stop()
	h.OK(<-ended)
	for path := range 3 {
		h.writeOn(d, path)
	}
	h.awaitPaths("d2 standby, d3 standby, d4 active")
}

// That agent hears neither of the new size nor of the next gateway, nor of the eviction.
func TestMappedHostAtAnAgentWithoutAPI(t *testing.T) {
	h := withNVMe(e2e.NewPartitionedSite(t, e2e.ShortLease))
	d, v := h.mapped(), h.Served(0)
	h.ToAPI[3].Hold(true)
	h.Graven("volume", "resize", "v1", "2GiB")
	h.OK(h.Agent(v.Publication.DaemonID).Kill())
	h.Served(v.Log.Epoch)

	h.writeOn(d, 2)
	if size, err := d.Path(2).Size(); size != 2<<30 {
		t.Errorf("the path names the size %d: %v", size, err)
	}
	h.OK(d.Put(h.Ctx(), 2<<30-4096, 1))
	h.Graven("volume", "unmap", "v1", "h7")
	for range 2 { // on its connection, and with a new controller
		d.Prefer(2)
		if err := d.Put(h.Ctx(), 0, 2); !errors.As(err, new(nvmehost.StatusError)) || d.Present() != 2 {
			t.Errorf("a write after unmap, on path %d: %v", d.Present(), err)
		}
		d.Close()
	}
	if c := h.Volume().Clients; c != nil && len(c.Items) > 0 {
		t.Errorf("the volume has the clients %v", c.Items)
	}
}

func TestAgentFollowsItsSettingForNVMe(t *testing.T) {
	h := withNVMe(e2e.NewPublishedSite(t, e2e.LongLease))
	d := h.mapped()
	h.writeOn(d, 0)
	h.awaitPaths("d2 active, d3 standby, d4 standby")

	stalled, err := nvmehost.DialQueue(h.portal(1), &nvmehost.Options{})
	h.OK(err)
	defer stalled.Close()
	metrics := strings.Split(h.Fetch("http://"+h.metrics(1)+"/metrics"), "\n")
	for _, want := range []string{`paths{state="active"} 1`, "activations_total 1"} {
		if !slices.Contains(metrics, "graven_agent_nvme_"+want) {
			t.Errorf("the metrics lack %s", want)
		}
	}

	h.set(2, "no address")
	h.Until("the agent has said why", func() bool {
		return strings.Contains(e2e.TextOf(t, h.Agents()[2].Log()), "must be an IP address")
	})
	h.set(0, h.portal(0))
	h.set(1, "off")
	h.awaitPaths("d1 disconnected, d3 standby, d4 standby")
	h.writeOn(d, 1)
	if starts := h.Agents()[1].Starts(); starts != 2 {
		t.Errorf("the agent was started %d times", starts)
	}
}

// Two of the paths reach the gateway by TLS.
func TestMappedVolumeInAClusterWithCertificates(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", "512MiB")
	admin := func(args ...string) string { return e2e.Must(t, append(args, c.As("admin")...)...) }
	admin("volume", "create", "v1", "--size", "16MiB", "--capacity", "64MiB", "--block-size", "4096")
	var m openapi.Mapping
	await.Until(t, "three paths", func() bool {
		printed := admin("volume", "map", "v1", "h7", "--host-nqn", hostNQN, "-o", "json")
		m = e2e.Decoded[struct{ Mapping openapi.Mapping }](t, printed).Mapping
		return len(m.Paths) == 3
	})
	key, err := nvmewire.ParseKey(m.Key)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), await.Patience)
	defer cancel()
	for i, p := range m.Paths {
		d := nvmehost.NewDisk(nvmehost.Options{Host: hostNQN, Subsystem: m.SubsystemNqn, Key: &key}, p.Address)
		d.BlockSize = 4096
		got, err := d.Get(ctx, 4096)
		if err = errors.Join(err, d.Put(ctx, 4096, uint64(i+1))); err != nil || got != uint64(i) {
			t.Errorf("path %d has read %d: %v", i, got, err)
		}
		d.Close()
	}
	_, err = nvmehost.Connect(m.Paths[0].Address, nvmehost.Options{Host: hostNQN, Subsystem: m.SubsystemNqn})
	if err == nil {
		t.Error("a host has connected without its key")
	}
}

// A host that boots with the cluster asks each agent once, so an answer has to name at least that agent.
func TestDiscoveryOfAStartingAgentNamesThatAgent(t *testing.T) {
	h := withNVMe(e2e.NewPublishedSite(t, e2e.LongLease))
	h.mapped().Close()
	for _, a := range h.Agents()[1:] {
		h.OK(a.Stop())
	}
	for i, a := range h.Agents()[1:] {
		h.OK(a.Start())
		var named []nvmehost.Portal
		await.NoError(t, func() (err error) {
			named, err = nvmehost.Discover(h.portal(i+1), hostNQN)
			return err
		})
		if !slices.ContainsFunc(named, func(p nvmehost.Portal) bool { return p.Address == h.portal(i+1) }) {
			t.Errorf("the first answer of agent %s names %v", a.ID, named)
		}
	}
}

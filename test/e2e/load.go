package e2e

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/nbdload"
)

// VolumeSite is a site with a volume under load.
type VolumeSite struct {
	*Site
	*nbdload.Load
	Random  *rand.Rand
	Filled  nbdload.Sectors // the end of the disk, which is written in order, and by no client of the load
	Store   string          // folder
	Sockets string          // folder
	Program string          // that is the gateway
	Flags   []string        // of the gateway
	Gateway *Process
	Turns   int // of gateways that took over
}

// NewVolumeSite starts three agents, and five clients of a volume whose store is a folder.
func NewVolumeSite(t *testing.T, lease time.Duration, random *rand.Rand) *VolumeSite {
	t.Helper()
	s := NewSite(t, lease, 0)
	for i := range 3 {
		a, err := s.AddAgent(fmt.Sprint("d", i+1), 256<<20, true)
		s.OK(err)
		s.OK(a.Start())
	}
	s.Up()
	return s.NewVolumeLoad("graven", 5, random)
}

// NewVolumeLoad creates a volume whose store is a folder, and starts its gateway, which is the given program, and clients.
func (s *Site) NewVolumeLoad(program string, clients int, random *rand.Rand) *VolumeSite {
	s.T.Helper()
	h := &VolumeSite{Site: s, Program: program, Random: random, Store: s.T.TempDir(), Sockets: s.T.TempDir()}
	h.Begin(clients, "--store", h.Store)
	return h
}

// Begin creates the volume with more flags, and starts its gateway and clients.
func (h *VolumeSite) Begin(clients int, create ...string) {
	h.T.Helper()
	const size, quarter = 4 << 30 / nbdload.Sector, 1 << 30 / nbdload.Sector
	h.Filled = nbdload.Sectors{First: size - 40<<20/nbdload.Sector, End: size}
	h.Load = &nbdload.Load{Model: nbdload.NewModel(size), Socket: filepath.Join(h.Sockets, "0")}
	for i, mib := range []uint64{16, 8, 2} { // in a smaller area, requests share blocks more often
		first := uint64(i) * quarter
		h.Areas = append(h.Areas, nbdload.Sectors{First: first, End: first + mib<<20/nbdload.Sector})
	}
	h.Graven(append([]string{"volume", "create", "v1", "--size", fmt.Sprint(size * nbdload.Sector), "--capacity", "64MiB"}, create...)...)
	h.Serve()
	h.Start(clients, h.Random)
	h.T.Cleanup(h.Stop)
}

// More returns when the clients have done more.
func (h *VolumeSite) More() { h.MoreBatches(50) }

// MoreBatches returns when the clients have finished n more batches of requests.
func (h *VolumeSite) MoreBatches(n int64) {
	h.T.Helper()
	want := h.Batches.Load() + n
	await.Until(h.T, func() string { return "the clients do not go on: " + h.Gateway.Stderr() }, func() bool {
		h.healthy()
		return h.Batches.Load() >= want
	})
}

func (h *VolumeSite) healthy() {
	h.T.Helper()
	select {
	case err := <-h.Failed:
		h.T.Fatalf("%v\n%s", err, h.Gateway.Stderr())
	default:
	}
}

// CompareDisk compares parts of the disk while the clients pause.
func (h *VolumeSite) CompareDisk(parts ...nbdload.Sectors) {
	h.T.Helper()
	h.Gate.Lock()
	defer h.Gate.Unlock()
	h.healthy()
	for _, s := range parts {
		h.OK(h.Compare(h.Socket, s, h.Random))
	}
}

// WithoutLoad calls f while the clients pause. They take all the CPU that they get, which proves nothing while a test waits for a timer.
func (h *VolumeSite) WithoutLoad(f func()) {
	h.Gate.Lock()
	defer h.Gate.Unlock()
	f()
}

// Nap lets a random time pass, so that a fault comes at any moment.
func (h *VolumeSite) Nap(most time.Duration) {
	<-time.After(time.Duration(h.Random.Int64N(int64(most))))
}

// Leased is what a gateway says that ends because another gateway or a command has the volume.
const Leased = "; if it has crashed"

// OpenGateway starts a gateway, and does not wait for it.
func (h *VolumeSite) OpenGateway(args ...string) {
	h.T.Helper()
	h.Gateway = StartProgram(h.T, nil, h.Program, append([]string{"volume", "serve", "v1", "--api", h.API, "--socket", h.Socket, "--log-level", "warn"}, slices.Concat(h.Flags, args)...)...)
}

// Serve starts gateways until one opens the volume, as a service manager does: if one was killed in the moment in which it got the
// log, the next ones have to wait for its lease.
func (h *VolumeSite) Serve(args ...string) {
	h.T.Helper()
	await.Until(h.T, func() string { return h.Gateway.Stderr() }, func() bool {
		h.OpenGateway(args...)
		return h.Gateway.Await(h.T, "is ready at|"+Leased)[0] != Leased
	})
}

// KillGateway kills the gateway, which must not have ended with an error.
func (h *VolumeSite) KillGateway() {
	h.T.Helper()
	_ = h.Gateway.Signal(syscall.SIGKILL)
	if status := h.Gateway.Exit(h.T); status >= 0 && !strings.Contains(h.Gateway.Stderr(), Leased) {
		h.T.Fatalf("the gateway had ended with %d: %s", status, h.Gateway.Stderr())
	}
}

// KillOpeningGateways kills the gateway, and three more while they open the volume. The next serves.
func (h *VolumeSite) KillOpeningGateways() {
	h.T.Helper()
	for range 3 {
		h.KillGateway()
		h.OpenGateway()
		h.Nap(300 * time.Millisecond)
	}
	h.KillGateway()
	h.Serve()
}

// StopGateway ends the gateway in order, and starts the next.
func (h *VolumeSite) StopGateway() {
	h.T.Helper()
	h.Gateway.Send(h.T, syscall.SIGTERM)
	if status := h.Gateway.Exit(h.T); status != 0 {
		h.T.Fatalf("the gateway ended with %d: %s", status, h.Gateway.Stderr())
	}
	h.Serve()
}

package faults

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
)

// benchHosts is a volume with a log of 256 MiB that two hosts can serve.
type benchHosts struct {
	*e2e.Dev
	b        *testing.B
	dir      string
	gateways map[string]*e2e.Process
}

func newBenchHosts(b *testing.B, create ...string) *benchHosts {
	b.Helper()
	h := &benchHosts{e2e.StartDev(b, b.TempDir(), "--pool-size", "1GiB"), b, b.TempDir(), map[string]*e2e.Process{}}
	e2e.Must(b, append([]string{"volume", "create", "v1", "--size", "1GiB", "--api", h.API}, create...)...)
	h.serve("h1")
	return h
}

func (h *benchHosts) serve(host string) {
	h.gateways[host] = e2e.Start(h.b, nil, "volume", "serve", "v1", "--api", h.API, "--hostname", host, "--socket", filepath.Join(h.dir, host), "--migration-listen", ":0")
	h.gateways[host].Await(h.b, "is ready at")
}

func (h *benchHosts) dial(host string) *nbdload.Client {
	c, err := nbdload.Dial(filepath.Join(h.dir, host))
	if err != nil {
		h.b.Fatal(err)
	}
	return c
}

// do returns how long requests of some sectors each have taken together.
func (h *benchHosts) do(c *nbdload.Client, command uint16, n uint64, at ...uint64) time.Duration {
	var all []*nbdload.Request
	for _, first := range at {
		all = append(all, &nbdload.Request{Command: command, Sectors: nbdload.Sectors{First: first, End: first + n}, ID: 1})
	}
	begun := time.Now()
	if err := c.Exchange(all...); err != nil || slices.ContainsFunc(all, func(r *nbdload.Request) bool { return !r.Answered || r.Code != 0 }) {
		h.b.Fatalf("%v: %+v", err, all[0].Sectors)
	}
	return time.Since(begun)
}

func (h *benchHosts) fill(c *nbdload.Client, mib uint64) {
	for i := range mib {
		h.do(c, nbdload.Write, 2048, i*2048)
	}
}

func reportWaits(b *testing.B, waits []time.Duration) {
	slices.Sort(waits)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(waits[len(waits)/2].Milliseconds()), "median-ms")
	b.ReportMetric(float64(waits[len(waits)-1].Milliseconds()), "longest-ms")
}

// BenchmarkGuestWaits measures the first write after a live migration, and after a crash of the gateway. Before that, the guest has written
// 512 MiB as fast as it could; or the store is away, and the log holds 240 MiB.
func BenchmarkGuestWaits(b *testing.B) {
	for _, load := range []string{"writing", "full-log"} {
		for _, event := range []string{"migration", "restart"} {
			b.Run(event+"/"+load, func(b *testing.B) {
				h, mib := benchHostsFor(b, load)
				from, to := "h1", "h2"
				h.serve(to)
				var waits []time.Duration
				for b.Loop() {
					if event == "migration" {
						e2e.Must(b, "volume", "join", "v1", "--hostname", to, "--api", h.API)
					}
					c := h.dial(from)
					h.fill(c, mib)
					begun := time.Now()
					if event == "migration" {
						from, to = to, from
					} else {
						h.gateways[from].Send(b, syscall.SIGKILL)
						h.gateways[from].Exit(b)
						h.serve(from)
					}
					next := h.dial(from)
					h.do(next, nbdload.Write, 8, 0)
					waits = append(waits, time.Since(begun))
					_, _ = c.Close(), next.Close()
				}
				reportWaits(b, waits)
			})
		}
	}
}

// benchHostsFor also returns how much the guest writes before each event.
func benchHostsFor(b *testing.B, load string) (*benchHosts, uint64) {
	b.Helper()
	if load == "writing" {
		return newBenchHosts(b), 512
	}
	store := b.TempDir()
	h := newBenchHosts(b, "--store", store)
	v, err := apicall.Decoded[openapi.Volume]([]byte(e2e.Must(b, "volume", "show", "v1", "--api", h.API, "-o", "json")))
	if err != nil {
		b.Fatal(err)
	}
	folder := filepath.Join(store, v.VolumeID)
	if err := os.RemoveAll(folder); err != nil { // it has only the volume's description
		b.Fatal(err)
	}
	if err := os.WriteFile(folder, nil, 0o600); err != nil {
		b.Fatal(err)
	}
	c := h.dial("h1")
	defer c.Close()
	h.fill(c, 240)
	return h, 0
}

// BenchmarkJoinedReads reads through the gateway that has the log and through one that has joined it, in turns.
func BenchmarkJoinedReads(b *testing.B) {
	h := newBenchHosts(b)
	own := h.dial("h1")
	defer own.Close()
	h.fill(own, 512)
	e2e.Must(b, "volume", "join", "v1", "--hostname", "h2", "--api", h.API)
	h.serve("h2")
	joined := h.dial("h2")
	defer joined.Close()
	random := rand.New(rand.NewPCG(1, 0))
	for _, shape := range []struct {
		name           string
		sectors, depth uint64
	}{{"4KiB", 8, 1}, {"16x4KiB", 8, 16}, {"1MiB", 2048, 1}} {
		b.Run(shape.name, func(b *testing.B) {
			h := *h
			h.b = b
			var took [2]time.Duration
			at := make([]uint64, shape.depth)
			for b.Loop() {
				for i, c := range []*nbdload.Client{own, joined} {
					for j := range at {
						at[j] = random.Uint64N(512*2048/shape.sectors) * shape.sectors
					}
					took[i] += h.do(c, nbdload.Read, shape.sectors, at...)
				}
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(took[0].Microseconds())/float64(b.N), "own-µs")
			b.ReportMetric(float64(took[1].Microseconds())/float64(b.N), "joined-µs")
		})
	}
}

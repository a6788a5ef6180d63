package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/store"
)

// APIOptions are those of API.
type APIOptions struct {
	// Daemons is how many daemons are simulated.
	Daemons int
	// Logs is how many logs of three replicas are created on them.
	Logs int
	// Volumes is how many volumes are created. With any, the daemons have store disks, and renew leases of a minute.
	Volumes int
	// Calls is how often each call is measured.
	Calls int
	// Clients is how many clients register daemons and create logs at a time.
	Clients int
	// Dir is the folder for etcd's data, or "" for the system's temporary one.
	Dir string
	// Profiles is the folder for a CPU profile of each kind of call, or "" for none.
	Profiles string
}

// APIResult is the result of API.
type APIResult struct {
	Version string
	CPUs    int
	Daemons int
	Logs    int
	Items   []APIItem

	Volumes    int
	LostLeases int
	EtcdBytes  int64
}

// APIItem is one kind of call. Its CPU time is that of client, server and etcd together.
type APIItem struct {
	Call  string
	Calls int
	Rate  float64
	P50   float64
	P99   float64
	CPU   float64
}

// API measures requests to the API of a cluster of simulated daemons. Server and etcd run in
// this process.
func API(ctx context.Context, o APIOptions) (*APIResult, error) {
	dir, err := os.MkdirTemp(o.Dir, "graven-bench-api-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	r := &APIResult{
		Version: release.Version(), CPUs: runtime.NumCPU(), Daemons: o.Daemons, Logs: o.Logs,
		Volumes: o.Volumes,
	}
	b := &apiBench{APIOptions: &o, clients: o.Clients, result: r}
	return r, b.serve(ctx, dir, b.run)
}

// apiBench is one run.
type apiBench struct {
	*APIOptions
	clients int
	url     string
	api     *openapi.ClientWithResponses
	result  *APIResult

	lease      time.Duration
	registered atomic.Int64
}

// serve runs an etcd, a store and a server while do works.
func (b *apiBench) serve(ctx context.Context, dir string, do func(context.Context) error) error {
	quiet := slog.New(slog.DiscardHandler)
	etcd, err := store.StartEmbedded(ctx, dir, store.EmbeddedOptions{Logger: quiet})
	if err != nil {
		return err
	}
	defer etcd.Close()
	st, err := store.New(etcd.Client, store.Options{Logger: quiet, Lease: etcd.Lease, DaemonTTL: time.Minute})
	if err != nil {
		return err
	}
	srv, err := server.New(st, server.Options{Logger: quiet, LoopbackOnly: true})
	if err != nil {
		return err
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	b.url = "http://" + ln.Addr().String()
	transport := &http.Transport{MaxIdleConnsPerHost: b.clients + renewers}
	defer transport.CloseIdleConnections()
	if b.api, err = openapi.NewClientWithResponses(b.url, openapi.WithHTTPClient(&http.Client{Transport: transport})); err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	var g errgroup.Group
	g.Go(func() error { return st.Run(running) })
	g.Go(func() error { return srv.Run(running, ln) })
	err = st.WaitReady(running)
	if err == nil {
		err = do(running)
	}
	if err == nil {
		err = b.takeStock(running, st, etcd)
	}
	transport.CloseIdleConnections()
	stop()
	return errors.Join(err, g.Wait())
}

func (b *apiBench) run(ctx context.Context) error {
	fmt.Fprintf(os.Stderr, "registering %d daemons and creating %d logs\n", b.Daemons, b.Logs)
	if b.lease = time.Hour; b.Volumes > 0 {
		b.lease = renewedLease
		defer wait.Background(ctx, b.keepLeases)()
	}
	if err := b.all(ctx, "register", b.Daemons, b.register); err != nil {
		return err
	}
	if err := b.all(ctx, "create a log", b.Logs, b.create); err != nil {
		return err
	}
	if err := b.addVolumes(ctx); err != nil {
		return err
	}
	if err := b.all(ctx, "heartbeat", b.Daemons, b.heartbeat); err != nil {
		return err
	}
	b.clients = 1
	for _, c := range []struct{ name, url string }{
		{"status", b.url + "/v1/status"},
		{"100 daemons", b.url + "/v1/daemons?limit=100"},
		{"1 daemon", b.url + "/v1/daemons?limit=1"},
		{"100 logs", b.url + "/v1/logs?limit=100"},
		{"no open logs", b.url + "/v1/logs?limit=100&state=open"},
		{"logs of a daemon", b.url + "/v1/logs?limit=100&daemon=" + daemonID(0)},
		{"no down daemons", b.url + "/v1/daemons?limit=100&state=down"},
		{"100 entries", b.url + "/v1/journal?limit=100"},
		{"entries of a log", b.url + "/v1/journal?limit=100&log=l000000"},
		{"no failed tasks", b.url + "/v1/operators?limit=100&state=failed"},
		{"place", b.url + "/v1/placements?replicas=3&replica_size=1048576"},
	} {
		if err := b.all(ctx, c.name, b.Calls, func(ctx context.Context, _ int) error { return b.get(ctx, c.url) }); err != nil {
			return err
		}
	}
	return nil
}

// all makes n calls, by as many clients at once as there are, and measures them.
func (b *apiBench) all(ctx context.Context, name string, n int, call func(context.Context, int) error) error {
	stop, err := b.profile(name)
	if err != nil {
		return err
	}
	defer stop()
	var mu sync.Mutex
	took := make([]time.Duration, 0, n)
	before, began := ownCPU(), time.Now()
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(b.clients)
	for i := range n {
		g.Go(func() error {
			start := time.Now()
			if err := call(ctx, i); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			mu.Lock()
			defer mu.Unlock()
			took = append(took, time.Since(start))
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	elapsed, cpu := time.Since(began), ownCPU()-before
	slices.Sort(took)
	b.result.Items = append(b.result.Items, APIItem{
		Call: name, Calls: n, Rate: float64(n) / elapsed.Seconds(),
		P50: took[n/2].Seconds(), P99: took[n*99/100].Seconds(), CPU: cpu.Seconds() / float64(n),
	})
	return nil
}

// profile writes what the CPU does until stop is called, if that was asked for.
func (b *apiBench) profile(name string) (stop func(), err error) {
	if b.Profiles == "" {
		return func() {}, nil
	}
	f, err := os.Create(filepath.Join(b.Profiles, strings.ReplaceAll(name, " ", "-")+".pprof"))
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return func() {
		pprof.StopCPUProfile()
		_ = f.Close() // what is lost of a profile shows when it is read
	}, nil
}

func ownCPU() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // can't fail for oneself
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func daemonID(i int) string { return fmt.Sprintf("d%06d", i) }

func (b *apiBench) register(ctx context.Context, i int) error {
	const capacity = 1 << 40
	rsp, err := b.api.RegisterDaemonWithResponse(ctx, daemonID(i), openapi.RegisterRequest{
		PoolID: uuid.NewString(), Incarnation: 1, TCPAddr: fmt.Sprintf("127.%d.%d.%d", (i+1)>>16, (i+1)>>8&255, (i+1)&255), TCPPort: 1,
		Media: openapi.MediaFile, CapacityBytes: capacity, FreeBytes: capacity,
		Transports: []openapi.Transport{openapi.TransportTCP}, FlushModes: []openapi.FlushMode{openapi.FlushAck},
		Labels:   map[string]string{"host": daemonID(i), "zone": fmt.Sprint("z", i%3)},
		Replicas: []openapi.ReplicaSummary{}, Version: release.Version(), LeaseTTLSeconds: int64(b.lease.Seconds()),
	})
	b.registered.Add(1)
	return answered(rsp, err)
}

func (b *apiBench) heartbeat(ctx context.Context, i int) error {
	rsp, err := b.api.HeartbeatDaemonWithResponse(ctx, daemonID(i), openapi.HeartbeatRequest{Incarnation: 1, FreeBytes: 1 << 40})
	return answered(rsp, err)
}

func (b *apiBench) create(ctx context.Context, i int) error {
	rsp, err := b.api.CreateLogWithResponse(ctx, nil, openapi.CreateLogRequest{
		Name: fmt.Sprintf("l%06d", i), Replicas: 3, AckQuorum: 2, CapacityBytes: 1 << 20,
	})
	return answered(rsp, err)
}

// answered returns why a call failed, if it did.
func answered(rsp openapi.Response, err error) error {
	if err != nil {
		return err
	}
	return openapi.Check(rsp)
}

// get reads an answer and throws it away: decoding it is not the server's work.
func (b *apiBench) get(ctx context.Context, url string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return err
	}
	rsp, err := b.api.ClientInterface.(*openapi.Client).Client.Do(req)
	if err != nil {
		return err
	}
	defer rsp.Body.Close()
	if _, err := io.Copy(io.Discard, rsp.Body); err != nil {
		return err
	}
	if rsp.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s", url, rsp.Status)
	}
	return nil
}

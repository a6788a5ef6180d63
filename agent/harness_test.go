package agent

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/controlplane"
	"github.com/gravenio/graven/test/disk"
)

const (
	patience = 30 * time.Second // for what must happen; nothing is asserted about how long it takes
	poolSize = 8 << 20
	ringSize = 1 << 20
	shortTTL = 2 * time.Second // for tests of expiry
	longTTL  = time.Minute     // for all others; see eager
)

func TestMain(m *testing.M) {
	if dir := os.Getenv(childDir); dir != "" {
		os.Exit(childMain(dir))
	}
	disk.Temp()
	code := m.Run()
	closeSharedPlane()
	if err := goleak.Find(); code == 0 && err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// sharedPlane is the control plane that the tests share. The first test that needs it starts it.
var sharedPlane struct {
	once  sync.Once
	dir   string
	plane *controlplane.Plane
	err   error
}

func closeSharedPlane() {
	if sharedPlane.plane != nil {
		if err := sharedPlane.plane.Close(); err != nil {
			fmt.Fprintln(os.Stderr, "control plane:", err)
		}
	}
	_ = os.RemoveAll(sharedPlane.dir) // in the folder for temporary files
}

func planeOptions() controlplane.Options {
	return controlplane.Options{Store: store.Options{ReportEvery: time.Millisecond, WriterTTL: longTTL}}
}

// cluster is what one test sees of the control plane: its own gate in front of
// it, and its own name for daemons and logs.
type cluster struct {
	writerLease int64 // in seconds; zero for the default

	url   string
	api   *openapi.ClientWithResponses
	plane *controlplane.Plane
	t     *testing.T
	gate  *gate
	name  string

	capacity int64 // of its logs, in bytes; ringSize if zero
}

var testNumber atomic.Int64

func newCluster(t *testing.T) *cluster {
	t.Helper()
	s := &sharedPlane
	s.once.Do(func() {
		if s.dir, s.err = os.MkdirTemp("", "graven-agent"); s.err == nil {
			s.plane, s.err = controlplane.Open(t.Context(), s.dir, planeOptions())
		}
	})
	if s.err != nil {
		t.Fatal(s.err)
	}
	return clusterOn(t, s.plane)
}

// newOwnCluster is newCluster with a control plane that no other test has.
func newOwnCluster(t *testing.T) *cluster {
	t.Helper()
	return clusterOn(t, controlplane.Start(t, planeOptions()))
}

func clusterOn(t *testing.T, p *controlplane.Plane) *cluster {
	t.Helper()
	api, err := openapi.NewClientWithResponses(p.URL, openapi.WithHTTPClient(&http.Client{Transport: eager{&http.Transport{DisableKeepAlives: true}}}))
	if err != nil {
		t.Fatal(err)
	}
	return &cluster{url: p.URL, api: api, plane: p, t: t, gate: newGate(t, p.URL), name: fmt.Sprintf("t%d", testNumber.Add(1))}
}

// eager has leases of longTTL renewed as often as leases of shortTTL, since tasks arrive with the
// answers to renewals. So no test waits long for a task, and no busy machine ends a lease.
type eager struct{ http.RoundTripper }

func (e eager) RoundTrip(r *http.Request) (*http.Response, error) {
	rsp, err := e.RoundTripper.RoundTrip(r)
	if err != nil || r.Method == http.MethodGet {
		return rsp, err
	}
	body, err := io.ReadAll(rsp.Body)
	if err = errors.Join(err, rsp.Body.Close()); err != nil {
		return nil, err
	}
	every := func(ttl time.Duration) string { return fmt.Sprintf(`"renew_every_seconds":%g`, (ttl / 3).Seconds()) }
	body = regexp.MustCompile(every(longTTL)+`\b`).ReplaceAll(body, []byte(every(shortTTL)))
	rsp.Body, rsp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	rsp.Header.Del("Content-Length")
	return rsp, nil
}

// gate is a proxy in front of the API that can be shut, and that looks at
// requests.
type gate struct {
	url        string
	shut       atomic.Bool
	heartbeats atomic.Int64 // that were let through
	missed     atomic.Int64 // heartbeats that found the gate shut
	mu         sync.Mutex
	look       func(r *http.Request, body []byte)
	refuse     func(r *http.Request) bool
	stores     http.Handler // for reports of store disks; nil: the server
}

func newGate(t *testing.T, to string) *gate {
	t.Helper()
	target, err := url.Parse(to)
	if err != nil {
		t.Fatal(err)
	}
	g := &gate{}
	transport := &http.Transport{}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = eager{transport}
	proxy.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g.shut.Load() {
			if strings.HasSuffix(r.URL.Path, "/heartbeat") {
				g.missed.Add(1)
			}
			panic(http.ErrAbortHandler) // the connection breaks
		}
		body, err := io.ReadAll(r.Body)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		r.Body = io.NopCloser(strings.NewReader(string(body)))
		g.mu.Lock()
		if g.look != nil {
			g.look(r, body)
		}
		refused := g.refuse != nil && g.refuse(r)
		stores := g.stores
		g.mu.Unlock()
		if refused {
			panic(http.ErrAbortHandler)
		}
		if stores != nil && strings.HasSuffix(r.URL.Path, "/store") {
			stores.ServeHTTP(w, r)
			return
		}
		proxy.ServeHTTP(w, r)
		if strings.HasSuffix(r.URL.Path, "/heartbeat") {
			g.heartbeats.Add(1)
		}
	}))
	g.url = srv.URL
	t.Cleanup(func() {
		srv.Close()
		transport.CloseIdleConnections()
	})
	return g
}

func (g *gate) onRequest(look func(r *http.Request, body []byte)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.look = look
}

// onlyWithout breaks the connections of requests to paths that end like that; an
// empty one is none.
func (g *gate) onlyWithout(suffix string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.refuse = func(r *http.Request) bool { return suffix != "" && strings.HasSuffix(r.URL.Path, suffix) }
}

// options are those of a small agent of this test.
func (c *cluster) options(id string) Options {
	return Options{
		ID: c.name + id, Dir: c.t.TempDir(), PoolSize: poolSize, Endpoints: []string{c.gate.url}, LeaseTTL: longTTL,
		Labels: map[string]string{"host": c.name + id, "test": c.name}, Version: "test", Logger: testLogger(c.t),
	}
}

func testLogger(t *testing.T) *slog.Logger {
	return slog.New(slog.NewTextHandler(&testLog{t: t}, &slog.HandlerOptions{Level: slog.LevelInfo}))
}

// testLog writes to the test's log until that is over.
type testLog struct {
	t    *testing.T
	once sync.Once
	over atomic.Bool
}

func (l *testLog) Write(p []byte) (int, error) {
	l.once.Do(func() { l.t.Cleanup(func() { l.over.Store(true) }) })
	if !l.over.Load() {
		l.t.Log(strings.TrimSpace(string(p)))
	}
	return len(p), nil
}

// running is an agent in its own goroutine.
type running struct {
	*Agent
	t    *testing.T
	stop context.CancelFunc
	done chan error
	err  error
	over bool
}

// start runs an agent until the test ends or it is ended.
func start(t *testing.T, o Options) *running {
	t.Helper()
	var a *Agent
	await.Until(t, "the pool is free", func() bool { // a child of another test has its lock, too, between fork and exec
		var err error
		if a, err = New(o); err != nil && !errors.Is(err, pmemlog.ErrLocked) {
			t.Fatal(err)
		}
		return err == nil
	})
	ctx, cancel := context.WithCancel(context.Background())
	r := &running{Agent: a, t: t, stop: cancel, done: make(chan error, 1)}
	go func() { r.done <- a.Run(ctx) }()
	t.Cleanup(func() {
		if !r.over {
			r.end()
		}
	})
	select {
	case <-a.Listening():
	case err := <-r.done:
		r.over = true
		t.Fatalf("agent ended: %v", err)
	}
	return r
}

// end stops the agent in order and fails the test if it ends in disorder.
func (r *running) end() {
	r.t.Helper()
	r.stop()
	if err := r.wait(); err != nil {
		r.t.Errorf("agent ended: %v", err)
	}
}

// confirmed waits until this start counts: the control plane shows it before the
// agent has the answer and has written it down.
func (r *running) confirmed() {
	r.t.Helper()
	select {
	case <-r.poolWorker.bound:
	case <-time.After(30 * time.Second):
		r.t.Fatal("this start is not confirmed")
	}
}

// wait returns how the agent ended by itself.
func (r *running) wait() error {
	r.t.Helper()
	if r.over {
		return r.err
	}
	select {
	case r.err = <-r.done:
		r.over = true
	case <-time.After(patience):
		r.t.Fatal("the agent does not end")
	}
	return r.err
}

func (c *cluster) daemon(id string) *openapi.Daemon {
	c.t.Helper()
	r, err := c.api.GetDaemonWithResponse(context.Background(), id)
	if err != nil {
		c.t.Fatal(err)
	}
	return r.JSON200 // nil while it is not known
}

func (c *cluster) untilState(id string, want openapi.DaemonState) *openapi.Daemon {
	c.t.Helper()
	var d *openapi.Daemon
	await.Until(c.t, id+" is "+string(want), func() bool {
		d = c.daemon(id)
		return d != nil && d.State == want
	})
	return d
}

// createLog makes a log of as many replicas on this test's daemons.
func (c *cluster) createLog(name string, replicas int32) *openapi.Log {
	c.t.Helper()
	return c.createLogOn(name, replicas, "")
}

// createLogOn is createLog on daemons of a medium, "" for any that lasts.
func (c *cluster) createLogOn(name string, replicas int32, media openapi.Media) *openapi.Log {
	c.t.Helper()
	var log *openapi.Log
	await.Until(c.t, "a log can be made", func() bool { // the view may lag behind the registration
		r, err := c.api.CreateLogWithResponse(context.Background(), nil, openapi.CreateLogRequest{
			Name: c.name + name, Replicas: replicas, CapacityBytes: cmp.Or(c.capacity, ringSize),
			Placement: openapi.PlacementRules{Labels: map[string]string{"test": c.name}, Media: media},
		})
		if err != nil {
			c.t.Fatal(err)
		}
		if r.JSON201 == nil && r.StatusCode() != http.StatusConflict {
			c.t.Fatalf("create: %s", r.Body)
		}
		log = r.JSON201
		return log != nil
	})
	return log
}

// open asks for the next epoch of a log.
func (c *cluster) open(log *openapi.Log) *openapi.OpenedLog {
	c.t.Helper()
	r, err := c.api.OpenLogWithResponse(context.Background(), log.LogID, nil, openapi.OpenLogRequest{
		Writer: openapi.WriterInfo{Host: "test"}, Takeover: true, LeaseTTLSeconds: c.writerLease,
	})
	if err != nil {
		c.t.Fatal(err)
	}
	if r.JSON200 == nil {
		c.t.Fatalf("open: %s", r.Body)
	}
	return r.JSON200
}

// present has the control plane count on the log's replicas.
func (c *cluster) present(o *openapi.OpenedLog) {
	c.t.Helper()
	body := openapi.ChangeReplicasRequest{Epoch: o.Epoch, Nonce: o.Nonce, SetVersion: o.SetVersion}
	for _, r := range o.Replicas {
		body.Replicas = append(body.Replicas, openapi.ReplicaChange{ReplicaID: r.ReplicaID, State: openapi.ChangeToPresent})
	}
	r, err := c.api.ChangeReplicasWithResponse(context.Background(), o.LogID, body)
	if err != nil {
		c.t.Fatal(err)
	}
	if err := openapi.Check(r); err != nil {
		c.t.Fatal(err)
	}
}

func decode[T any](t *testing.T, b []byte) T {
	t.Helper()
	var v T
	if err := json.Unmarshal(b, &v); err != nil {
		t.Error(err)
	}
	return v
}

package server_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/legacy"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/controlplane"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// cluster is an etcd, a store and a server on a port of their own.
type cluster struct {
	t      *testing.T
	plane  *controlplane.Plane
	url    string
	store  *store.Store
	server *server.Server
	http   *http.Client // checks every answer against the contract
}

type setup struct {
	store  store.Options
	server server.Options
}

func start(t *testing.T, o setup) *cluster {
	t.Helper()
	if o.server.Logger == nil {
		o.server.Logger = slog.New(slog.NewTextHandler(testWriter{t}, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}
	return clusterOf(t, controlplane.Start(t, controlplane.Options{Store: o.store, Server: o.server}))
}

func clusterOf(t *testing.T, p *controlplane.Plane) *cluster {
	t.Helper()
	transport := &checkedTransport{t: t, routes: contract(t), inner: &http.Transport{}}
	t.Cleanup(transport.inner.CloseIdleConnections)
	return &cluster{t: t, plane: p, url: p.URL, store: p.Store, server: p.Server, http: &http.Client{Transport: transport}}
}

// beside starts another server on the same etcd.
func (c *cluster) beside(o controlplane.Options) *cluster {
	c.t.Helper()
	return clusterOf(c.t, c.plane.Beside(c.t, o))
}

// bare is a server without a store, for what is decided before one is asked.
func bare(t *testing.T, o server.Options) *cluster {
	t.Helper()
	srv, err := server.New(nil, o)
	if err != nil {
		t.Fatal(err)
	}
	listener := httptest.NewServer(srv.Handler())
	transport := &checkedTransport{t: t, routes: contract(t), inner: &http.Transport{}}
	t.Cleanup(func() {
		transport.inner.CloseIdleConnections()
		listener.Close()
	})
	return &cluster{t: t, url: listener.URL, server: srv, http: &http.Client{Transport: transport}}
}

// restart puts another server at the address of the one that was stopped.
func (c *cluster) restart() {
	c.t.Helper()
	c.plane.RestartServer(c.t)
	c.server = c.plane.Server
}

type testWriter struct{ t *testing.T }

func (w testWriter) Write(p []byte) (int, error) {
	w.t.Log(strings.TrimSpace(string(p)))
	return len(p), nil
}

//nolint:gochecknoglobals // read-only; with the race detector, loading it takes a second
var parsedContract = sync.OnceValues(func() (*openapi3.T, error) { return openapi3.NewLoader().LoadFromData(openapi.Document()) })

// contractDocument returns the contract as it is written. All tests share it, so none may change it.
func contractDocument(t *testing.T) *openapi3.T {
	t.Helper()
	doc, err := parsedContract()
	if err != nil {
		t.Fatal(err)
	}
	return doc
}

//nolint:gochecknoglobals // read-only
var strictContract = sync.OnceValues(func() (routers.Router, error) {
	doc, err := openapi3.NewLoader().LoadFromData(openapi.Document())
	if err != nil {
		return nil, err
	}
	for _, s := range doc.Components.Schemas {
		closeEnums(s.Value)
	}
	return legacy.NewRouter(doc)
})

func contract(t *testing.T) routers.Router {
	t.Helper()
	routes, err := strictContract()
	if err != nil {
		t.Fatal(err)
	}
	return routes
}

// closeEnums allows only the values that the contract knows. It leaves the others to later
// versions, but this server must not send them.
func closeEnums(s *openapi3.Schema) {
	if len(s.AnyOf) == 2 {
		s.AnyOf = s.AnyOf[:1]
	}
	for _, p := range s.Properties {
		if p.Ref == "" {
			closeEnums(p.Value)
		}
	}
	if s.Items != nil && s.Items.Ref == "" {
		closeEnums(s.Items.Value)
	}
}

// checkedTransport fails the test for an answer that the contract does not
// have: its status, headers, body, or the type of its problem.
type checkedTransport struct {
	t      *testing.T
	routes routers.Router
	inner  *http.Transport
}

func (c *checkedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	rsp, err := c.inner.RoundTrip(r)
	if err != nil || strings.HasPrefix(rsp.Header.Get("Content-Type"), "text/event-stream") {
		return rsp, err
	}
	body, err := io.ReadAll(rsp.Body)
	_ = rsp.Body.Close()
	rsp.Body = io.NopCloser(bytes.NewReader(body))
	if err != nil {
		return rsp, nil
	}
	c.check(r, rsp, body)
	return rsp, nil
}

func (c *checkedTransport) check(r *http.Request, rsp *http.Response, body []byte) {
	c.t.Helper()
	if r.Method == http.MethodOptions {
		return // It says what the contract has, and is not in it.
	}
	path := *r
	path.URL = mustPath(r)
	if r.Method == http.MethodHead {
		path.Method = http.MethodGet
	}
	route, params, err := c.routes.FindRoute(&path)
	if err != nil {
		if rsp.StatusCode < 400 {
			c.t.Errorf("%s %s: answered %d and is not in the contract", r.Method, r.URL.Path, rsp.StatusCode)
		}
		return
	}
	text := strings.HasPrefix(rsp.Header.Get("Content-Type"), "text/") || strings.Contains(rsp.Header.Get("Content-Type"), "yaml") ||
		strings.Contains(rsp.Header.Get("Content-Type"), "svg") || r.Method == http.MethodHead
	err = openapi3filter.ValidateResponse(r.Context(), &openapi3filter.ResponseValidationInput{
		RequestValidationInput: &openapi3filter.RequestValidationInput{Request: &path, Route: route, PathParams: params},
		Status:                 rsp.StatusCode, Header: rsp.Header, Body: io.NopCloser(bytes.NewReader(body)),
		Options: &openapi3filter.Options{IncludeResponseStatus: true, MultiError: true, ExcludeResponseBody: text},
	})
	if err != nil {
		c.t.Errorf("%s %s: answer %d breaks the contract: %v\n%s", r.Method, r.URL.Path, rsp.StatusCode, err, body)
	}
	if rsp.StatusCode >= 400 && r.Method != http.MethodHead {
		c.checkProblem(r, route, rsp, body)
	}
}

// mustPath gives the router what it routes by: the path alone.
func mustPath(r *http.Request) *url.URL {
	u := *r.URL
	u.Scheme, u.Host = "", ""
	return &u
}

func (c *checkedTransport) checkProblem(r *http.Request, route *routers.Route, rsp *http.Response, body []byte) {
	c.t.Helper()
	var p openapi.Problem
	if err := json.Unmarshal(body, &p); err != nil {
		c.t.Errorf("%s %s: problem: %v", r.Method, r.URL.Path, err)
		return
	}
	if int(p.Status) != rsp.StatusCode {
		c.t.Errorf("%s %s: problem says %d, answer is %d", r.Method, r.URL.Path, p.Status, rsp.StatusCode)
	}
	ref := route.Operation.Responses.Value(fmt.Sprint(rsp.StatusCode))
	if ref == nil {
		ref = route.Operation.Responses.Default()
	}
	types, _ := ref.Value.Extensions["x-problem-types"].([]any)
	slug := strings.TrimPrefix(string(p.Type), openapi.ProblemPrefix)
	if !slices.Contains(types, any(slug)) && (p.Type != openapi.ProblemJobLost || r.Header.Get("Graven-Job") == "") { // claimJob describes that for all operations
		c.t.Errorf("%s %s: %d with type %s, which the contract does not list there (%v)", r.Method, r.URL.Path, rsp.StatusCode, slug, types)
	}
}

// api is the generated client.
func (c *cluster) api() *openapi.ClientWithResponses {
	c.t.Helper()
	api, err := openapi.NewClientWithResponses(c.url, openapi.WithHTTPClient(c.http))
	if err != nil {
		c.t.Fatal(err)
	}
	return api
}

// answer is what a plain request got.
type answer struct {
	status int
	header http.Header
	body   []byte
}

func (a answer) problem(t *testing.T) openapi.Problem {
	t.Helper()
	var p openapi.Problem
	if err := json.Unmarshal(a.body, &p); err != nil {
		t.Fatalf("%v: %s", err, a.body)
	}
	return p
}

// do sends a request as curl would; a body is sent as JSON.
func (c *cluster) do(method, path, body string, headers ...string) answer {
	c.t.Helper()
	a, err := c.try(method, path, body, headers...)
	if err != nil {
		c.t.Fatal(err)
	}
	return a
}

// try is do for goroutines that must not end the test.
func (c *cluster) try(method, path, body string, headers ...string) (answer, error) {
	r, err := http.NewRequestWithContext(c.t.Context(), method, c.url+path, strings.NewReader(body))
	if err != nil {
		return answer{}, err
	}
	r.Header.Set("User-Agent", "curl/8")
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(headers); i += 2 {
		if headers[i] == "Host" {
			r.Host = headers[i+1]
			continue
		}
		r.Header.Set(headers[i], headers[i+1])
	}
	rsp, err := c.http.Do(r)
	if err != nil {
		return answer{}, err
	}
	defer rsp.Body.Close()
	b, err := io.ReadAll(rsp.Body)
	return answer{rsp.StatusCode, rsp.Header, b}, err
}

// get decodes a success.
func get[T any](c *cluster, path string) T {
	c.t.Helper()
	a := c.do(http.MethodGet, path, "")
	var v T
	if a.status != http.StatusOK {
		c.t.Fatalf("GET %s: %d %s", path, a.status, a.body)
	}
	if err := json.Unmarshal(a.body, &v); err != nil {
		c.t.Fatalf("GET %s: %v", path, err)
	}
	return v
}

// daemonSpec is a daemon to register.
type daemonSpec struct {
	id       string
	n        int // tells pools and ports apart
	media    openapi.Media
	capacity int64
	ttl      int64
	labels   map[string]string
}

func (d daemonSpec) request() openapi.RegisterRequest {
	if d.media == "" {
		d.media = openapi.MediaFile
	}
	if d.capacity == 0 {
		d.capacity = 4 << 30
	}
	if d.ttl == 0 {
		d.ttl = 60
	}
	return openapi.RegisterRequest{
		PoolID:      fmt.Sprintf("00000000-0000-4000-8000-%012d", d.n),
		Incarnation: 1,
		TCPAddr:     "127.0.0.1", TCPPort: int32(20000 + d.n),
		Media: d.media, CapacityBytes: d.capacity, FreeBytes: d.capacity,
		Transports: []openapi.Transport{openapi.TransportTCP}, FlushModes: []openapi.FlushMode{openapi.FlushAck},
		Labels: d.labels, Replicas: []openapi.ReplicaSummary{}, Version: "test", LeaseTTLSeconds: d.ttl,
	}
}

func (c *cluster) register(d daemonSpec) *openapi.Registration {
	c.t.Helper()
	rsp, err := c.api().RegisterDaemonWithResponse(c.t.Context(), d.id, d.request())
	if err != nil {
		c.t.Fatal(err)
	}
	if err := openapi.Check(rsp); err != nil {
		c.t.Fatal(err)
	}
	return rsp.JSON200
}

// three registers d1, d2 and d3.
func (c *cluster) three() {
	c.t.Helper()
	for n := 1; n <= 3; n++ {
		id := fmt.Sprintf("d%d", n)
		c.register(daemonSpec{id: id, n: n, labels: map[string]string{"host": id, "zone": "z" + id}})
	}
}

func (c *cluster) createLog(name string) openapi.Log {
	c.t.Helper()
	a := c.do(http.MethodPost, "/v1/logs", `{"name":"`+name+`","replicas":3,"ack_quorum":2,"capacity_bytes":1048576}`)
	var l openapi.Log
	if a.status != http.StatusCreated {
		c.t.Fatalf("create %s: %d %s", name, a.status, a.body)
	}
	if err := json.Unmarshal(a.body, &l); err != nil {
		c.t.Fatal(err)
	}
	return l
}

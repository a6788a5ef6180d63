package server_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/test/controlplane"
)

// servedVolume creates a volume and opens it as its gateway does.
func (c *cluster) servedVolume(name string) openapi.OpenedLog {
	c.t.Helper()
	c.do(http.MethodPut, "/v1/daemons/d1", body("transports", ""))
	if a := c.do(http.MethodPost, "/v1/volumes", volumeBody(name, "1073741824")); a.status != http.StatusCreated {
		c.t.Fatalf("create: %d %s", a.status, a.body)
	}
	a := c.do(http.MethodPost, "/v1/logs/"+get[openapi.Volume](c, "/v1/volumes/"+name).Log.LogID+"/open", `{"writer":{"host":"h","pid":1},"volume":true}`)
	var w openapi.OpenedLog
	if err := json.Unmarshal(a.body, &w); err != nil || a.status != http.StatusOK {
		c.t.Fatalf("open: %d %s", a.status, a.body)
	}
	return w
}

// serveSnapshots carries out the tasks of a volume until the test ends, as a gateway does, and refuses a second snapshot of a name.
func (c *cluster) serveSnapshots(volume string, w openapi.OpenedLog) {
	ctx, cancel := context.WithCancel(c.t.Context())
	ended := make(chan struct{})
	c.t.Cleanup(func() {
		cancel()
		<-ended
	})
	api, next := c.api(), openapi.NextSnapshotTaskRequest{WriterID: w.WriterID, Epoch: w.Epoch, Nonce: w.Nonce, WaitSeconds: 30}
	all := []openapi.ReportedSnapshot{}
	go func() {
		defer close(ended)
		for {
			rsp, err := api.NextSnapshotTaskWithResponse(ctx, volume, next)
			if ctx.Err() != nil || rsp != nil && rsp.StatusCode() == http.StatusNotFound { // the test has closed the log
				return
			}
			if err != nil || rsp.JSON200 == nil {
				c.t.Errorf("the gateway got %v, %s", err, rsp.Body)
				return
			}
			next.Result, next.Snapshots = nil, nil
			if t := rsp.JSON200.Task; t != nil {
				next.Result = &openapi.SnapshotTaskResult{TaskID: t.TaskID, Kind: t.Kind}
				switch {
				case t.Kind == openapi.SnapshotTaskHold, t.Kind == openapi.SnapshotTaskRelease: // it has no disk
				case t.Kind == openapi.SnapshotTaskResize:
					next.SizeBytes = t.SizeBytes
				case t.Kind == openapi.SnapshotTaskDelete:
					all = slices.DeleteFunc(all, func(s openapi.ReportedSnapshot) bool { return s.SnapshotID == t.SnapshotID })
				case slices.ContainsFunc(all, func(s openapi.ReportedSnapshot) bool { return s.Name == t.Name }):
					next.Result.NameTaken = true
				default:
					all = append(all, openapi.ReportedSnapshot{SnapshotID: t.SnapshotID, Name: t.Name, SizeBytes: 1 << 30, AloneBytes: 4096, AgeSeconds: 60})
				}
				now := slices.Clone(all)
				next.ListNumber, next.Snapshots = next.ListNumber+1, &now
			}
		}
	}()
}

// A client asks one server for snapshots, and the gateway is connected to another.
func TestSnapshots(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	w := c.servedVolume("v1")
	c.beside(controlplane.Options{}).serveSnapshots("v1", w)
	create := func(name, key string) answer {
		return c.step(http.MethodPost, "/v1/volumes/v1/snapshots", `{"name":"`+name+`"}`, "Idempotency-Key", key)
	}
	first := create("2026-03-02T06:00+01", "one")
	if first.status != http.StatusCreated {
		t.Fatalf("%d %s", first.status, first.body)
	}
	if again := create("2026-03-02T06:00+01", "one"); again.status != http.StatusCreated || string(again.body) != string(first.body) {
		t.Errorf("repeated: %d %s, first %s", again.status, again.body, first.body)
	}
	for _, wrong := range []struct {
		name, key string
		want      openapi.ProblemType
	}{
		{"other", "one", openapi.ProblemIdempotencyMismatch},
		{"2026-03-02T06:00+01", "two", openapi.ProblemNameTaken},
		{"a/b", "three", openapi.ProblemInvalidRequest},
		{storeID, "four", openapi.ProblemInvalidRequest},
	} {
		if a := create(wrong.name, wrong.key); a.problem(t).Type != wrong.want {
			t.Errorf("%+v: %d %s", wrong, a.status, a.body)
		}
	}
	if a := create("b", "five"); a.status != http.StatusCreated {
		t.Errorf("%d %s", a.status, a.body)
	}
	a := c.step(http.MethodPost, "/v1/volumes/v1/resize", `{"size_bytes":2147483648}`)
	if a.status != http.StatusNoContent {
		t.Errorf("resize: %d %s", a.status, a.body)
	}
	if v := get[openapi.Volume](c, "/v1/volumes/v1"); v.SizeBytes != 2<<30 {
		t.Errorf("it has %d bytes", v.SizeBytes)
	}
	list := get[openapi.SnapshotList](c, "/v1/volumes/v1/snapshots").Items
	if len(list) != 2 || list[0].Name != "2026-03-02T06:00+01" || list[0].AloneBytes != 4096 || time.Since(list[0].CreatedAt) < time.Minute {
		t.Errorf("listed %+v", list)
	}
	if v := get[openapi.Volume](c, "/v1/volumes/v1"); v.SnapshotCount != 2 {
		t.Errorf("the volume has %d snapshots", v.SnapshotCount)
	}
	for _, which := range []string{"2026-03-02T06:00+01", list[1].SnapshotID} {
		rsp, err := c.api().DeleteSnapshotWithResponse(t.Context(), "v1", which, nil, apicall.AsStep)
		if err != nil || rsp.StatusCode() != http.StatusNoContent {
			t.Errorf("delete %s: %v, %s", which, err, rsp.Body)
		}
		a := c.step(http.MethodDelete, "/v1/volumes/v1/snapshots/"+which, "")
		if a.problem(t).Type != openapi.ProblemNotFound {
			t.Errorf("delete %s again: %d %s", which, a.status, a.body)
		}
	}
	if a := c.do(http.MethodGet, "/v1/volumes/v2/snapshots", ""); a.status != http.StatusNotFound {
		t.Errorf("of no volume: %d %s", a.status, a.body)
	}
}

// A client learns whether there is no gateway, or one that does not know snapshots.
func TestSnapshotsWithoutGateway(t *testing.T) {
	t.Parallel()
	c := start(t, setup{server: server.Options{GatewayTimeout: 50 * time.Millisecond}})
	w := c.servedVolume("v1")
	refused := func(method, path, body string, want openapi.ProblemType) {
		t.Helper()
		a := c.step(method, path, body)
		for tries := 0; a.status == http.StatusServiceUnavailable && tries < 200; tries++ { // on a busy machine, the time was up before etcd had answered
			a = c.step(method, path, body)
		}
		if a.status != http.StatusConflict || a.problem(t).Type != want {
			t.Errorf("%s %s: %d %s, want %s", method, path, a.status, a.body, want)
		}
	}
	// A gateway that reports nothing changes nothing.
	tasks, ref := "/v1/volumes/v1/snapshot-tasks", strings.TrimSuffix(writerRef(w), "}")
	one := `{"snapshot_id":"` + storeID + `","name":"old","size_bytes":4096,"alone_bytes":0,"age_seconds":0,"colour":"red"}`
	for _, more := range []string{`,"list_number":1,"snapshots":[` + one + `]`, ``, `,"mood":"good"`} {
		if a := c.do(http.MethodPost, tasks, ref+more+"}"); a.status != http.StatusOK || strings.TrimSpace(string(a.body)) != "{}" {
			t.Errorf("report %s: %d %s", more, a.status, a.body)
		}
	}
	refused(http.MethodPost, "/v1/volumes/v1/snapshots", `{"name":"a"}`, openapi.ProblemGatewaySilent)
	refused(http.MethodDelete, "/v1/volumes/v1/snapshots/old", "", openapi.ProblemGatewaySilent)
	refused(http.MethodPost, tasks, fmt.Sprintf(`{"writer_id":%q,"epoch":%d,"nonce":%q}`, storeID, w.Epoch, w.Nonce), openapi.ProblemSuperseded)
	c.do(http.MethodPost, "/v1/logs/"+w.LogID+"/close", writerRef(w))
	refused(http.MethodPost, "/v1/volumes/v1/snapshots", `{"name":"a"}`, openapi.ProblemNotServed)
	refused(http.MethodDelete, "/v1/volumes/v1/snapshots/old", "", openapi.ProblemNotServed)
	refused(http.MethodPost, "/v1/volumes/v1/resize", `{"size_bytes":2147483648}`, openapi.ProblemNotServed)
}

// A server that stops does not wait for the gateways that wait for tasks, and answers them.
func TestWaitingGatewayDoesNotHoldUpTheServer(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	w := c.servedVolume("v1")
	events := c.follow(c.store.View().Revision())
	all := []openapi.ReportedSnapshot{{SnapshotID: storeID, Name: "a", SizeBytes: 4096}}
	answered := make(chan error, 1)
	go func() {
		rsp, err := c.api().NextSnapshotTaskWithResponse(t.Context(), "v1", openapi.NextSnapshotTaskRequest{
			WriterID: w.WriterID, Epoch: w.Epoch, Nonce: w.Nonce, WaitSeconds: 30, ListNumber: 1, Snapshots: &all,
		})
		if err == nil {
			err = openapi.Check(rsp)
		}
		answered <- err
	}()
	until(t, events, "the list, after which the request is held open", func(e openapi.Event) bool { return e.Volume != nil && e.Volume.SnapshotCount == 1 })
	c.plane.StopServer()
	if err := <-answered; err != nil {
		t.Error(err)
	}
	c.restart() // fails if requests were still running after the timeout
}

func TestForeignSnapshotsAreRefused(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := p.secured()
	c.as(p, "d1", identity.RoleDaemon).register(daemonSpec{id: "d1", n: 1, ttl: 3600})
	alice, eve := c.as(p, "alice", identity.RoleClient), c.as(p, "eve", identity.RoleClient)
	w := alice.servedVolume("v1")
	eve.refusedAs(openapi.ProblemForeignLog, "a snapshot", http.MethodPost, "/v1/volumes/v1/snapshots", `{"name":"a"}`)
	eve.refusedAs(openapi.ProblemForeignLog, "another size", http.MethodPost, "/v1/volumes/v1/resize", `{"size_bytes":8192}`)
	eve.refusedAs(openapi.ProblemForeignLog, "a deletion", http.MethodDelete, "/v1/volumes/v1/snapshots/a", "")
	eve.refusedAs(openapi.ProblemForeignLog, "the gateway's part", http.MethodPost, "/v1/volumes/v1/snapshot-tasks", writerRef(w))
}

// step is do for one step of a job's owner. These tests have no owners, and their gateways claim no jobs.
func (c *cluster) step(method, path, body string, headers ...string) answer {
	c.t.Helper()
	return c.do(method, path, body, append(headers, apicall.StepHeader, "true")...)
}

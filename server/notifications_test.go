package server_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/server/notify"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/controlplane"
)

type notification struct{ Event, ID, Kind, Summary, Text string }

// webhook is the destination ops.
type webhook struct {
	options server.Options
	got     chan notification
	refuses atomic.Bool
}

func newWebhook(t *testing.T) *webhook {
	t.Helper()
	h := &webhook{options: server.Options{Destinations: t.TempDir()}, got: make(chan notification, 100)}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var n notification
		if json.NewDecoder(r.Body).Decode(&n) != nil || h.refuses.Load() {
			http.Error(w, r.URL.Path, http.StatusForbidden)
			return
		}
		h.got <- n
	}))
	t.Cleanup(s.Close)
	d := &notify.Destination{Name: "ops", Kind: notify.Webhook, URL: s.URL + "/hunter2", Delay: time.Second}
	if err := notify.Folder(h.options.Destinations).Write(d); err != nil {
		t.Fatal(err)
	}
	return h
}

func (h *webhook) next(t *testing.T, event, about string) (n notification) {
	t.Helper()
	await.Until(t, "a message arrives", func() bool { return len(h.got) > 0 })
	if n = <-h.got; n.Event != event || !strings.Contains(n.Summary, about) {
		t.Fatalf("the message is %+v, want the %s of %q", n, event, about)
	}
	return n
}

func (c *cluster) ops() openapi.Destination {
	return get[openapi.DestinationList](c, "/v1/destinations").Items[0]
}

func TestOutageIsToldAcrossServers(t *testing.T) {
	t.Parallel()
	h := newWebhook(t)
	first := start(t, setup{server: h.options})
	first.three()
	first.plane.Expire(t, "d2")
	begin := h.next(t, "begin", "1 of 3 hosts is down")
	if !strings.Contains(begin.Text, "systemctl start graven-agent  # on d2") {
		t.Errorf("there is no remedy in %q", begin.Text)
	}

	second := first.beside(controlplane.Options{Server: h.options})
	first.plane.StopServer()
	again := daemonSpec{n: 2, labels: map[string]string{"host": "d2", "zone": "zd2"}}.request()
	again.Incarnation++
	if _, err := second.api().RegisterDaemonWithResponse(t.Context(), "d2", again); err != nil {
		t.Fatal(err)
	}
	if end := h.next(t, "end", "1 of 3 hosts is down"); end.ID != begin.ID {
		t.Errorf("%+v does not end %+v", end, begin)
	}
}

// Each server reads its own files, and only one of them is a destination's sender.
func TestTroubleOfAnotherServerIsTold(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("waits for the servers' reports")
	}
	h := newWebhook(t)
	first := start(t, setup{server: h.options})
	await.Until(t, "the first server is the sender", func() bool { return first.ops().Sender != "" })

	own := server.Options{Destinations: t.TempDir(), Keys: server.KeyOptions{Folder: t.TempDir(), Encrypt: true}}
	broken := notify.Folder(own.Destinations).Path("chat")
	if err := os.WriteFile(broken, []byte("kind: pigeon"), 0o600); err != nil {
		t.Fatal(err)
	}
	second := first.beside(controlplane.Options{Server: own, Store: store.Options{ServerName: "second"}})
	second.do(http.MethodGet, "/v1/master-keys", "") // it tries them at once
	got := map[string]string{}
	for range 2 {
		n := h.next(t, "begin", "")
		got[n.Kind] = n.Text
	}
	if !strings.Contains(got["master-key"], "on API server second") || !strings.Contains(got["destination"], "pigeon") {
		t.Errorf("the messages are %q", got)
	}

	if err := os.Remove(broken); err != nil {
		t.Fatal(err)
	}
	h.next(t, "end", "notifications")
}

func TestMaintenanceIsNotTold(t *testing.T) {
	t.Parallel()
	h := newWebhook(t)
	c := start(t, setup{server: h.options})
	c.three()
	await.Until(t, "the maintenance begins", func() bool {
		return c.do(http.MethodPut, "/v1/daemons/d2/maintenance", `{"seconds":3600}`).status == http.StatusOK
	})
	c.plane.Expire(t, "d2")
	c.do(http.MethodPost, "/v1/operators/pause", "") // a later incident, which would be told later
	if n := h.next(t, "begin", ""); n.Kind != string(openapi.AlarmOperatorsPaused) {
		t.Errorf("the first message is %+v", n)
	}
	c.do(http.MethodDelete, "/v1/daemons/d2/maintenance", "")
	h.next(t, "begin", "1 of 3 hosts is down")
}

func TestFailingDestination(t *testing.T) {
	t.Parallel()
	h := newWebhook(t)
	h.refuses.Store(true)
	c := start(t, setup{server: h.options})
	c.do(http.MethodPost, "/v1/operators/pause", "")
	await.Until(t, "the destination fails", func() bool { return c.ops().Error != "" })
	status, test := c.do(http.MethodGet, "/v1/status", ""), c.do(http.MethodPost, "/v1/destinations/ops/test", "")
	alarms := get[openapi.Status](c, "/v1/status").Alarms
	if !slices.ContainsFunc(alarms, func(a openapi.Alarm) bool { return a.Kind == openapi.AlarmDestination }) {
		t.Errorf("the alarms are %+v", alarms)
	}
	var result openapi.DestinationTest
	if json.Unmarshal(test.body, &result) != nil || result.Delivered || !strings.Contains(result.Error, "403") {
		t.Errorf("the test: %s", test.body)
	}
	all, err := c.plane.Etcd.Client.Get(t.Context(), "/", clientv3.WithPrefix())
	if err != nil {
		t.Fatal(err)
	}
	shown := [][]byte{status.body, test.body, c.do(http.MethodGet, "/v1/destinations", "").body}
	for _, kv := range all.Kvs {
		shown = append(shown, kv.Value)
	}
	if i := slices.IndexFunc(shown, func(b []byte) bool { return strings.Contains(string(b), "hunter2") }); i >= 0 {
		t.Errorf("the secret is in %s", shown[i])
	}

	h.refuses.Store(false)
	h.next(t, "begin", "paused")
	await.Until(t, "the destination works", func() bool { return c.ops().Error == "" })
	if a := c.do(http.MethodPost, "/v1/destinations/other/test", ""); a.status != http.StatusNotFound {
		t.Errorf("another destination: %d %s", a.status, a.body)
	}
}

func TestSilences(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	for kind, want := range map[string]int{"all": 200, "policy-late": 200, "late": 400} {
		if a := c.do(http.MethodPut, "/v1/silences/"+kind, `{"seconds":3600}`); a.status != want {
			t.Errorf("%s: %d %s", kind, a.status, a.body)
		}
	}
	c.do(http.MethodDelete, "/v1/silences/all", "")
	c.do(http.MethodDelete, "/v1/destinations/none", "")
	got := get[openapi.DestinationList](c, "/v1/destinations")
	if len(got.Items) > 0 || len(got.Silences) != 1 || got.Silences[0].Kind != "policy-late" {
		t.Errorf("the list is %+v", got)
	}
}

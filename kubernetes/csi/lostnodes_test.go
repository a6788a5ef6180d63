package csi

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
)

func TestLostNodes(t *testing.T) {
	t.Parallel()
	node := func(ready, taint string, volumes ...string) string {
		var inUse []string
		for i, v := range volumes {
			if !strings.HasSuffix(v, "unstaged") {
				inUse = append(inUse, `"kubernetes.io/csi/`+v+`"`)
			}
			volumes[i] = fmt.Sprintf(`{"name":"kubernetes.io/csi/%s"}`, v)
		}
		return fmt.Sprintf(`{"metadata":{"name":"n1","resourceVersion":"5",`+
			`"annotations":{"csi.volume.kubernetes.io/nodeid":"{\"csi.graven.io\":\"host/h1\"}"}},`+
			`"spec":{"taints":[{"key":"own"}%s]},`+
			`"status":{"conditions":[{"type":"Ready","status":%q,"lastHeartbeatTime":"2030-01-01T12:00:00Z"}],`+
			`"volumesAttached":[%s],"volumesInUse":[%s]}}`,
			taint, ready, strings.Join(volumes, ","), strings.Join(inUse, ","))
	}
	const taint, idle, served = `,{"effect":"NoExecute","key":"node.kubernetes.io/out-of-service","value":"graven"}`, Name + "^idle", Name + "^served"
	patch := func(taint string) string {
		return `{"metadata":{"resourceVersion":"5"},"spec":{"taints":[{"key":"own"}` + taint + `]}}`
	}
	const share = Name + "^csi-nfs-files"
	agents := map[string]string{ // by the end of a case's name; the other cases have only that of another node
		"agent is up":   `{"state":"up","labels":{"kubernetes-node":"n1"}},`,
		"host is up":    `{"state":"down","labels":{"host":"h1"}},{"state":"up","labels":{"host":"h1"}},`,
		"agent is down": `{"state":"down","down_since":"2030-01-01T11:59:30Z","labels":{"kubernetes-node":"n1"}},`,
		"agent was out": `{"state":"down","down_since":"2030-01-01T12:01:00Z","labels":{"kubernetes-node":"n1"}},`,
		"agent is gone": `{"state":"down","down_since":"2030-01-01T12:04:00Z","labels":{"kubernetes-node":"n1"}},`,
		"agent was off": `{"state":"down","down_since":"2030-01-01T11:00:00Z","labels":{"kubernetes-node":"n1"}},`,
	}
	for name, c := range map[string]struct {
		node  string
		after time.Duration
		want  string
	}{
		"lost":                {node("Unknown", "", idle, Name+"^migrated"), time.Minute, patch(taint)},
		"not for long":        {node("Unknown", "", idle), 59 * time.Second, ""},
		"only not ready":      {node("False", "", idle), time.Hour, ""},
		"a gateway runs":      {node("Unknown", "", idle, served), time.Hour, ""},
		"another driver":      {node("Unknown", "", idle, "other^idle"), time.Hour, ""},
		"no volumes":          {node("Unknown", ""), time.Hour, ""},
		"most are silent":     {node("Unknown", "", idle) + "," + strings.Replace(node("Unknown", ""), "n1", "n2", 1), time.Hour, ""},
		"still away":          {node("Unknown", taint, idle), time.Hour, ""},
		"back":                {node("True", taint), 0, patch("")},
		"an operator's taint": {node("True", strings.Replace(taint, "graven", "mine", 1)), 0, ""},

		"a disk, and its agent is up":    {node("Unknown", "", idle), time.Hour, patch(taint)},
		"a share, and its agent is up":   {node("Unknown", "", share, idle), time.Hour, ""},
		"a share, and its host is up":    {node("Unknown", "", share, idle), time.Hour, ""},
		"a share, and its agent is down": {node("Unknown", "", share), time.Hour, patch(taint)},
		"a share, and its agent was off": {node("Unknown", "", share), time.Hour, ""},
		"a lease, and its agent was out": {node("Unknown", "", share), time.Hour, ""},
		"a lease, and its agent is gone": {node("Unknown", "", share), time.Hour, patch(taint)},
		"a share, and no sign":           {node("Unknown", "", share), time.Hour, ""},
		"a share, and its server's disk": {node("Unknown", "", share, share+":disk"), time.Hour, patch(taint)},
		"a share, and an unstaged disk":  {node("Unknown", "", share, Name+"^unstaged"), time.Hour, ""},
		"a share, and a migrated disk":   {node("Unknown", "", share, Name+"^migrated"), time.Hour, ""},
		"a share, and a running gateway": {node("Unknown", "", share, served), time.Hour, ""},
	} {
		patches := make(chan string, 9)
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			answer := "{}"
			switch r.URL.Path {
			case "/api/v1/nodes":
				answer = `{"items":[{},` + c.node + `]}`
			case "/api/v1/nodes/n1":
				body, _ := io.ReadAll(r.Body)
				patches <- string(body)
			case "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/n1":
				if answer = `{"spec":{"renewTime":"2030-01-01T12:04:00.000000Z"}}`; !strings.Contains(name, "lease") {
					w.WriteHeader(http.StatusNotFound)
				}
			case "/v1/daemons":
				_, state, _ := strings.Cut(name, " its ")
				answer = `{"items":[` + agents[state] + `{"state":"up","labels":{"host":"h2"}}]}`
			case "/v1/volumes/served":
				answer = `{"log":{"writer":{"host":"h1"}}}`
			case "/v1/volumes/migrated":
				answer = `{"log":{"writer":{"host":"h2"}}}`
			}
			_, _ = io.WriteString(w, answer)
		}))
		api, err := openapi.NewClientWithResponses(s.URL)
		if err != nil {
			t.Fatal(err)
		}
		l := LostNodes{
			Controller: &Controller{API: api}, Kubernetes: s.URL, HTTP: s.Client(), After: time.Minute,
			Token: func() (string, error) { return "t", nil }, Logger: slog.New(slog.DiscardHandler),
		}
		for _, now := range []time.Time{time.Unix(1, 0), time.Unix(1, 0).Add(c.after)} {
			if err := l.Look(t.Context(), now); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		s.Close()
		close(patches)
		if got := <-patches; got != c.want {
			t.Errorf("%s: the patch is %q, want %q", name, got, c.want)
		}
	}
}

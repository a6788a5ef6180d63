package hostpod

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/hosts/hosttest"
	"github.com/gravenio/graven/internal/hosts/machine"
	"github.com/gravenio/graven/internal/hosts/manager"
	"github.com/gravenio/graven/internal/kube/kubetest"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/openapi"
)

// scene is the pod on n1, beside two whose nodes are empty. Its commands are only noted.
type scene struct {
	*Pod
	t        *testing.T
	k        *kubetest.API
	commands []string
	failure  error
	isSafe   atomic.Bool            // one host may go down
	daemon   atomic.Pointer[string] // the answer about d4, in JSON; nil for a failure
}

func newScene(t *testing.T) *scene {
	t.Parallel()
	s := &scene{t: t, k: kubetest.New(t)}
	s.k.Set("daemonsets/graven-host", "status: {desiredNumberScheduled: 3}")
	s.k.Set("podtemplates/graven-guard", "template: {spec: {}}")
	s.k.Set("nodes/n1", "status: {addresses: [{type: InternalIP, address: 127.0.0.1}]}")
	s.k.Set("pods/n1", "spec: {nodeName: n1}")
	for _, node := range []string{"n2", "n3"} {
		s.k.Set("pods/"+node, `{spec: {nodeName: `+node+`},
  metadata: {annotations: {graven.io/host: '{"holds": "nothing"}'}}}`)
	}
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if strings.HasSuffix(r.URL.Path, "/d4") {
			s.answerForD4(w)
			return
		}
		reason := map[bool]string{false: "a volume is degraded"}[s.isSafe.Load()]
		fmt.Fprintf(w, `{"maintenance": {"reason": %q}}`, reason) // also passes for a daemon
	}))
	t.Cleanup(api.Close)
	m, _ := hosttest.NewMachine(t, "n1", nil)
	s.Pod = New(Options{
		Host: &manager.Host{Machine: m}, Kube: s.k.Client, Name: "n1", Secret: "graven-csi",
		Logger: slog.New(slog.DiscardHandler),
		API:    func() (*openapi.ClientWithResponses, error) { return openapi.NewClientWithResponses(api.URL) },
		Cluster: func(_ context.Context, input string, args ...string) error {
			s.commands = append(s.commands, strings.TrimSpace(strings.Join(args, " ")+" "+input))
			return s.failure
		},
	})
	return s
}

func (s *scene) answerForD4(w http.ResponseWriter) {
	if text := s.daemon.Load(); text != nil {
		fmt.Fprint(w, *text)
		return
	}
	w.WriteHeader(http.StatusInternalServerError)
}

// want checks an outcome, and the commands since the last check.
func (s *scene) want(err error, text string, commands ...string) {
	s.t.Helper()
	if !strings.Contains(fmt.Sprint(err), cmp.Or(text, "<nil>")) || fmt.Sprint(s.commands) != fmt.Sprint(commands) {
		s.t.Fatalf("the pod ran %q with the result %v; want %q and %q", s.commands, err, commands, text)
	}
	s.commands = nil
}

func (s *scene) wantRound(text string, commands ...string) {
	s.t.Helper()
	s.want(s.round(s.t.Context()), text, commands...)
}

func (s *scene) invite(returns bool) {
	text, _ := json.Marshal(invitation{Ask: s.ask, Token: "TOKEN", Returns: returns})
	s.k.Set("secrets/"+invitations, "data: {n1: "+base64.StdEncoding.EncodeToString(text)+"}")
}

const setup = "--address 127.0.0.1 --label kubernetes-node=n1"

func TestNoInitBesideTracesOfACluster(t *testing.T) {
	s := newScene(t)
	s.k.Set("daemonsets/graven-host", "status: {desiredNumberScheduled: 4}")
	s.wantRound("a node without a pod yet")
	s.k.Set("daemonsets/graven-host", "status: {desiredNumberScheduled: 3}")

	s.k.Set("persistentvolumes/v", "spec: {csi: {driver: csi.graven.io}}")
	s.k.Set("secrets/graven-csi", "data: {api: YQ==}")
	s.wantRound("PersistentVolumes of a former one")
	s.k.Set("persistentvolumes/v", "spec: {csi: {driver: other}}")
	s.wantRound("the Secret graven-csi")
	s.k.Remove("secrets/graven-csi")

	s.want(s.Host.Machine.Write(machine.AgentDir+"/pool", machine.OnlyRoot, nil), "")
	s.wantRound("data of a former one on n1")
	s.want(s.Host.Machine.Remove(machine.AgentDir+"/pool"), "")
	s.wantRound("", "init --etcd-port 17078 "+setup)
}

func TestOnlyAReturningHostJoinsWithData(t *testing.T) {
	s := newScene(t)
	s.want(s.Host.Machine.Write(machine.AgentDir+"/pool", machine.OnlyRoot, nil), "")
	s.wantRound("no cluster is created")
	s.invite(false)
	s.wantRound("a host that has left")

	s.invite(true)
	s.failure = errors.New("a port is in use")
	s.wantRound("a port is in use", "join - "+setup+" --keep-data TOKEN")
	s.wantRound("a port is in use") // the token may be used
}

func TestBudgetOpensOnlyWhileAHostMayGoDown(t *testing.T) {
	s := newScene(t)
	for _, c := range []struct {
		isSafe, isSteward bool
		needed            float64
	}{{false, true, 3}, {true, false, 3}, {true, true, 2}, {false, false, 3}} {
		s.isSafe.Store(c.isSafe)
		s.want(s.keepBudget(t.Context(), 3, c.isSteward), "")
		if got := s.k.Field("poddisruptionbudgets/graven-guard", "spec", "minAvailable"); got != c.needed {
			t.Errorf("%+v: the budget needs %v guards", c, got)
		}
	}
}

func TestOnlyADrainKeepsTheGuardAway(t *testing.T) {
	s := newScene(t)
	wantGuard := func(want bool) {
		t.Helper()
		s.want(s.look(t.Context()), "")
		isDrained, err := s.keepGuard(t.Context())
		s.want(err, "")
		if has := s.k.Field("pods/n1-guard", "spec", "nodeName") == "n1"; has != want || isDrained == want {
			t.Fatalf("the node has a guard: %v, and counts as drained: %v", has, isDrained)
		}
	}
	s.k.Set("nodes/n1", "spec: {unschedulable: true}")
	wantGuard(true)
	wantGuard(true)
	s.k.Remove("pods/n1-guard")
	wantGuard(false)
	s.k.Set("nodes/n1", "spec: {unschedulable: false}")
	wantGuard(true)
}

// Otherwise the pod would end its maintenance in the middle of a drain.
func TestDrainOutlastsAFailedRequest(t *testing.T) {
	s := newScene(t)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct{ wasGuarded, isCordoned, want bool }{
		{true, true, true}, {true, false, false}, {false, true, false},
	} {
		s.k.Set("nodes/n1", fmt.Sprintf("spec: {unschedulable: %v}", c.isCordoned))
		s.want(s.look(t.Context()), "")
		s.report.Guarded = c.wasGuarded
		if isDrained, err := s.keepGuard(ended); !errors.Is(err, context.Canceled) || isDrained != c.want {
			t.Errorf("%+v: the node counts as drained: %v, with the error %v", c, isDrained, err)
		}
	}
}

func TestTurnIsAMaintenance(t *testing.T) {
	s := newScene(t)
	s.want(errors.Join(s.look(t.Context()), s.Host.Machine.MakeDir(machine.ManagerDir, machine.OnlyRoot)), "")
	s.want(s.takeTurn(t.Context()), "a volume is degraded")
	s.isSafe.Store(true)
	s.want(s.takeTurn(t.Context()), "", "maintenance n1 --for 15m")
	s.want(s.endMaintenance(t.Context()), "", "maintenance n1 --end")
	s.want(s.endMaintenance(t.Context()), "") // it may be an operator's by now

	s.failure = errors.New("n2 is in maintenance")
	s.want(s.takeTurn(t.Context()), "n2 is in", "maintenance n1 --for 15m", "maintenance n1 --end")
}

func TestOnlyTheHostOfADeletedNodeIsGivenUp(t *testing.T) {
	s := newScene(t)
	s.ForgetAfter = time.Hour
	up := manager.Listed{State: manager.StateUp}
	lost := manager.Listed{Name: "h4", Daemon: "d4", State: manager.StateDown}
	forget := func(hosts ...manager.Listed) error {
		return steward{Pod: s.Pod, hosts: manager.Cluster{Hosts: hosts}}.tendPodless(t.Context())
	}
	setDown := func(node string, since time.Duration) {
		s.daemon.Store(new(fmt.Sprintf(`{"labels": {%q: %q}, "down_since": %q}`,
			labels.Node, node, time.Now().Add(-since).Format(time.RFC3339))))
	}

	s.want(forget(up, up, up, lost), "read the daemon of host h4")
	setDown("n4", time.Minute)
	s.want(forget(up, up, up, lost), "")
	setDown("", 2*time.Hour) // it is outside Kubernetes
	s.want(forget(up, up, up, lost), "")
	setDown("n4", 2*time.Hour)
	s.want(forget(up, up, lost), "only 2 hosts are up")
	s.k.Set("nodes/n4", "spec: {}")
	s.want(forget(up, up, up, lost), "node n4 has no pod")
	s.k.Remove("nodes/n4")
	s.want(forget(up, up, up, lost), "", "remove h4 --lost")
}

func TestNoNodeTakesThePlaceOfAnotherThatExists(t *testing.T) {
	s := newScene(t)
	down := manager.Listed{Name: "h4", Daemon: "d4", State: manager.StateDown, Address: netip.IPv6Loopback()}
	wantRefusal := func(node, text string) {
		t.Helper()
		asking := peer{report: report{Name: "h4"}, node: node}
		i := steward{Pod: s.Pod, hosts: manager.Cluster{Hosts: []manager.Listed{down}}}.answer(t.Context(), asking)
		if !strings.Contains(i.Refusal, text) {
			t.Errorf("%s gets %+v, want %q", node, i, text)
		}
	}
	const invites = "not part of a cluster" // the scene has no cluster that could issue the token

	wantRefusal("n5", "read the daemon")
	s.daemon.Store(new(`{"labels": {"kubernetes-node": "n4"}}`))
	s.k.Set("nodes/n4", "spec: {}")
	wantRefusal("n5", "the host is on node n4")
	wantRefusal("n4", invites)
	s.k.Remove("nodes/n4")
	wantRefusal("n5", invites)
}

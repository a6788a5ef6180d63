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
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/cluster/hosttest"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cluster/seats"
	"github.com/gravenio/graven/kubernetes/internal/kubetest"
	"github.com/gravenio/graven/kubernetes/kube"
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
	if err := os.MkdirAll(filepath.Dir(m.Path(machine.PodFile)), 0o700); err != nil {
		t.Fatal(err)
	}
	s.Pod = New(Options{
		Host: &manager.Host{Machine: m}, Machine: On(m), Ports: m.Ports,
		Kube: s.k.Client, Name: "n1", Secret: "graven-csi",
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

	s.want(s.Machine.Write(machine.AgentDir+"/pool", machine.OnlyRoot, nil), "")
	s.wantRound("data of a former one on n1")
	s.want(s.Machine.Remove(machine.AgentDir+"/pool"), "")
	s.wantRound("", "init --etcd-port 17078 "+setup)
}

func TestOnlyAReturningHostJoinsWithData(t *testing.T) {
	s := newScene(t)
	s.want(s.Machine.Write(machine.AgentDir+"/pool", machine.OnlyRoot, nil), "")
	s.wantRound("no cluster is created")
	s.invite(false)
	s.wantRound("a host that has left")

	s.invite(true)
	s.failure = errors.New("a port is in use")
	s.wantRound("a port is in use", "join - "+setup+" --keep-data TOKEN")
	s.wantRound("a port is in use") // the token may be used
}

func TestNewInstallationTakesNoCordonForADrain(t *testing.T) {
	s := newScene(t)
	s.want(os.MkdirAll(s.Machine.(container).Path(machine.ManagerDir), 0o700), "")
	s.k.Set("nodes/n1", "spec: {unschedulable: true}")
	for _, c := range []struct {
		installation string
		isDrained    bool
	}{{"first", false}, {"first", true}, {"second", false}} {
		s.k.Remove("pods/" + guardOf("n1"))
		s.k.Set("podtemplates/"+guardTemplate,
			"{metadata: {uid: "+c.installation+"}, template: {spec: {containers: [{name: guard}]}}}")
		s.want(errors.Join(s.look(t.Context()), s.keepGuard(t.Context())), "")
		if s.isDrained != c.isDrained {
			t.Errorf("%+v: the node counts as drained: %t", c, s.isDrained)
		}
	}
}

func TestWaitingPodObeysAShortenedGracePeriod(t *testing.T) {
	s := newScene(t)
	for left, want := range map[time.Duration]bool{time.Hour: true, -time.Second: false} {
		s.k.Set("pods/n1", "metadata: {deletionTimestamp: '"+time.Now().Add(left).Format(time.RFC3339)+"'}")
		s.want(s.look(t.Context()), "")
		if mayLinger(s.self.Metadata) != want {
			t.Errorf("with %s left, the pod may linger: %t", left, !want)
		}
	}
}

// A drained node may be deleted at any time, so its copies don't make up for those of a dead node.
func TestDeadNodeWaitsForAnotherDrain(t *testing.T) {
	t.Parallel()
	v := view{hosts: []placed{{nodes: []string{"n1"}}, {nodes: []string{"n2"}}}, guards: make([]kube.Pod, 1)}
	v.hosts[0].Name, v.hosts[0].State = "dead", manager.StateDown
	v.hosts[1].Name, v.hosts[1].State = "other", manager.StateUp
	v.guards[0].Spec.NodeName, v.guards[0].Status.Phase = "n2", "Running"
	degraded := &openapi.Status{Alarms: []openapi.Alarm{{Kind: openapi.AlarmVolumeCopies}}}
	if !v.mayDrain(&v.hosts[0], degraded) {
		t.Error("the dead node waits, although the other one has its guard")
	}
	v.guards = nil
	if v.mayDrain(&v.hosts[0], degraded) {
		t.Error("the nodes with both copies may be drained at once")
	}
	if v.mayDrain(&v.hosts[0], &openapi.Status{AlarmCount: 300}) {
		t.Error("the copies count as rebuilt, although the status has left alarms out")
	}
	if !v.mayDrain(&v.hosts[0], &openapi.Status{}) {
		t.Error("the dead node waits, although its copies were rebuilt")
	}
}

// A member keeps its seat although its data was rebuilt elsewhere. A failed disk stops a member, but not its manager.
func TestDrainsLeaveEtcdItsMajority(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		manager, member string // their states on the host whose agent is down
		drained         string // the member whose host has no guard, if it is n2
		tolerates       int
		want            bool
	}{
		{manager.StateDown, "down", "n3", 0, true},
		{manager.StateDown, "down", "n2", 0, false},
		{manager.StateDown, "down", "n2", 1, true},
		{manager.StateUp, "down", "n3", 0, true},
		{manager.StateUp, "down", "n2", 0, false},
		{manager.StateUp, "up", "n3", 1, true},
		{manager.StateUp, "up", "n3", 0, false},
		{manager.StateUp, "unknown", "n3", 0, false},
		{manager.StateUp, "up", "n2", 1, false},
	} {
		v := view{hosts: []placed{
			{Listed: manager.Listed{Name: "n1", State: c.manager, Seat: seats.Voter}, lacksAgent: true},
			{Listed: manager.Listed{Name: "n2", State: manager.StateUp}, nodes: []string{"n2"}},
		}}
		if c.drained == "n2" {
			v.hosts[1].Seat = seats.Voter
		}
		members := []openapi.EtcdMember{{Name: "n1", State: c.member}, {Name: c.drained, State: "up"}}
		s := &openapi.Status{Etcd: &openapi.EtcdStatus{Members: members, Tolerates: c.tolerates}}
		if v.mayDrain(&v.hosts[0], s) != c.want {
			t.Errorf("%+v: the member may be drained: %t", c, !c.want)
		}
	}
}

// The pod of a member without an agent begins a maintenance before it stops, and keeps its guard.
func TestDrainYieldsToAnIdleMember(t *testing.T) {
	t.Parallel()
	v := view{hosts: []placed{
		{Listed: manager.Listed{Name: "n1", State: manager.StateUp, Seat: seats.Voter}, lacksAgent: true},
		{Listed: manager.Listed{Name: "n2", State: manager.StateUp, Daemon: "d2"}},
	}}
	members := []openapi.EtcdMember{{Name: "n1", State: "up"}, {Name: "n2", State: "up"}}
	s := &openapi.Status{Etcd: &openapi.EtcdStatus{Members: members, Tolerates: 1}}
	if !v.mayDrain(&v.hosts[0], s) {
		t.Error("the drain waits, although etcd can lose a member")
	}
	s.InMaintenance = []openapi.MaintainedDaemon{{DaemonID: "d2"}}
	if v.mayDrain(&v.hosts[0], s) {
		t.Error("a member may be drained while another is about to stop")
	}
}

func TestIdlePodsGetANewPullSecret(t *testing.T) {
	s := newScene(t)
	s.want(os.MkdirAll(s.Machine.(container).Path(machine.ManagerDir), 0o700), "")
	s.k.Set("daemonsets/graven-host", "spec: {template: {spec: {containers: [{image: next}]}}}")
	for _, secret := range []string{"wrong", "right"} {
		s.k.Set("podtemplates/"+guardTemplate,
			"template: {spec: {containers: [{name: guard}], imagePullSecrets: [{name: "+secret+"}]}}")
		for range 3 {
			s.want(errors.Join(s.look(t.Context()), s.keepGuard(t.Context())), "")
			s.want(s.pullNext(t.Context()), "stays up until")
		}
		for _, name := range []string{guardOf("n1"), "n1-pull-" + shortHash("next")} {
			if got := fmt.Sprint(s.k.Field("pods/"+name, "spec", "imagePullSecrets")); !strings.Contains(got, secret) {
				t.Errorf("the pod %s has the secrets %s, want %s", name, got, secret)
			}
		}
	}

	s.safeSince = time.Now()
	v := view{guards: []kube.Pod{{Metadata: kube.Meta{Name: "guard"}}}}
	s.want(steward{s.Pod, &v}.checkGuardsReady(t.Context()), "guard is not ready")
}

// labelled is a Machine that has only its agent's labels.
type labelled struct {
	Machine
	labels   map[string]string
	restarts int
}

func (m *labelled) Label(key string) (string, error) { return m.labels[key], nil }

func (m *labelled) SetLabel(_ context.Context, key, value string) error {
	m.labels[key] = value
	return nil
}

func (m *labelled) Restart(context.Context, machine.Unit) error {
	m.restarts++
	return nil
}

func TestAgentGetsALateZone(t *testing.T) {
	s := newScene(t)
	s.k.Set("nodes/n1", "spec: {taints: [{key: "+uninitialized+"}]}")
	s.wantRound("may lack its zone")

	s.k.Set("nodes/n1", "metadata: {labels: {topology.kubernetes.io/zone: z1, graven.io/rack: r1}}")
	s.want(s.look(t.Context()), "")
	m := &labelled{Machine: s.Machine, labels: map[string]string{"kubernetes-node": "n1", "rack": "own"}}
	s.Machine, s.host.Daemon = m, "d4"
	s.daemon.Store(new(`{"replica_count": 1}`))
	s.want(s.relabel(t.Context()), "zone=z1 yet: this host may not go down now")
	s.daemon.Store(new(`{}`))
	s.want(errors.Join(s.relabel(t.Context()), s.relabel(t.Context())), "")
	if m.labels["zone"] != "z1" || m.labels["rack"] != "own" || m.restarts != 1 {
		t.Errorf("the agent has the labels %v after %d restarts", m.labels, m.restarts)
	}
}

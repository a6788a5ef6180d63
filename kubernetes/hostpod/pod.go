package hostpod

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/kubernetes/kube"
	"github.com/gravenio/graven/openapi"
)

const (
	daemonSet = "graven-host"
	// apiLabel selects the pods of the Service graven.
	apiLabel = "graven.io/api"
	pause    = 5 * time.Second
)

// Options are the values of the chart, and the pod's surroundings.
type Options struct {
	Host    Host
	Machine Machine
	Ports   machine.Ports
	Kube    *kube.Client
	Name    string // of the pod

	Secret      string                        // the name of the driver's Secret
	Secrets     map[manager.SecretKind]string // the names of the operator's Secrets
	Network     netip.Prefix                  // has the node's address; zero for its InternalIP
	DisksBelow  string                        // the folder below which the store disks are mounted, or ""
	Flags       []string                      // of init and join
	ForgetAfter time.Duration                 // for which the host of a deleted node must be down; 0 for never

	// Cluster runs a command of `graven cluster`, with an input.
	Cluster func(ctx context.Context, input string, args ...string) error
	// API returns a client with the host's credentials. It is called when the host has some.
	API func() (*openapi.ClientWithResponses, error)
	// Serving makes the pod ready. It is called in each round in which the host's agent is up; see also standAside.
	Serving func() error
	Logger  *slog.Logger
}

// Pod is this pod.
type Pod struct {
	Options
	events   *events
	api      *openapi.ClientWithResponses
	ask      string
	refused  error     // why the last join has failed
	hasNames bool      // the certificates have the Service's names
	renewed  time.Time // when the pod has last requested a token of its own
	// safeSince is since when each status that this member has read says that one host may go down, or else zero.
	safeSince time.Time
	// isDrained says that a drain has evicted the node's guard. A new pod assumes so until it knows.
	isDrained bool
	// daemonless has the time at which the steward has first missed the daemon of a host that is down, by its ID.
	daemonless map[string]time.Time

	// What the present round has found.
	self   *kube.Pod
	node   *kube.Node
	host   manager.Standing
	legacy legacy
	report report
}

// New returns a pod that does nothing yet. It takes over the client of Kubernetes.
func New(o Options) *Pod {
	return &Pod{Options: o, events: newEvents(o.Kube, o.Logger), isDrained: true}
}

// Run keeps the host in the cluster until ctx ends. It then returns as soon as the host's services may stop.
func (p *Pod) Run(ctx context.Context) {
	_ = p.announce() // each round repeats it
	for ctx.Err() == nil {
		p.note(ctx, "NotServing", p.round(ctx))
		_ = wait.Sleep(ctx, pause) // the loop looks at ctx
	}
	ctx = context.WithoutCancel(ctx)
	p.awaitTurn(ctx)
	p.events.end(ctx, p.self)
}

func (p *Pod) note(ctx context.Context, reason string, err error) {
	if ctx.Err() == nil {
		p.events.note(ctx, p.self, reason, err)
	}
}

// errNoPod means that Kubernetes has removed this pod.
var errNoPod = errors.New("this pod no longer exists")

// look reads the host, the pod and its node. If it can't, the manager tells the other hosts not to rely on this pod.
func (p *Pod) look(ctx context.Context) error {
	err := p.read(ctx)
	switch isCutOff := err != nil; {
	case isCutOff == p.Machine.Has(machine.CutOffFile):
		return err
	case isCutOff:
		return errors.Join(err, p.Machine.Write(machine.CutOffFile, machine.OnlyRoot, nil))
	default:
		return p.Machine.Remove(machine.CutOffFile)
	}
}

func (p *Pod) read(ctx context.Context) error {
	host, err := p.Host.Standing()
	if err != nil {
		return err
	}
	p.host = host
	if p.legacy, err = p.readLegacy(); err != nil {
		return err
	}
	self, err := kube.Find[kube.Pod](ctx, p.Kube, p.Kube.Own("v1", "pods", p.Name))
	if self == nil {
		return cmp.Or(err, errNoPod)
	}
	p.self, p.report = self, peerOf(self).report
	node, err := kube.Get[kube.Node](ctx, p.Kube, kube.Path("v1", "nodes", self.Spec.NodeName))
	if err != nil {
		return err
	}
	p.node = node
	return p.announce()
}

// announce has the manager tell the other hosts that this host's pod stays, and on which node.
func (p *Pod) announce() error {
	var node string
	if p.self != nil {
		node = p.self.Spec.NodeName
	}
	if said, err := p.Machine.Read(machine.PodFile); err == nil && string(said) == node {
		return nil
	}
	return p.Machine.Write(machine.PodFile, machine.OnlyRoot, []byte(node))
}

func (p *Pod) hasMoved() bool {
	return fault.Declares(p.Machine.CheckAddress(p.host.Address), fault.ErrInvalid)
}

func (p *Pod) round(ctx context.Context) error {
	if err := p.look(ctx); err != nil {
		return err
	}
	switch p.host.Stage {
	case manager.Outside, manager.Joining:
		err := p.enter(ctx)
		if err != nil {
			p.standAside(ctx)
		}
		return err
	case manager.Founding:
		return cmp.Or(p.tell(ctx, claim), p.Cluster(ctx, "", "init"))
	case manager.Restoring:
		return cmp.Or(p.tell(ctx, data), errors.New("`graven cluster restore` has not ended in this pod: repeat it"))
	case manager.Inside:
	}
	if err := p.leaveBehind(legacy{Host: p.host.Name, Guarded: p.legacy.Guarded}); err != nil {
		return err
	}
	hasMoved := p.hasMoved()
	if !hasMoved {
		p.ask = ""
	}
	if err := cmp.Or(p.tell(ctx, cluster), p.checkOwnCluster(ctx)); err != nil {
		return err
	}
	if hasMoved {
		return p.move(ctx)
	}
	return p.serve(ctx)
}

// tell updates the pod's report and label.
func (p *Pod) tell(ctx context.Context, holds holding) error {
	p.report.Name, p.report.Holds, p.report.Ask = p.host.Name, holds, p.ask
	p.report.Authority, p.report.Address = authorityOf(p.host.Authority), netip.Addr{}
	if p.ask != "" {
		p.report.Address, _ = p.address() // the join reports a missing address
	}
	text, err := json.Marshal(p.report)
	was, isMember := p.self.Metadata, fmt.Sprint(p.host.IsMember)
	if err != nil || was.Annotations[reportKey] == string(text) && was.Labels[apiLabel] == isMember {
		return err
	}
	now := kube.Meta{
		Annotations: map[string]string{reportKey: string(text)}, Labels: map[string]string{apiLabel: isMember},
	}
	if err := p.Kube.Merge(ctx, p.Kube.Own("v1", "pods", p.Name), kube.Fields{"metadata": now}); err != nil {
		return err
	}
	p.self.Metadata.Annotations, p.self.Metadata.Labels = now.Annotations, now.Labels
	return nil
}

// daemons is what counts here of the DaemonSet.
type daemons struct {
	Metadata kube.Meta
	Spec     struct{ Template kube.Pod }
	Status   struct{ DesiredNumberScheduled, UpdatedNumberScheduled int }
}

func (p *Pod) daemonSet(ctx context.Context) (*daemons, error) {
	return kube.Get[daemons](ctx, p.Kube, p.Kube.Own("apps/v1", "daemonsets", daemonSet))
}

// standAside lets a pod that can't join pass for ready during an upgrade, since the DaemonSet replaces no other pod
// while one is not ready. The hosts take their turns anyway. An installation still waits for the pod.
func (p *Pod) standAside(ctx context.Context) {
	set, err := p.daemonSet(ctx)
	if err != nil || set.Status.UpdatedNumberScheduled >= set.Status.DesiredNumberScheduled {
		return
	}
	if all, _ := p.peers(ctx); len(all.nodesThat(cluster)) >= leastHosts-1 {
		_ = p.Serving() // the next round repeats it
	}
}

func (p *Pod) pods(ctx context.Context, app string) ([]kube.Pod, error) {
	return kube.List[kube.Pod](ctx, p.Kube, p.Kube.Own("v1", "pods?labelSelector=app%3D"+app))
}

func (p *Pod) peers(ctx context.Context) (peers, error) {
	pods, err := p.pods(ctx, daemonSet)
	if err != nil {
		return nil, err
	}
	set, err := p.daemonSet(ctx)
	if err != nil {
		return nil, err
	}
	if set.Status.DesiredNumberScheduled == 0 {
		return nil, errors.New("the DaemonSet " + daemonSet + " has not counted its nodes")
	}
	all := make(peers, max(len(pods), set.Status.DesiredNumberScheduled))
	for i := range pods {
		all[i] = peerOf(&pods[i])
	}
	return all, nil
}

// errForeign is in the errors that say that the nodes have more than one cluster, and this host's is not the driver's.
var errForeign = errors.New("has a host of another cluster")

// checkOwnCluster refuses a host of another cluster than the driver's. Without the driver's Secret, that is the
// cluster of most pods.
func (p *Pod) checkOwnCluster(ctx context.Context) error {
	secret, err := p.secret(ctx, p.Secret)
	if err != nil {
		return err
	}
	own, chosen := authorityOf(p.host.Authority), authorityOf(secret["ca.crt"])
	if chosen == "" {
		all, err := p.peers(ctx)
		if err != nil {
			return err
		}
		if chosen = all.leading(); chosen == "" {
			err := errors.New("no cluster is that of most nodes, so the driver gets no Secret")
			isForeign := func(o peer) bool { return o.Authority != "" && o.Authority != own }
			if i := slices.IndexFunc(all, isForeign); i >= 0 {
				err = fmt.Errorf("%w: node %s %w", err, all[i].node, errForeign)
			}
			return fault.WithHint(err, "start the nodes that are down; remove the label from those of other clusters")
		}
	}
	if chosen != own {
		err := fmt.Errorf("the folder of node %s %w than that of the Secret %s",
			p.self.Spec.NodeName, errForeign, p.Secret)
		return fault.WithHint(err, "move the folder away, and delete this pod; or delete the Secret, if it is outdated")
	}
	return nil
}

// secret returns nil if there is no such Secret.
func (p *Pod) secret(ctx context.Context, name string) (map[string][]byte, error) {
	s, err := kube.Find[kube.Secret](ctx, p.Kube, p.Kube.Own("v1", "secrets", name))
	if s == nil {
		return nil, err
	}
	return s.Data, nil
}

// keepUp does the work that goes on until the pod has stopped.
func (p *Pod) keepUp(ctx context.Context) error {
	if err := p.tell(ctx, cluster); err != nil {
		return err
	}
	if err := p.Machine.Start(ctx, machine.ManagerUnit); err != nil { // a command may have been cut off
		return err
	}
	p.isDrained = p.isDrained && isCordoned(p.node)
	p.note(ctx, "NoGuard", p.keepGuard(ctx))
	if p.host.IsMember {
		p.govern(ctx)
	}
	return p.checkUp(ctx)
}

// serve does the work of a host that is in its cluster.
func (p *Pod) serve(ctx context.Context) error {
	if err := p.keepUp(ctx); errors.Is(err, errNoDaemon) {
		return cmp.Or(p.leaveIfGivenUp(ctx), err)
	} else if err != nil {
		return err
	}
	if err := p.Serving(); err != nil {
		return err
	}
	if p.isDrained {
		return p.yieldToDrain(ctx)
	}
	p.note(ctx, "DiskNotAdded", p.addDisks(ctx))
	p.note(ctx, "LabelNotAdded", p.relabel(ctx))
	return p.endMaintenance(ctx)
}

// relabel gives the daemon of a renamed node the new name, by which the steward and the driver find the node. It also
// adds a zone or a rack that the node has got after its join. That restarts the agent, so it takes a turn, unless the
// agent holds nothing: the rebuild that would end the wait may need the zone.
func (p *Pod) relabel(ctx context.Context) error {
	var due [][2]string
	for _, label := range p.agentLabels() {
		was, err := p.Machine.Label(label[0])
		if err != nil {
			return err
		}
		if was == "" || (was != label[1] && label[0] == labels.Node) {
			due = append(due, label)
		}
	}
	if len(due) == 0 {
		return nil
	}
	d, err := p.daemon(ctx, p.host.Daemon)
	if err == nil && holdsData(&d) {
		err = p.takeTurn(ctx)
	}
	if err != nil {
		err = fmt.Errorf("the agent does not have its node's label %s=%s yet: %w", due[0][0], due[0][1], err)
		return fault.WithHint(err, "if a rebuild needs it, add it to %s in this pod, and restart graven-agent",
			machine.AgentFile)
	}
	for _, label := range due {
		if err := p.Machine.SetLabel(ctx, label[0], label[1]); err != nil {
			return err
		}
	}
	return p.Machine.Restart(ctx, machine.AgentUnit)
}

func holdsData(d *openapi.Daemon) bool {
	hasCopies := func(disk openapi.DaemonStore) bool { return disk.CopyCount > 0 }
	return d.ReplicaCount > 0 || (d.Store != nil && hasCopies(*d.Store)) || slices.ContainsFunc(d.Disks, hasCopies)
}

func (p *Pod) client() (_ *openapi.ClientWithResponses, err error) {
	if p.api == nil {
		p.api, err = p.API()
	}
	return p.api, err
}

var (
	// errDown means that the cluster works without this host's agent, and errNoDaemon that it does not know the agent.
	errDown     = errors.New("this node's agent is down: the pod's log says why")
	errNoDaemon = fmt.Errorf("%w", errDown)
	errNoAnswer = errors.New("the cluster does not answer")
)

func (p *Pod) checkUp(ctx context.Context) error {
	d, err := p.daemon(ctx, p.host.Daemon)
	switch {
	case openapi.IsProblem(err, openapi.ProblemNotFound):
		return errNoDaemon
	case err != nil:
		p.api = nil // the members or the host's certificate may have changed
		return fault.WithHint(fmt.Errorf("%w: %w", errNoAnswer, err), "most of its members must be up")
	case d.State == openapi.DaemonDown:
		return errDown
	}
	return nil
}

func (p *Pod) daemon(ctx context.Context, id string) (d openapi.Daemon, _ error) {
	api, err := p.client()
	if err != nil {
		return d, err
	}
	return apicall.Answer[openapi.Daemon](api.GetDaemonWithResponse(ctx, id))
}

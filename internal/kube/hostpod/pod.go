package hostpod

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/hosts/machine"
	"github.com/gravenio/graven/internal/hosts/manager"
	"github.com/gravenio/graven/internal/kube"
	"github.com/gravenio/graven/internal/wait"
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
	Host *manager.Host
	Kube *kube.Client
	Name string // of the pod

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
	// Serving is called in each round in which the host's agent is up.
	Serving func() error
	Logger  *slog.Logger
}

// Pod is this pod.
type Pod struct {
	Options
	events   *events
	api      *openapi.ClientWithResponses
	ask      string
	refused  error             // why the last join has failed
	hasNames bool              // the certificates have the Service's names
	removing map[string]string // the nodes of hosts whose removal has begun, and may have taken their daemons

	// What the present round has found.
	self   *kube.Pod
	node   *kube.Node
	host   manager.Standing
	report report
}

// New returns a pod that does nothing yet.
func New(o Options) *Pod {
	return &Pod{Options: o, events: newEvents(o.Kube, o.Logger), removing: map[string]string{}}
}

// Run keeps the host in the cluster until ctx ends. It then returns as soon as the host's services may stop.
func (p *Pod) Run(ctx context.Context) {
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

// look reads the pod, its node and the host.
func (p *Pod) look(ctx context.Context) error {
	self, err := kube.Get[kube.Pod](ctx, p.Kube, p.Kube.Own("v1", "pods", p.Name))
	if err != nil {
		return err
	}
	p.self, p.report = self, peerOf(self).report
	if p.node, err = kube.Get[kube.Node](ctx, p.Kube, kube.Path("v1", "nodes", self.Spec.NodeName)); err != nil {
		return err
	}
	p.host, err = p.Host.Standing()
	return err
}

func (p *Pod) round(ctx context.Context) error {
	if err := p.look(ctx); err != nil {
		return err
	}
	switch p.host.Stage {
	case manager.Outside, manager.Joining:
		return p.enter(ctx)
	case manager.Founding:
		return cmp.Or(p.tell(ctx, claim), p.Cluster(ctx, "", "init"))
	case manager.Restoring:
		return cmp.Or(p.tell(ctx, data), errors.New("`graven cluster restore` has not ended in this pod: repeat it"))
	case manager.Inside:
	}
	hasMoved := fault.Declares(p.Host.Machine.CheckAddress(p.host.Address), fault.ErrInvalid)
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
	p.report.Authority = authorityOf(p.host.Authority)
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
	Status   struct{ DesiredNumberScheduled int }
}

func (p *Pod) daemonSet(ctx context.Context) (*daemons, error) {
	return kube.Get[daemons](ctx, p.Kube, p.Kube.Own("apps/v1", "daemonsets", daemonSet))
}

func (p *Pod) peers(ctx context.Context) (peers, error) {
	pods, err := kube.List[kube.Pod](ctx, p.Kube, p.Kube.Own("v1", "pods?labelSelector=app%3D"+daemonSet))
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

// checkOwnCluster refuses a host of another cluster than the driver's. Without the driver's Secret, that is the
// cluster of most pods.
func (p *Pod) checkOwnCluster(ctx context.Context) error {
	secret, err := p.secret(ctx, p.Secret)
	if err != nil {
		return err
	}
	chosen := authorityOf(secret["ca.crt"])
	if chosen == "" {
		all, err := p.peers(ctx)
		if err != nil {
			return err
		}
		if chosen = all.leading(); chosen == "" {
			err := errors.New("no cluster is that of most nodes, so the driver gets no Secret")
			return fault.WithHint(err, "start the nodes that are down; remove the label from those of other clusters")
		}
	}
	if chosen != p.report.Authority {
		err := fmt.Errorf("the folder of node %s has a host of another cluster than that of the Secret %s",
			p.self.Spec.NodeName, p.Secret)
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

// serve does the work of a host that is in its cluster.
func (p *Pod) serve(ctx context.Context) error {
	if err := p.Host.Machine.Services.Start(ctx, machine.ManagerUnit); err != nil { // a command may have been cut off
		return err
	}
	if p.host.IsMember {
		p.govern(ctx)
	}
	isDrained, err := p.keepGuard(ctx)
	p.note(ctx, "NoGuard", err)
	if err := p.checkUp(ctx); err != nil {
		return err
	}
	if err := p.Serving(); err != nil {
		return err
	}
	if isDrained {
		return p.yieldToDrain(ctx)
	}
	p.note(ctx, "DiskNotAdded", p.addDisks(ctx))
	return p.endMaintenance(ctx)
}

func (p *Pod) client() (_ *openapi.ClientWithResponses, err error) {
	if p.api == nil {
		p.api, err = p.API()
	}
	return p.api, err
}

// errDown means that the cluster works without this host's agent.
var errDown = errors.New("this node's agent is down: the pod's log says why")

func (p *Pod) checkUp(ctx context.Context) error {
	d, err := p.daemon(ctx, p.host.Daemon)
	switch {
	case openapi.IsProblem(err, openapi.ProblemNotFound), err == nil && d.State == openapi.DaemonDown:
		return errDown
	case err != nil:
		return fault.WithHint(fmt.Errorf("the cluster does not answer: %w", err), "most of its members must be up")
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

package hostpod

import (
	"context"
	"fmt"
	"slices"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/kubernetes/kube"
	"github.com/gravenio/graven/openapi"
)

// view is what Kubernetes and the cluster say of all hosts, in the order of its fields. A pod joins before it creates
// its guard, so a view never has a guard whose host is still to come.
type view struct {
	budget budget
	guards []kube.Pod
	all    peers
	hosts  []placed
	names  []string // also of the removed hosts
}

// placed is a host of the cluster.
type placed struct {
	manager.Listed
	// nodes are where the host may be: none outside Kubernetes, and several only for a host that is down.
	nodes []string
	// daemon is read for a host that is down, or does not name its node. It is nil if the cluster has none.
	daemon *openapi.Daemon
	// lacksAgent says that the host's agent is down, whether or not its manager answers. Only the steward knows that.
	lacksAgent bool
	// isNeeded says that the host may have the only instance of some of a volume's data. Only the steward knows that.
	isNeeded bool
}

func (h *placed) isDown() bool {
	return h.State == manager.StateDown && (h.daemon == nil || h.daemon.State == openapi.DaemonDown)
}

func (v *view) hostOn(node string) *placed {
	var found *placed
	for i := range v.hosts { // a node that was reinstalled under another host name has two
		if h := &v.hosts[i]; slices.Contains(h.nodes, node) && (found == nil || found.isDown()) {
			found = h
		}
	}
	return found
}

func (p *Pod) readView(ctx context.Context) (v view, err error) {
	if v.budget, err = p.readBudget(ctx); err != nil {
		return v, err
	}
	if v.guards, err = p.pods(ctx, guards); err != nil {
		return v, err
	}
	if v.all, err = p.peers(ctx); err != nil {
		return v, err
	}
	listed, err := p.Host.List(ctx)
	if err != nil {
		return v, fmt.Errorf("%w: %w", errNoAnswer, err)
	}
	for _, h := range listed.Hosts {
		v.names = append(v.names, h.Name)
		if h.State != manager.StateUp && h.State != manager.StateDown {
			continue
		}
		one, err := p.place(ctx, h, v.all)
		if err != nil {
			return v, err
		}
		v.hosts = append(v.hosts, one)
	}
	return v, nil
}

// place finds a host's node. The label of its daemon is outdated for a while after the node was renamed.
func (p *Pod) place(ctx context.Context, h manager.Listed, all peers) (placed, error) {
	one := placed{Listed: h}
	if h.Node != "" {
		one.nodes = []string{h.Node}
		return one, nil
	}
	switch d, err := p.daemon(ctx, h.Daemon); {
	case err == nil:
		one.daemon = &d
		if node := d.Labels[labels.Node]; node != "" {
			one.nodes = []string{node}
		}
	case !openapi.IsProblem(err, openapi.ProblemNotFound):
		return one, fmt.Errorf("read the daemon of host %s: %w", h.Name, err)
	}
	for _, pod := range all.of(p.report.Authority, h.Name) {
		if !slices.Contains(one.nodes, pod.node) && (h.State == manager.StateDown || len(one.nodes) == 0) {
			one.nodes = append(one.nodes, pod.node)
		}
	}
	return one, nil
}

package hostpod

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/kubernetes/kube"
)

// # Guards
//
// A drain ignores the pods of a DaemonSet, so it would end while the cluster still needs the node's host, and the node
// would be switched off. Each storage node therefore has a *guard*: an idle pod that a drain has to evict, and that a
// disruption budget protects (see budget.go).
//
//  1. A host's pod creates the guard. The guard outlasts that pod: otherwise a waiting drain would end whenever an
//     upgrade replaces the pod.
//  2. A drain cordons the node, and evicts the guard when the budget allows it.
//  3. A pod that misses its guard on a cordoned node takes the node for *drained*. The node may be switched off at any
//     time, so the pod keeps its host in maintenance.
//  4. When the node is uncordoned, the pod creates the guard again, and only then ends the maintenance.

const (
	// guards is the label of the guards, and the name of their budget.
	guards = "graven-guard"
	// guardTemplate describes the guards, and owns them: they go with the chart.
	guardTemplate = "graven-node-guard"
)

// isCordoned also knows the taints with which the autoscalers begin to remove a node.
func isCordoned(n *kube.Node) bool {
	return n.Spec.Unschedulable || n.HasTaint("ToBeDeletedByClusterAutoscaler") || n.HasTaint("karpenter.sh/disrupted")
}

func guardOf(node string) string {
	const maxName = 253
	name := guards + "-" + node
	if len(name) > maxName {
		return guards + "-" + shortHash(node)
	}
	return name
}

// keepGuard creates the node's guard, unless a drain has evicted it. It updates isDrained only if it knows.
func (p *Pod) keepGuard(ctx context.Context) error {
	path := p.Kube.Own("v1", "pods", guardOf(p.self.Spec.NodeName))
	guard, err := kube.Find[kube.Pod](ctx, p.Kube, path)
	if err != nil {
		return err
	}
	if guard == nil || guard.Metadata.Deleted != "" {
		return p.replaceGuard(ctx, guard != nil)
	}

	p.isDrained = false
	// A guard ends in a shutdown of its node. Its deletion must not pass for an eviction, nor end a drain that waits.
	if guard.HasEnded() || (!isCordoned(p.node) && p.lacksSecret(ctx, guard)) {
		if err := p.noteGuard(""); err != nil {
			return err
		}
		return p.Kube.Delete(ctx, path)
	}
	if err := p.noteGuard(markOf(p.node, guard.Metadata.Owners)); err != nil || guard.Image() == p.self.Image() {
		return err
	}
	container := kube.Fields{"name": guard.Spec.Containers[0].Name, "image": p.self.Image()}
	return p.Kube.Amend(ctx, path, kube.Fields{"spec": kube.Fields{"containers": []kube.Fields{container}}})
}

// replaceGuard decides about a node whose guard is missing or ending.
func (p *Pod) replaceGuard(ctx context.Context, isEnding bool) error {
	// A drain may have begun since the round has read the node.
	node, err := kube.Get[kube.Node](ctx, p.Kube, kube.Path("v1", "nodes", p.self.Spec.NodeName))
	if err != nil {
		return err
	}
	from, err := p.template(ctx)
	if err != nil {
		return err
	}
	m := from.Template.Metadata
	m.Name, m.Owners = guardOf(node.Metadata.Name), from.Metadata.AsOwner("v1", "PodTemplate")
	if p.isDrained = isCordoned(node) && p.legacy.Guarded == markOf(node, m.Owners); p.isDrained {
		return nil
	}
	if err := p.noteGuard(""); err != nil || isEnding {
		return err
	}

	if err := p.closeBudget(ctx); err != nil { // an open budget would count this guard as one more to spare
		return err
	}
	if err := p.createIdlePod(ctx, from, m, p.self.Image()); err != nil {
		return err
	}
	return p.noteGuard(markOf(node, m.Owners))
}

// markOf stands for a node's guard. A guard that has gone with its node or its owner, as in an uninstall, was not
// evicted.
func markOf(node *kube.Node, owners []kube.Reference) string {
	mark := node.Metadata.UID
	for _, owner := range owners {
		mark += " " + owner.UID
	}
	return mark
}

func (p *Pod) noteGuard(mark string) error {
	l := p.legacy
	l.Guarded = mark
	return p.leaveBehind(l)
}

var errNoTemplate = errors.New("the chart has no PodTemplate " + guardTemplate)

// template also expects a refusal, because the chart's removal takes the role away.
func (p *Pod) template(ctx context.Context) (*kube.PodTemplate, error) {
	found, err := kube.Find[kube.PodTemplate](ctx, p.Kube, p.Kube.Own("v1", "podtemplates", guardTemplate))
	if found != nil || (err != nil && !lacksRights(err)) {
		return found, err
	}
	return nil, errors.Join(errNoTemplate, err)
}

// createIdlePod starts a pod of the template on this node.
func (p *Pod) createIdlePod(ctx context.Context, from *kube.PodTemplate, m kube.Meta, image string) error {
	spec := from.Template.Spec
	containers, _ := spec["containers"].([]any)
	if len(containers) == 0 {
		return fmt.Errorf("the PodTemplate %s has no container", guardTemplate)
	}
	if first, ok := containers[0].(kube.Fields); ok {
		first["image"] = image
	}
	spec["nodeName"] = p.self.Spec.NodeName
	return p.Kube.Create(ctx, p.Kube.Own("v1", "pods"), kube.New("v1", "Pod", m, kube.Fields{"spec": spec}))
}

// lacksSecret reports whether an idle pod does not run, and the template has since got another secret for its image.
// Kubernetes can't add that to a pod.
func (p *Pod) lacksSecret(ctx context.Context, idle *kube.Pod) bool {
	if idle.IsReady() {
		return false
	}
	from, err := p.template(ctx)
	if err != nil { // the next round asks again
		return false
	}
	wanted, _ := from.Template.Spec["imagePullSecrets"].([]any)
	return slices.ContainsFunc(wanted, func(secret any) bool {
		fields, _ := secret.(kube.Fields)
		name, _ := fields["name"].(string)
		return name != "" && !slices.Contains(idle.Spec.ImagePullSecrets, struct{ Name string }{name})
	})
}

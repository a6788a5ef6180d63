package hostpod

import (
	"context"
	"slices"

	"github.com/gravenio/graven/internal/kube"
)

// guards names the guards' template, their label and their disruption budget.
const guards = "graven-guard"

// isCordoned also knows the taints with which the autoscalers begin to remove a node.
func isCordoned(n *kube.Node) bool {
	return n.Spec.Unschedulable || slices.ContainsFunc(n.Spec.Taints, func(t struct{ Key string }) bool {
		return t.Key == "ToBeDeletedByClusterAutoscaler" || t.Key == "karpenter.sh/disrupted"
	})
}

// keepGuard creates the pod's guard, unless a drain has evicted it. A new pod on a cordoned node gets a guard, since
// the node may not have had its turn.
func (p *Pod) keepGuard(ctx context.Context) (isDrained bool, _ error) {
	name := p.Name + "-guard"
	path := p.Kube.Own("v1", "pods", name)
	guard, err := kube.Find[kube.Pod](ctx, p.Kube, path)
	exists := guard != nil && guard.Metadata.Deleted == ""
	switch {
	case err != nil:
		return p.report.Guarded && isCordoned(p.node), err
	case exists && slices.Contains([]string{"Failed", "Succeeded"}, guard.Status.Phase):
		p.report.Guarded = false // kubelet has ended it
		if err := p.tell(ctx, cluster); err != nil {
			return false, err
		}
		return false, p.Kube.Delete(ctx, path)
	case exists:
		p.report.Guarded = true
		return false, p.tell(ctx, cluster)
	case p.report.Guarded && isCordoned(p.node):
		return true, nil
	}
	from, err := kube.Get[kube.PodTemplate](ctx, p.Kube, p.Kube.Own("v1", "podtemplates", guards))
	if err != nil {
		return false, err
	}
	m, spec := from.Template.Metadata, from.Template.Spec
	m.Name, m.Owners, spec["nodeName"] = name, p.self.Metadata.AsOwner("v1", "Pod"), p.self.Spec.NodeName
	return false, p.Kube.Create(ctx, p.Kube.Own("v1", "pods"), kube.New("v1", "Pod", m, kube.Fields{"spec": spec}))
}

// keepBudget lets a drain evict one guard while one host may go down. Kubernetes counts the evictions, so the drain
// chooses the node. Each member closes the budget, and only the steward opens it.
func (p *Pod) keepBudget(ctx context.Context, hosts int, isSteward bool) error {
	needed := hosts
	if p.checkSafe(ctx, "") == nil {
		if !isSteward {
			return nil
		}
		needed--
	}
	path := p.Kube.Own("policy/v1", "poddisruptionbudgets", guards)
	found, err := kube.Find[struct{ Spec struct{ MinAvailable int } }](ctx, p.Kube, path)
	if err != nil || found != nil && found.Spec.MinAvailable == needed {
		return err
	}
	set, err := p.daemonSet(ctx)
	if err != nil {
		return err
	}
	m := kube.Meta{Name: guards, Owners: set.Metadata.AsOwner("apps/v1", "DaemonSet")}
	return p.Kube.Apply(ctx, path, kube.New("policy/v1", "PodDisruptionBudget", m, kube.Fields{"spec": kube.Fields{
		"minAvailable": needed, "selector": kube.Fields{"matchLabels": kube.Fields{"app": guards}},
	}}))
}

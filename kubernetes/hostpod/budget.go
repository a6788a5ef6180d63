package hostpod

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cluster/seats"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/kubernetes/kube"
	"github.com/gravenio/graven/openapi"
)

// # The guards' disruption budget
//
// The budget is *closed*, and allows no eviction, or *open*, and allows one. Kubernetes counts the evictions, so the
// drain chooses the node, although a pool's upgrade cordons all its nodes at once.
//
// Any pod may close the budget. Only the steward opens it, when one host may go down and each host has its guard. The
// steward reads the budget before these facts, and its write fails if the budget has changed since. So a pod that
// closes the budget knows that it stays closed until the steward has seen what the pod did before.
//
// The budget leaves out a guard that the steward has *released*, because the drain of its node takes nothing from the
// cluster. Otherwise the repair of a dead node would wait for a healthy cluster, which waits for that repair. But
// a release is only as good as the steward's last look, so a budget that a pod has closed holds all guards, until the
// steward has looked again.

const (
	// closed and closedToAll are more guards than a cluster has. Only the latter also holds the released guards.
	closed, closedToAll = 1000, 1001
	// releasedLabel takes a guard out of the budget.
	releasedLabel = "graven.io/released"
	// settleTime is how long the status must have been safe before the budget opens. A host can return before a
	// gateway's write to it has timed out, and only then does the status show that its copy is behind.
	settleTime = 20 * time.Second
)

type budget struct {
	Metadata kube.Meta
	Spec     struct{ MinAvailable int }
	// Status names the guards whose eviction was allowed a moment ago.
	Status struct{ DisruptedPods map[string]string }
}

func (p *Pod) budgetPath() string { return p.Kube.Own("policy/v1", "poddisruptionbudgets", guards) }

// readBudget returns an empty budget if there is none.
func (p *Pod) readBudget(ctx context.Context) (budget, error) {
	found, err := kube.Find[budget](ctx, p.Kube, p.budgetPath())
	if found == nil {
		return budget{}, err
	}
	return *found, nil
}

// closeBudget changes the budget also if it is closed, so that the steward has to look again.
func (p *Pod) closeBudget(ctx context.Context) error {
	note := p.Name + " " + time.Now().UTC().Format(time.RFC3339Nano)
	return p.writeBudget(ctx, closedToAll, kube.Meta{Annotations: map[string]string{"graven.io/closed-by": note}})
}

// keepClosed closes a budget that needs fewer guards than least.
func (p *Pod) keepClosed(ctx context.Context, b budget, least int) error {
	if b.Spec.MinAvailable >= least {
		return nil
	}
	return p.closeBudget(ctx)
}

func (p *Pod) writeBudget(ctx context.Context, needed int, m kube.Meta) error {
	set, err := p.daemonSet(ctx)
	if err != nil {
		return err
	}
	m.Name, m.Owners = guards, set.Metadata.AsOwner("apps/v1", "DaemonSet")
	selector := kube.Fields{"matchLabels": kube.Fields{"app": guards}}
	if needed != closedToAll {
		selector["matchExpressions"] = []kube.Fields{{"key": releasedLabel, "operator": "DoesNotExist"}}
	}
	spec := kube.Fields{"minAvailable": needed, "selector": selector}
	return p.Kube.Apply(ctx, p.budgetPath(), kube.New("policy/v1", "PodDisruptionBudget", m, kube.Fields{"spec": spec}))
}

func isReleased(guard *kube.Pod) bool { return guard.Metadata.Labels[releasedLabel] != "" }

// protects reports whether the budget holds a guard's eviction back. Kubernetes always evicts a pending pod.
func (v *view) protects(guard *kube.Pod) bool {
	_, isEvicted := v.budget.Status.DisruptedPods[guard.Metadata.Name]
	return guard.Status.Phase == "Running" && guard.Metadata.Deleted == "" && !isEvicted && !isReleased(guard)
}

// unguarded returns the other hosts than one that are up, and that a drain could take down.
func (v *view) unguarded(except string) []placed {
	return slices.DeleteFunc(slices.Clone(v.hosts), func(h placed) bool {
		isItsGuard := func(g kube.Pod) bool { return g.Spec.NodeName == h.nodes[0] && v.protects(&g) }
		return h.State != manager.StateUp || h.Name == except || len(h.nodes) == 0 ||
			slices.ContainsFunc(v.guards, isItsGuard)
	})
}

// checkGuarded returns an error if a drain could take down another host than one.
func (v *view) checkGuarded(except string) error {
	if hosts := v.unguarded(except); len(hosts) > 0 {
		node := hosts[0].nodes[0]
		return fmt.Errorf("node %s is being drained, or its pod %s does not run", node, guardOf(node))
	}
	return nil
}

// checkGuardsReady tells why drains wait although one host may go down: Kubernetes counts only the ready guards.
func (s steward) checkGuardsReady(context.Context) error {
	for _, g := range s.guards {
		if !s.safeSince.IsZero() && !g.IsReady() && g.Metadata.Deleted == "" && !isReleased(&g) {
			err := fmt.Errorf("the other nodes can't be drained, because the pod %s is not ready", g.Metadata.Name)
			return fault.WithHint(err, "`kubectl describe pod %s` says why", g.Metadata.Name)
		}
	}
	return nil
}

// mayDrain reports whether a host's node may be drained without the budget: the host has the turn, or its agent is down
// and nothing depends on its return. While another host may go down, the data must have been rebuilt for that.
func (v *view) mayDrain(h *placed, s *openapi.Status) bool {
	areGuarded := v.checkGuarded(h.Name) == nil
	if !h.isDown() && !h.lacksAgent {
		return len(s.InMaintenance) > 0 && apicall.ObstacleIn(s, h.Daemon) == "" && areGuarded
	}
	isRebuilt := s.Logs.Degraded == 0 && hasAllCopies(s)
	isReadable := s.Logs.Unavailable == 0 && !hasAlarm(s, openapi.AlarmVolumeUnavailable)
	return isReadable && !h.isNeeded && (areGuarded || isRebuilt) && v.keepsMajority(h, s)
}

// keepsMajority reports whether etcd can do without a host, and without the others that are in maintenance or that
// a drain could take down. A member keeps its seat also when its host has no data.
func (v *view) keepsMajority(h *placed, s *openapi.Status) bool {
	leaving := []string{h.Name}
	for _, other := range v.unguarded(h.Name) {
		leaving = append(leaving, other.Name)
	}
	for _, other := range v.hosts {
		if isInMaintenance(s, other.Daemon) {
			leaving = append(leaving, other.Name)
		}
	}
	return h.Seat != seats.Voter || (s.Etcd != nil && votesOf(s.Etcd, leaving...) <= s.Etcd.Tolerates)
}

// votesOf counts the votes that etcd loses if these hosts go down. Only etcd knows that: a failed disk stops a host's
// member, and its manager still answers.
func votesOf(etcd *openapi.EtcdStatus, hosts ...string) (votes int) {
	for _, m := range etcd.Members {
		if slices.Contains(hosts, m.Name) && (m.State == "up" || m.State == "unknown") {
			votes++
		}
	}
	return votes
}

// keepBudget sorts the guards, and opens or closes the budget.
func (s steward) keepBudget(ctx context.Context, status *openapi.Status) error {
	if apicall.ObstacleIn(status, "") != "" {
		s.examineDown(ctx, status)
	}
	changed, err := s.sortGuards(ctx, status)
	if err != nil {
		return err
	}
	if changed || s.budget.Metadata.Version == "" { // the next round goes on
		return s.keepClosed(ctx, s.budget, closed)
	}
	needed := -1
	for _, g := range s.guards {
		if !isReleased(&g) && g.Metadata.Deleted == "" {
			needed++
		}
	}
	if needed < 0 || !s.hasSettled() || s.checkGuarded("") != nil {
		needed = closed
	}
	if needed == s.budget.Spec.MinAvailable {
		return nil
	}
	return s.writeBudget(ctx, needed, kube.Meta{Version: s.budget.Metadata.Version})
}

// examineDown notes which hosts have no agent, and which of these a volume needs. After a failed request, fewer guards
// are released.
func (s steward) examineDown(ctx context.Context, status *openapi.Status) {
	down, err := s.downDaemons(ctx)
	var weak []openapi.Volume
	if len(down) > 0 {
		weak, err = s.weakVolumes(ctx, status)
	}
	for i := range s.hosts {
		h := &s.hosts[i]
		h.lacksAgent = slices.ContainsFunc(down, func(d openapi.Daemon) bool { return d.DaemonID == h.Daemon })
		needsIt := func(v openapi.Volume) bool { return needsDaemon(&v, h.Daemon) }
		h.isNeeded = err != nil || slices.ContainsFunc(weak, needsIt)
	}
}

// hasSettled reports whether the status is safe, and has been so for settleTime. A new steward trusts an open budget.
func (s steward) hasSettled() bool {
	return !s.safeSince.IsZero() && (s.budget.Spec.MinAvailable < closed || time.Since(s.safeSince) >= settleTime)
}

// sortGuards releases and protects the guards, and deletes those of nodes that have neither a host nor a pod.
func (s steward) sortGuards(ctx context.Context, status *openapi.Status) (changed bool, err error) {
	for _, g := range s.guards {
		node, path := g.Spec.NodeName, s.Kube.Own("v1", "pods", g.Metadata.Name)
		label := func(value any) error {
			labels := kube.Fields{releasedLabel: value}
			return s.Kube.Merge(ctx, path, kube.Fields{"metadata": kube.Fields{"labels": labels}})
		}
		h := s.hostOn(node)
		mayDrain := h == nil || s.mayDrain(h, status)
		switch {
		case g.Metadata.Deleted != "":
			continue
		case h == nil && !s.all.hasOn(node):
			err = s.Kube.Delete(ctx, path)
		case mayDrain == isReleased(&g):
			continue
		case mayDrain:
			err = label("true")
			g.Metadata.Labels[releasedLabel] = "true" // in the view, for the next host's release
		default:
			if err = s.closeBudget(ctx); err == nil {
				err = label(nil)
			}
		}
		if changed = true; err != nil {
			break
		}
	}
	return changed, err
}

package hostpod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/kubernetes/kube"
)

// # When a pod stops
//
// A pod that has got its signal goes on working, also as the steward, since its turn may depend on that work. It stops
// for one of these reasons, and never because a request has failed:
//
//   - Its host does nothing for the cluster.
//   - Kubernetes says that the pod is not deleted, or no longer exists. Then the node shuts down, or an operator has
//     forced the deletion, and kubelet does not wait.
//   - The deletion's grace period is over, as after `kubectl delete pod --now`. kubelet does not shorten a stop that
//     has begun, so only the pod can obey that.
//   - The chart is being uninstalled.
//   - The node has the next pod's image, and the host has the turn.
//
// An uninstall may take the pod's rights before the pod can see it, but so may an expired token or a mistake. Only an
// uninstall ends all pods, so a pod without rights asks the other hosts whether any of their pods stays.

// awaitTurn returns when a pod that has got its signal may stop.
func (p *Pod) awaitTurn(ctx context.Context) {
	const hint = "the pod waits; `kubectl delete pod --now` stops it anyway, but volumes may then wait for it"
	for {
		err := p.checkMayStop(ctx)
		if err == nil {
			return
		}
		p.note(ctx, "WaitingToStop", fault.DefaultHint(err, hint))
		random := rand.New(rand.NewPCG(uint64(time.Now().UnixNano()), 0))
		_ = wait.Sleep(ctx, pause/2+time.Duration(random.Int64N(int64(pause)))) // ctx does not end
	}
}

func (p *Pod) checkMayStop(ctx context.Context) error {
	unseen := p.look(ctx)
	if p.host.Stage != manager.Inside || p.hasMoved() {
		return nil
	}
	if errors.Is(unseen, errNoPod) || (unseen == nil && !mayLinger(p.self.Metadata)) {
		return nil
	}
	p.renewToken(ctx)
	if isUninstalled, err := p.isUninstalled(ctx); isUninstalled || err != nil {
		return err
	}

	switch {
	case unseen == nil:
		if err := p.checkOwnCluster(ctx); errors.Is(err, errForeign) {
			return nil
		} else if err == nil {
			if err = p.keepUp(ctx); err == nil && p.isDrained {
				err = p.yieldToDrain(ctx)
			}
			p.note(ctx, "NotServing", err)
		}
		if err := p.pullNext(ctx); err != nil {
			return err
		}
	case !lacksRights(unseen):
		return unseen
	}
	if errors.Is(p.checkUp(ctx), errDown) {
		return p.endClaim(ctx, p.claimIdleTurn(ctx))
	}
	return p.takeTurn(ctx)
}

// mayLinger reports whether a pod is deleted, and still within its grace period.
func mayLinger(m kube.Meta) bool {
	deadline, err := time.Parse(time.RFC3339, m.Deleted)
	return m.Deleted != "" && (err != nil || time.Now().Before(deadline))
}

func lacksRights(err error) bool {
	return slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden}, kube.Refused(err))
}

// isUninstalled reports whether the DaemonSet or the namespace is deleted. Kubernetes deletes a namespace's pods first,
// and waits for them.
func (p *Pod) isUninstalled(ctx context.Context) (bool, error) {
	for _, path := range []string{p.Kube.Own("apps/v1", "daemonsets", daemonSet), p.Kube.Own("v1")} {
		switch owner, err := kube.Find[struct{ Metadata kube.Meta }](ctx, p.Kube, path); {
		case lacksRights(err):
			if err := p.Machine.Remove(machine.PodFile); err != nil {
				return false, err
			}
			stays, err := p.Host.OtherPodStays(ctx)
			return !stays && err == nil, err
		case err != nil:
			return false, err
		case owner == nil || owner.Metadata.Deleted != "":
			return true, nil
		}
	}
	return false, nil
}

// pullNext returns nil when the node can run the image of the next pod. Otherwise the host would be down for as long
// as that image can't be pulled.
func (p *Pod) pullNext(ctx context.Context) error {
	set, err := p.daemonSet(ctx)
	if err != nil {
		return err
	}
	image := set.Spec.Template.Image()
	if image == p.self.Image() {
		return nil
	}
	name := p.Name + "-pull-" + shortHash(image)
	path := p.Kube.Own("v1", "pods", name)
	trial, err := kube.Find[kube.Pod](ctx, p.Kube, path)
	switch {
	case err != nil:
	case trial == nil:
		var from *kube.PodTemplate
		if from, err = p.template(ctx); errors.Is(err, errNoTemplate) {
			return nil
		} else if err == nil {
			labels := map[string]string{"app": "graven-pull"}
			m := kube.Meta{Name: name, Labels: labels, Owners: p.self.Metadata.AsOwner("v1", "Pod")}
			err = p.createIdlePod(ctx, from, m, image)
		}
	case trial.IsReady():
		return nil
	case trial.HasEnded(), p.lacksSecret(ctx, trial):
		err = p.Kube.Delete(ctx, path)
	}
	waiting := fmt.Errorf("this host stays up until node %s can run the image %s", p.self.Spec.NodeName, image)
	return cmp.Or(err, fault.WithHint(waiting, "`kubectl describe pod %s` says why it can't; "+
		"correct the image, or run `helm rollback`", name))
}

// renewToken keeps the pod's rights, since kubelet renews no token of a deleted pod.
func (p *Pod) renewToken(ctx context.Context) {
	const lasts, every = 24 * time.Hour, 5 * time.Minute // Kubernetes may grant as little as an hour
	if p.self == nil || time.Since(p.renewed) < every {
		return
	}
	token, err := p.Kube.RequestToken(ctx, p.self, lasts)
	if err != nil {
		p.Logger.Debug("can't renew the token", "err", err)
		return
	}
	p.Kube.Token, p.renewed = func() (string, error) { return token, nil }, time.Now()
}

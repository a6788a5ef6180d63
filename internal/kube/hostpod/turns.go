package hostpod

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/hosts/machine"
	"github.com/gravenio/graven/internal/hosts/manager"
	"github.com/gravenio/graven/internal/kube"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

// A host begins a maintenance before it goes down. The cluster allows one at a time, so the hosts take turns.

const (
	// maintenanceMark says that a pod has begun the host's maintenance, and not an operator.
	maintenanceMark = machine.ManagerDir + "/pod-maintenance"
	// How long rebuilds wait for the next pod, and for a node that was drained.
	restartTime, drainTime = "15m", "1h"
)

// checkSafe returns why a host may not go down now. A maintenance of the daemon own is no reason.
func (p *Pod) checkSafe(ctx context.Context, own string) error {
	api, err := p.client()
	if err != nil {
		return err
	}
	s, err := apicall.Answer[openapi.Status](api.GetStatusWithResponse(ctx))
	if err != nil {
		return err
	}
	if why := apicall.ObstacleIn(&s, own); why != "" {
		return errors.New(why)
	}
	return nil
}

func (p *Pod) beginMaintenance(ctx context.Context, flags ...string) error {
	d, err := p.daemon(ctx, p.host.Daemon)
	m := p.Host.Machine
	if err != nil || d.MaintenanceUntil != nil && !m.Has(maintenanceMark) { // an operator's maintenance stays as it is
		return err
	}
	if err := m.Write(maintenanceMark, machine.OnlyRoot, nil); err != nil {
		return err
	}
	return p.Cluster(ctx, "", append([]string{"maintenance", p.host.Name}, flags...)...)
}

func (p *Pod) endMaintenance(ctx context.Context) error {
	if !p.Host.Machine.Has(maintenanceMark) {
		return nil
	}
	if err := p.Cluster(ctx, "", "maintenance", p.host.Name, "--end"); err != nil {
		return err
	}
	return p.Host.Machine.Remove(maintenanceMark)
}

// takeTurn returns nil if this host may go down, and no other may.
func (p *Pod) takeTurn(ctx context.Context) error {
	err := p.checkSafe(ctx, p.host.Daemon)
	if err == nil {
		err = p.beginMaintenance(ctx, "--for", restartTime)
	}
	if err != nil { // two hosts may have begun at once
		return errors.Join(fmt.Errorf("this host may not go down now: %w", err), p.endMaintenance(ctx))
	}
	return nil
}

// yieldToDrain begins the maintenance of a host whose guard was evicted. The disruption budget has decided already.
func (p *Pod) yieldToDrain(ctx context.Context) error {
	if p.Host.Machine.Has(maintenanceMark) {
		return nil
	}
	return p.beginMaintenance(ctx, "--for", drainTime, "--force")
}

// awaitTurn returns when a pod that has got its signal may stop.
func (p *Pod) awaitTurn(ctx context.Context) {
	if p.look(ctx) != nil || p.self.Metadata.Deleted == "" { // the node shuts down, and does not wait
		return
	}
	if p.host.Stage != manager.Inside || p.checkOwnCluster(ctx) != nil {
		return
	}
	for !p.isUninstalled(ctx) && !errors.Is(p.checkUp(ctx), errDown) {
		err := p.takeTurn(ctx)
		const hint = "the pod waits; `kubectl delete pod --now` stops it anyway, but volumes may then wait for it"
		if p.note(ctx, "WaitingToStop", fault.WithHint(err, hint)); err == nil {
			return
		}
		random := rand.New(rand.NewPCG(uint64(time.Now().UnixNano()), 0))
		_ = wait.Sleep(ctx, pause/2+time.Duration(random.Int64N(int64(pause)))) // ctx does not end
	}
}

// isUninstalled reports whether the DaemonSet or the namespace is deleted, or the pod has lost its rights. Kubernetes
// deletes a namespace's pods first, and waits for them.
func (p *Pod) isUninstalled(ctx context.Context) bool {
	gone := []int{http.StatusNotFound, http.StatusUnauthorized, http.StatusForbidden}
	owners := []string{p.Kube.Own("apps/v1", "daemonsets", daemonSet), p.Kube.Own("v1")}
	return slices.ContainsFunc(owners, func(path string) bool {
		owner, err := kube.Get[struct{ Metadata kube.Meta }](ctx, p.Kube, path)
		return err == nil && owner.Metadata.Deleted != "" || slices.Contains(gone, kube.Refused(err))
	})
}

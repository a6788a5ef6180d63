package hostpod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

// # Turns
//
// Only one host may go down at a time. A pod gets the *turn* from the cluster, by a maintenance. A drain gets it from
// Kubernetes, by an eviction, and the cluster hears of that only a round later. So a pod claims the turn on both sides
// before it looks at either:
//
//  1. It begins its maintenance, after which the steward does not open the budget.
//  2. It closes the budget, after which no further guard is evicted.
//  3. It checks that all other hosts have their guards, and that none is down or in maintenance.
//
// A pod that finds a rival ends its maintenance. A drain never steps back.
//
// A host whose agent is down is *idle*, and would wait for ever for a safe status. Only etcd may still need it, so its
// rivals are the other members that are in maintenance or drained. A drained host that is idle, too, begins no
// maintenance, so only its guard tells of the drain.

const (
	// maintenanceMark says that a pod has begun the host's maintenance, and not an operator.
	maintenanceMark = machine.ManagerDir + "/pod-maintenance"
	// How long rebuilds wait for the next pod, and for a node that was drained.
	restartTime, drainTime = 15 * time.Minute, time.Hour
	// noticeTime is enough for the members to close the budget, and for a drained node to begin its maintenance.
	noticeTime = time.Minute
)

func (p *Pod) status(ctx context.Context) (*openapi.Status, error) {
	api, err := p.client()
	if err != nil {
		return nil, err
	}
	s, err := apicall.Answer[openapi.Status](api.GetStatusWithResponse(ctx))
	return &s, err
}

// checkSafe returns why a host may not go down now. A maintenance of the daemon own is no reason.
func (p *Pod) checkSafe(ctx context.Context, own string) error {
	s, err := p.status(ctx)
	if err != nil {
		return err
	}
	if why := apicall.ObstacleIn(s, own); why != "" {
		return errors.New(why)
	}
	return nil
}

// holdMaintenance keeps the host in maintenance for at least half of a time. An operator's maintenance stays as it is.
func (p *Pod) holdMaintenance(ctx context.Context, lasts time.Duration, flags ...string) error {
	d, err := p.daemon(ctx, p.host.Daemon)
	if err != nil {
		return err
	}
	if until := d.MaintenanceUntil; until != nil && (!p.Machine.Has(maintenanceMark) || time.Until(*until) > lasts/2) {
		return nil
	}
	if lasts == drainTime {
		if err := p.noteInMap(ctx, drainedKey+p.host.Name, p.host.Daemon); err != nil {
			p.Logger.Debug("the drain was not noted", "err", err) // the host is then given up later
		}
	}
	if err := p.Machine.Write(maintenanceMark, machine.OnlyRoot, nil); err != nil {
		return err
	}
	return p.Cluster(ctx, "", append([]string{"maintenance", p.host.Name, "--for", lasts.String()}, flags...)...)
}

// endMaintenance ends the pod's maintenance, unless a drain needs it.
func (p *Pod) endMaintenance(ctx context.Context) error {
	if p.isDrained || !p.Machine.Has(maintenanceMark) {
		return nil
	}
	if err := p.Cluster(ctx, "", "maintenance", p.host.Name, "--end"); err != nil {
		return err
	}
	return p.Machine.Remove(maintenanceMark)
}

// yieldToDrain holds the maintenance of a host whose guard was evicted. The disruption budget has decided already.
func (p *Pod) yieldToDrain(ctx context.Context) error {
	return p.holdMaintenance(ctx, drainTime, "--force")
}

// takeTurn returns nil if this host may go down, and no other may.
func (p *Pod) takeTurn(ctx context.Context) error {
	return p.endClaim(ctx, p.claimTurn(ctx))
}

// endClaim takes the outcome of a claim, and ends the maintenance of a claim that has failed.
func (p *Pod) endClaim(ctx context.Context, err error) error {
	if err != nil {
		return errors.Join(fmt.Errorf("this host may not go down now: %w", err), p.endMaintenance(ctx))
	}
	return nil
}

func (p *Pod) claimTurn(ctx context.Context) error {
	if err := p.checkSafe(ctx, p.host.Daemon); err != nil {
		return err
	}
	hasGuards, err := p.hasGuards(ctx)
	if err == nil && hasGuards {
		err = p.checkNoDrain(ctx) // a maintenance moves gateways, so none begins in vain
	}
	if err != nil {
		return err
	}

	if err := p.holdMaintenance(ctx, restartTime); err != nil {
		return err
	}
	if hasGuards {
		if err = p.closeBudget(ctx); err == nil {
			err = p.checkNoDrain(ctx)
		}
	} else {
		err = wait.Sleep(ctx, noticeTime)
	}
	if err != nil {
		return err
	}
	return p.checkSafe(ctx, p.host.Daemon)
}

// claimIdleTurn begins only a short maintenance, since that also delays the rebuild of the agent's data.
func (p *Pod) claimIdleTurn(ctx context.Context) error {
	if votes, err := p.checkIdle(ctx); err != nil || !votes {
		return err
	}
	err := p.holdMaintenance(ctx, noticeTime, "--force")
	if err != nil && !openapi.IsProblem(err, openapi.ProblemNotFound) { // a maintenance needs a daemon
		return err
	}
	hasGuards, err := p.hasGuards(ctx)
	if err == nil && hasGuards {
		err = p.closeBudget(ctx)
	}
	if err == nil {
		_, err = p.checkIdle(ctx)
	}
	return err
}

// checkIdle returns nil if the host's agent is down, and etcd does not need the host's member. It also reports whether
// that member votes. A host that is in maintenance or drained may go down at any time, so etcd must do without that
// host, too.
func (p *Pod) checkIdle(ctx context.Context) (votes bool, _ error) {
	if err := p.checkUp(ctx); !errors.Is(err, errDown) {
		return false, cmp.Or(err, errors.New("its agent is up again"))
	}
	listed, err := p.Host.List(ctx)
	if err != nil {
		return false, err
	}
	s, err := p.status(ctx)
	if err != nil || s.Etcd == nil {
		return false, cmp.Or(err, errors.New("the API server does not know etcd's members"))
	}
	if votesOf(s.Etcd, p.host.Name) == 0 {
		return false, nil
	}

	leaving, err := p.drainedHosts(ctx)
	if err != nil {
		return true, err
	}
	leaving = append(leaving, p.host.Name)
	for _, h := range listed.Hosts {
		if isInMaintenance(s, h.Daemon) {
			leaving = append(leaving, h.Name)
		}
	}
	if votesOf(s.Etcd, leaving...) > s.Etcd.Tolerates {
		return true, errors.New("etcd needs this host while another member is down, drained or in maintenance")
	}
	return true, nil
}

func isInMaintenance(s *openapi.Status, daemon string) bool {
	return slices.ContainsFunc(s.InMaintenance, func(d openapi.MaintainedDaemon) bool { return d.DaemonID == daemon })
}

// drainedHosts returns the other hosts that are up, and whose drain no budget can hold. A released guard is no drain:
// its host's agent may stay down for ever, and a budget that a pod has closed holds that guard, too.
func (p *Pod) drainedHosts(ctx context.Context) (names []string, _ error) {
	if hasGuards, err := p.hasGuards(ctx); !hasGuards {
		return nil, err
	}
	v, err := p.readView(ctx)
	if err != nil {
		return nil, err
	}
	for _, g := range v.guards {
		delete(g.Metadata.Labels, releasedLabel)
	}
	for _, h := range v.unguarded(p.host.Name) {
		names = append(names, h.Name)
	}
	return names, nil
}

// hasGuards reports whether this pod can tell from the guards that no drain has the turn.
func (p *Pod) hasGuards(ctx context.Context) (bool, error) {
	_, err := p.template(ctx)
	if errors.Is(err, errNoTemplate) {
		return false, nil
	}
	return err == nil, err
}

func (p *Pod) checkNoDrain(ctx context.Context) error {
	v, err := p.readView(ctx)
	if err != nil {
		return err
	}
	return v.checkGuarded(p.host.Name)
}

package manager

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
)

// dismissPatience is how long Dismiss retries while no member answers. It outlasts an election of etcd's leader.
const dismissPatience = 30 * time.Second

// Dismiss removes a host's record or token. A host that is not lost first hands its seat over; waiting
// is called meanwhile. The host's manager then stops its services. Dismiss may be repeated.
func (h *Host) Dismiss(ctx context.Context, name string, lost bool, waiting func()) error {
	for answered := h.now(); ; {
		switch done, err := ask[bool](ctx, h, pathDismiss, nameRequest{Name: name, Lost: lost}); {
		case done || isRefusal(err):
			return err
		case err == nil:
			answered = h.now()
			waiting()
		case h.now().Sub(answered) > dismissPatience:
			return fault.AddHint(fmt.Errorf("can't finish the removal of %s: %w", name, err), "then repeat the command")
		}
		if stopped := wait.Sleep(ctx, h.paced(busyPause)); stopped != nil {
			return stopped
		}
	}
}

// dismiss reports whether the host is removed.
func (s *service) dismiss(ctx context.Context, etcd *registry, r nameRequest) (bool, error) {
	v, err := etcd.view(ctx)
	if err != nil {
		return false, err
	}
	one, known := v.byName[r.Name]
	if !known {
		return false, refuse("`graven cluster ls` lists the hosts", "the cluster has no host %s", r.Name)
	}
	next := removed
	if _, seated := memberAt(v.members, one.Self.Address); seated && !r.Lost && one.isHost() {
		if next = departing; one.Status == departing {
			return false, nil
		}
	}
	_, err = etcd.update(ctx, func(all *records) (change, error) { return all.dismiss(r.Name, next) })
	if err == nil {
		s.Logger.Info("a host leaves the cluster", "host", r.Name, "status", next)
	}
	return err == nil && next == removed, err
}

func (r *records) dismiss(name string, next status) (change, error) {
	one := r.byName[name]
	if one.Status == "" {
		return change{deleted: []string{name}}, nil
	}
	if one.isHost() && !slices.ContainsFunc(r.hosts(), func(other record) bool { return other.Self.Name != name && other.Status == present }) {
		return change{}, ErrLastHost(name)
	}
	if one.isHost() {
		one.Status = next
	}
	if !one.Token.Used {
		one.Token = token{}
	}
	return change{put: []record{one}}, nil
}

// ErrLastHost returns the error for the removal of a cluster's last host.
func ErrLastHost(name string) error {
	return refuse("to give up the whole cluster, run `graven cluster leave --force`", "%s is the cluster's last host", name)
}

// Keep cancels the removal of a host that is handing its seat over. It leaves other hosts as they are.
func (h *Host) Keep(ctx context.Context, name string) error {
	_, err := ask[struct{}](ctx, h, pathKeep, nameRequest{Name: name})
	return err
}

func (s *service) keep(ctx context.Context, etcd *registry, r nameRequest) (struct{}, error) {
	_, err := etcd.update(ctx, func(all *records) (change, error) { return all.keep(r.Name) })
	if err == nil {
		s.Logger.Info("a host stays in the cluster", "host", r.Name)
	}
	return struct{}{}, err
}

func (r *records) keep(name string) (change, error) {
	one := r.byName[name]
	if one.Status == removed {
		return change{}, refuse("finish the removal by repeating it, and add the host anew: see docs/operate/hosts.md",
			"%s is already removed", name)
	}
	if !one.isHost() {
		return change{}, refuse("`graven cluster ls` lists the hosts", "the cluster has no host %s", name)
	}
	one.Status = present
	return change{put: []record{one}}, nil
}

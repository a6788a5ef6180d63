package hostpod

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/hosts/manager"
	"github.com/gravenio/graven/internal/kube"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/openapi"
)

// tendPodless tells of the hosts that are down and have no pod, and gives up those whose nodes were deleted.
func (s steward) tendPodless(ctx context.Context) (err error) {
	for _, h := range s.hosts.Hosts {
		if h.State == manager.StateDown && !s.all.has(s.report.Authority, h.Name) {
			err = errors.Join(err, s.tend(ctx, h))
		}
	}
	return err
}

func (s steward) tend(ctx context.Context, h manager.Listed) error {
	d, err := s.daemon(ctx, h.Daemon)
	isGone := openapi.IsProblem(err, openapi.ProblemNotFound)
	if err != nil && !isGone {
		return fmt.Errorf("read the daemon of host %s, which is down: %w", h.Name, err)
	}
	name := cmp.Or(d.Labels[labels.Node], s.removing[h.Name])
	if name == "" {
		return nil // the host is outside Kubernetes
	}
	switch node, err := kube.Find[kube.Node](ctx, s.Kube, kube.Path("v1", "nodes", name)); {
	case err != nil:
		return err
	case node == nil && (isGone || d.DownSince != nil && time.Since(*d.DownSince) >= s.ForgetAfter):
		return s.giveUp(ctx, h.Name, name)
	case node == nil, slices.ContainsFunc(s.all, func(p peer) bool { return p.node == name }):
		return nil // the node may return, or its pod has events of its own
	}
	return fmt.Errorf("node %s has no pod for host %s, which is down: give the node the label of "+
		"cluster.nodeSelector again, or run `graven cluster remove %[2]s --lost`", name, h.Name)
}

// giveUp removes the host of a deleted node, once others can take its place. The command refuses that if it could lose
// data.
func (s steward) giveUp(ctx context.Context, host, node string) error {
	isNotUp := func(h manager.Listed) bool { return h.State != manager.StateUp }
	switch up := len(slices.DeleteFunc(slices.Clone(s.hosts.Hosts), isNotUp)); {
	case s.ForgetAfter == 0:
		return nil
	case up < leastHosts:
		return fmt.Errorf("node %s was deleted, and only %d hosts are up: label another node", node, up)
	}
	s.Logger.Warn("giving up a host whose node was deleted", "host", host, "node", node)
	s.removing[host] = node
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := s.Cluster(ctx, "", "remove", host, "--lost"); err != nil {
		return fmt.Errorf("node %s was deleted, but its host can't be given up: %w", node, err)
	}
	delete(s.removing, host)
	return nil
}

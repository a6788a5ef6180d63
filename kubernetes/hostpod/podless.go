package hostpod

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/kubernetes/kube"
	"github.com/gravenio/graven/openapi"
)

// # Hosts that will not return
//
// While a host is down, no other may go down, so upgrades and drains wait. The steward gives up such a host in these
// cases, by a command that refuses if it could lose data:
//
//	its node is deleted, and                  it is given up after
//	  three other hosts are up                  ForgetAfter
//	  the node was drained, and three are up    a minute: a pool's upgrade waits for the rebuild
//	  another node waits for its address        a minute: that node may be the third host
//	its node waits for the address of a host
//	that in turn waits for an address         ForgetAfter
//
// A host without a daemon and a pod counts as one whose node is deleted: its join or its removal was cut off. So does
// a host whose node has lost its folder and has another host name, since nothing can take that host's place.

const (
	// soon is the time for which a host must be down that is not expected back.
	soon = time.Minute
	// joinTime is longer than a new host needs to register its daemon.
	joinTime = 5 * time.Minute
)

// tendDown tells of the hosts that are down and have no pod, and gives up one that will not return.
func (s steward) tendDown(ctx context.Context) (problems error) {
	seen := s.daemonless
	s.daemonless = map[string]time.Time{}
	for _, h := range s.hosts {
		if !h.isDown() {
			continue
		}
		since := time.Now()
		if h.daemon == nil {
			if first, ok := seen[h.Daemon]; ok {
				since = first
			}
			s.daemonless[h.Daemon] = since
		} else if h.daemon.DownSince != nil {
			since = *h.daemon.DownSince
		}
		why, err := s.whyLost(ctx, &h, time.Since(since))
		if why != "" {
			if err = s.giveUp(ctx, &h, why); err == nil {
				break // the view is outdated
			}
		}
		problems = errors.Join(problems, err)
	}
	return problems
}

// whyLost returns the reason to give up a host now, or "". The error is for an operator.
func (s steward) whyLost(ctx context.Context, h *placed, down time.Duration) (string, error) {
	successor := s.all.wanting(h.Address, h.Name)
	if successor != "" && s.waitsForAddress(h) {
		return s.after(s.ForgetAfter, down, "node "+successor+" has its address"), nil
	}
	if len(s.all.of(s.report.Authority, h.Name)) > 0 {
		return "", nil // its pod has events of its own
	}

	delay, why := max(s.ForgetAfter, joinTime), "it has no daemon"
	if h.daemon != nil {
		if len(h.nodes) == 0 {
			return "", nil // the host is outside Kubernetes
		}
		node := h.nodes[0]
		delay, why = s.ForgetAfter, "node "+node+" was deleted"
		switch found, err := kube.Find[kube.Node](ctx, s.Kube, kube.Path("v1", "nodes", node)); {
		case err != nil:
			return "", err
		case found != nil && !s.all.hasOn(node):
			return "", fmt.Errorf("node %s has no pod for host %s, which is down: give the node the label of "+
				"cluster.nodeSelector again, or run `graven cluster remove %[2]s --lost`", node, h.Name)
		case found != nil && s.hasOtherHost(node, h):
			why = "node " + node + " was reinstalled under another host name"
		case found != nil:
			return "", nil
		}
		if until := h.daemon.MaintenanceUntil; until != nil {
			if isOfDrain, err := s.isOfDrain(ctx, h, *until); !isOfDrain {
				return "", err // an operator expects the host back
			}
			delay = min(delay, soon)
		}
	}

	if successor != "" {
		return s.after(min(delay, soon), down, why+", and node "+successor+" has its address"), nil
	}
	up := slices.DeleteFunc(slices.Clone(s.hosts), func(h placed) bool { return h.State != manager.StateUp })
	if s.ForgetAfter > 0 && down >= delay && len(up) < leastHosts {
		return "", fmt.Errorf("host %s is down, as %s, and only %d hosts are up: label another node",
			h.Name, why, len(up))
	}
	return s.after(delay, down, why), nil
}

// hasOtherHost reports whether a node is empty and would join under another name than a host's, or has done so.
func (s steward) hasOtherHost(node string, h *placed) bool {
	return slices.ContainsFunc(s.all, func(p peer) bool {
		isOurs := p.Holds == nothing || (p.Holds == cluster && p.Authority == s.report.Authority)
		return p.node == node && isOurs && !strings.EqualFold(p.Name, h.Name)
	})
}

// after returns the reason if the host has been down for long enough.
func (s steward) after(delay, down time.Duration, why string) string {
	if s.ForgetAfter == 0 || down < delay {
		return ""
	}
	return why
}

// waitsForAddress reports whether a host's node now has the address of another host.
func (s steward) waitsForAddress(h *placed) bool {
	return slices.ContainsFunc(s.all, func(p peer) bool {
		isTaken := func(other placed) bool { return other.Name != h.Name && other.Address == p.Address }
		return p.Ask != "" && strings.EqualFold(p.Name, h.Name) && slices.ContainsFunc(s.hosts, isTaken)
	})
}

// wanting returns a node that waits to join at an address under another name, or "".
func (all peers) wanting(address netip.Addr, name string) string {
	for _, p := range all {
		if p.Ask != "" && p.Address == address && !strings.EqualFold(p.Name, name) {
			return p.node
		}
	}
	return ""
}

func (s steward) giveUp(ctx context.Context, h *placed, why string) error {
	s.Logger.Warn("giving up a host", "host", h.Name, "reason", why)
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	err := s.noteInMap(ctx, h.Name, h.Daemon)
	if err == nil {
		err = s.Cluster(ctx, "", "remove", h.Name, "--lost")
	}
	if err != nil {
		return fmt.Errorf("host %s can't be given up, although %s: %w", h.Name, why, err)
	}
	return nil
}

// generation matches the number in the ID of a host's later daemon; read-only.
var generation = regexp.MustCompile(`-\d+$`)

// endSuccessions gives up the former daemons of reinstalled nodes. The join does that, but only once, and it may have
// been cut off or refused.
func (s steward) endSuccessions(ctx context.Context) (problems error) {
	api, err := s.client()
	if err != nil {
		return err
	}
	down, err := s.downDaemons(ctx)
	if err != nil {
		return err
	}
	for _, d := range down {
		id := d.DaemonID
		isUsed := slices.ContainsFunc(s.hosts, func(h placed) bool { return h.Daemon == id })
		isFormer := slices.Contains(s.names, id) || slices.Contains(s.names, generation.ReplaceAllString(id, ""))
		if isUsed || !isFormer || d.Labels[labels.Node] == "" || d.DownSince == nil || time.Since(*d.DownSince) < soon {
			continue
		}
		s.Logger.Warn("giving up the former daemon of a host", "daemon", id)
		_, err := apicall.Checked(api.DeleteDaemonWithResponse(ctx, id, &openapi.DeleteDaemonParams{Lost: new(true)}))
		if err != nil {
			problems = errors.Join(problems, fmt.Errorf("the former daemon %s can't be given up: %w", id, err))
		}
	}
	return problems
}

func (p *Pod) downDaemons(ctx context.Context) ([]openapi.Daemon, error) {
	api, err := p.client()
	if err != nil {
		return nil, err
	}
	params := &openapi.ListDaemonsParams{State: new(openapi.DaemonDown)}
	down, err := apicall.Answer[openapi.DaemonList](api.ListDaemonsWithResponse(ctx, params))
	return down.Items, err
}

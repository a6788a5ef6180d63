package hostpod

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/kubernetes/kube"
)

// A node with the data of a removed host stays out, since an operator has removed the host in order to retire the node.
// But the steward gives up a host only on a guess, and its node may return, such as a stopped virtual machine. So the
// steward notes such a host in a ConfigMap before it removes the host, and the node may then join with its data.
//
// The ConfigMap also says when a drained node has last begun its maintenance. The cluster does not know who has begun
// one, and the steward gives up a drained host early, but no host whose maintenance is an operator's.

const (
	givenUpMap = "graven-given-up"
	// drainedKey begins the key of a drained host. No host's name begins with an underscore.
	drainedKey = "_drained."
	// givenUpTime is how long such a node may take.
	givenUpTime = 90 * 24 * time.Hour
)

// givenUp is an entry of the ConfigMap, under the name of its host.
type givenUp struct {
	Daemon string    `json:"daemon_id"`
	At     time.Time `json:"at"`
}

func (p *Pod) givenUpPath() string { return p.Kube.Own("v1", "configmaps", givenUpMap) }

func (p *Pod) readGivenUp(ctx context.Context) (map[string]givenUp, error) {
	found, err := kube.Find[struct{ Data map[string]string }](ctx, p.Kube, p.givenUpPath())
	if found == nil {
		return nil, err
	}
	all := map[string]givenUp{}
	for host, text := range found.Data {
		var one givenUp
		_ = json.Unmarshal([]byte(text), &one) // a damaged entry counts as too old
		all[host] = one
	}
	return all, nil
}

// noteInMap changes only its own entry, since other pods write at the same time.
func (p *Pod) noteInMap(ctx context.Context, key, daemon string) error {
	empty := kube.New("v1", "ConfigMap", kube.Meta{Name: givenUpMap}, kube.Fields{})
	if err := p.Kube.Apply(ctx, p.givenUpPath(), empty); err != nil {
		return err
	}
	text, _ := json.Marshal(givenUp{daemon, time.Now().UTC()}) // plain types
	return p.Kube.Merge(ctx, p.givenUpPath(), kube.Fields{"data": kube.Fields{key: string(text)}})
}

// isOfDrain reports whether a drain has begun the maintenance of a host that ends at a time.
func (s steward) isOfDrain(ctx context.Context, h *placed, until time.Time) (bool, error) {
	all, err := s.readGivenUp(ctx)
	noted := all[drainedKey+h.Name]
	return noted.Daemon == h.Daemon && until.Sub(noted.At.Add(drainTime)).Abs() < soon, err
}

// forgetGivenUp drops the entries that are too old, and those of hosts that serve again.
func (s steward) forgetGivenUp(ctx context.Context) error {
	all, err := s.readGivenUp(ctx)
	dropped := kube.Fields{}
	for host, one := range all {
		if age := time.Since(one.At); age > givenUpTime || (age > 2*drainTime && strings.HasPrefix(host, drainedKey)) {
			dropped[host] = nil
		}
	}
	for _, h := range s.hosts {
		// A removal that is under way has a minute.
		if one, ok := all[h.Name]; ok && h.State == manager.StateUp && time.Since(one.At) > joinTime {
			if _, err := s.daemon(ctx, h.Daemon); err == nil {
				dropped[h.Name] = nil
			}
		}
	}
	if len(dropped) == 0 {
		return err
	}
	return s.Kube.Merge(ctx, s.givenUpPath(), kube.Fields{"data": dropped})
}

// leaveIfGivenUp lets a host join anew that has returned in the middle of its removal: it is still a host, but the
// cluster refuses its daemon.
func (p *Pod) leaveIfGivenUp(ctx context.Context) error {
	all, err := p.readGivenUp(ctx)
	if err != nil || all[p.host.Name].Daemon != p.host.Daemon {
		return err
	}
	if _, err := p.checkIdle(ctx); err != nil {
		return fmt.Errorf("the cluster has given up this host's daemon, but the host can't leave yet: %w", err)
	}
	p.Logger.Warn("the cluster has given up this host's daemon; joining anew")
	return p.Host.Leave(ctx, true)
}

package hostpod

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/kubernetes/kube"
)

// invite answers each pod that asks for a token.
func (s steward) invite(ctx context.Context) error {
	was, err := s.secret(ctx, invitations)
	if err != nil {
		return err
	}
	answers := map[string][]byte{}
	for _, asking := range s.all {
		var i invitation
		if asking.Ask == "" || asking.Holds == claim || asking.pod == s.Name {
			continue
		}
		if json.Unmarshal(was[asking.pod], &i) != nil || i.Ask != asking.Ask {
			i = s.answer(ctx, asking)
		}
		if answers[asking.pod], err = json.Marshal(i); err != nil {
			return err
		}
	}
	return s.store(ctx, invitations, was, answers)
}

func (s steward) answer(ctx context.Context, asking peer) invitation {
	i := invitation{Ask: asking.Ask}
	former := slices.IndexFunc(s.hosts, func(h placed) bool { return strings.EqualFold(h.Name, asking.Name) })
	if former >= 0 {
		i.Returns = true
		if err := s.checkPlaceIsFree(ctx, &s.hosts[former], asking.node); err != nil {
			i.Refusal = err.Error()
			return i
		}
	} else {
		all, err := s.readGivenUp(ctx)
		if err != nil {
			i.Refusal = err.Error()
			return i
		}
		_, i.Returns = all[asking.Name]
	}
	issued, err := s.Host.InviteAgain(ctx, asking.Name) // it refuses the name of a host that is up
	if i.Token = issued.Token; err != nil {
		i.Refusal = err.Error()
	}
	return i
}

// checkPlaceIsFree refuses a node the place of a host whose own node exists. That node may only be restarting, and a
// namesake or a copy of its folder lacks the newer data.
func (s steward) checkPlaceIsFree(ctx context.Context, h *placed, asking string) error {
	own := h.Node
	if h.daemon != nil {
		own = h.daemon.Labels[labels.Node]
	}
	if own == "" || own == asking {
		return nil
	}
	if node, err := kube.Find[kube.Node](ctx, s.Kube, kube.Path("v1", "nodes", own)); node == nil {
		return err
	}
	return fmt.Errorf("node %s has the host name %s, or a copy of that host's folder, but the host is on node %s: "+
		"rename the host, or empty the folder and the disks; if it is the same machine, delete the node %[3]s",
		asking, h.Name, own)
}

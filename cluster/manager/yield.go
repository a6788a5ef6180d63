package manager

import (
	"context"
	"errors"
	"fmt"
)

// pathYield is for hosts.
const pathYield = "/v1/yield"

// YieldLead makes another member etcd's leader if the named host leads, so that the host can go
// down without an election. It returns the host that leads afterwards.
func (h *Host) YieldLead(ctx context.Context, name string) (leader string, _ error) {
	return ask[string](ctx, h, pathYield, nameRequest{Name: name})
}

func (s *service) yield(ctx context.Context, etcd *registry, r nameRequest) (string, error) {
	v, err := etcd.view(ctx)
	if err != nil {
		return "", err
	}
	status, err := etcd.Status(ctx, etcd.endpoint)
	if err != nil {
		return "", fmt.Errorf("ask etcd for its leader: %w", err)
	}
	for _, m := range v.members {
		switch {
		case m.ID != status.Leader:
		case m.Address == v.byName[r.Name].Self.Address:
			return s.moveLead(ctx, m, v.members)
		default:
			return m.Name, nil
		}
	}
	return "", errors.New("etcd has no leader")
}

// moveLead returns the new leader's name, or the former leader's if no other voter is up.
func (s *service) moveLead(ctx context.Context, from member, members []member) (string, error) {
	leader, err := s.dialEtcd(from.Address) // only the leader takes the request
	if err != nil {
		return "", err
	}
	defer leader.Close()
	for _, to := range members {
		if to.ID == from.ID || to.Learner || !s.isUp(ctx, to) {
			continue
		}
		if _, err := leader.MoveLeader(ctx, to.ID); err != nil {
			return "", fmt.Errorf("make %s etcd's leader: %w", to.Name, err)
		}
		s.Logger.Info("moved etcd's leadership for a maintenance", "from", from.Name, "to", to.Name)
		return to.Name, nil
	}
	return from.Name, ctx.Err()
}

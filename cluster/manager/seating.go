package manager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/cluster/seats"
	"github.com/gravenio/graven/internal/wait"
)

// handover is how long a working member stays after the last change of the voters, so that running
// clients and servers hear of the new members first.
const handover = 15 * time.Second

// seating changes etcd's members. It acts only on the host of etcd's leader.
type seating struct {
	*service
	voters []netip.Addr
	since  time.Time // the voters are the same, and this host leads
	isBusy bool      // the last step found that seats have to change

	unready map[uint64]time.Time // since when, by the learner's ID
}

func (s *service) keepSeats(ctx context.Context) {
	seating := &seating{service: s}
	for pause := busyPause; wait.Sleep(ctx, s.paced(pause)) == nil; {
		s.note(ctx, "change etcd's members", seating.step(ctx))
		if pause = restingPause; seating.isBusy {
			pause = busyPause
		}
	}
}

// leading returns the connection to the host's member if that leads etcd, and else nil.
func (s *service) leading(ctx context.Context) (*registry, *state) {
	etcd, st, err := s.registry()
	if err != nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	if status, err := etcd.Status(ctx, etcd.endpoint); err != nil || status.Leader != st.Seat.ID {
		return nil, nil
	}
	return etcd, st
}

func (s *seating) step(ctx context.Context) error {
	s.isBusy = false
	etcd, st := s.leading(ctx)
	if etcd == nil {
		s.voters, s.unready = nil, nil
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*etcdTimeout)
	defer cancel()
	v, err := etcd.view(ctx)
	if err != nil {
		return err
	}
	if voters := votersOf(v.members); !slices.Equal(voters, s.voters) {
		s.voters, s.since = voters, time.Now()
	}
	if v.settled() {
		return s.markStuck(ctx, etcd, v, v.seating(v.members))
	}
	s.isBusy = true
	hosts := s.probe(ctx, st, v)
	step := seats.Next(hosts, v.policy.Members)
	err = s.carryOut(ctx, etcd, st, v, step)
	if errors.Is(err, rpctypes.ErrMemberLearnerNotReady) || errors.Is(err, rpctypes.ErrUnhealthy) && time.Since(s.since) < handover {
		err = nil // etcd needs a few seconds after each change
	}
	return cmp.Or(s.markStuck(ctx, etcd, v, hosts), err)
}

// probe returns the hosts with what their managers say.
func (s *seating) probe(ctx context.Context, st *state, v view) []seats.Host {
	hosts := v.seating(v.members)
	var addresses []netip.Addr
	for _, h := range hosts {
		addresses = append(addresses, v.byName[h.Name].Self.Address)
	}
	found := s.client.survey(ctx, addresses)
	for i, address := range addresses {
		answer, h := found[address], &hosts[i]
		m, _ := memberAt(v.members, address)
		h.Up = answer.Name == h.Name && answer.Generation == st.Generation
		h.Ready = h.Up && m.Started && answer.HasAuthority && (m.Learner || answer.Serving) && s.isUp(ctx, m)
	}
	return hosts
}

// isUp reports whether a member of etcd answers and has a leader.
func (h *Host) isUp(ctx context.Context, m member) bool {
	status, err := h.statusOf(ctx, m)
	return err == nil && status.Leader != 0
}

func (h *Host) statusOf(ctx context.Context, m member) (*clientv3.StatusResponse, error) {
	etcd, err := h.dialEtcd(m.Address)
	if err != nil {
		return nil, err
	}
	defer etcd.Close()
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	return etcd.Status(ctx, etcd.endpoint)
}

func (s *seating) carryOut(ctx context.Context, etcd *registry, st *state, v view, step seats.Step) error {
	memberOf := func(name string) member {
		m, _ := memberAt(v.members, v.byName[name].Self.Address)
		return m
	}
	for _, name := range step.Add {
		if _, err := etcd.MemberAddAsLearner(ctx, []string{s.Machine.PeerURL(v.byName[name].Self.Address)}); err != nil {
			return fmt.Errorf("add %s: %w", name, err)
		}
		s.Logger.Info("added a learner to etcd", "host", name)
	}
	var refused error
	for _, name := range step.Promote {
		if _, err := etcd.MemberPromote(ctx, memberOf(name).ID); err != nil {
			refused = fmt.Errorf("promote %s: %w", name, err)
			continue // a learner that is behind does not hold back the others
		}
		s.Logger.Info("gave a member of etcd its vote", "host", name)
	}
	if step.Remove == "" {
		return refused
	}
	m := memberOf(step.Remove)
	if !m.Learner && v.byName[step.Remove].isHost() && time.Since(s.since) < s.paced(handover) {
		return nil
	}
	if m.ID == st.Seat.ID {
		return handLeadOver(ctx, etcd, st, v.members) // the next leader removes this member
	}
	if _, err := etcd.MemberRemove(ctx, m.ID); err != nil {
		return fmt.Errorf("remove %s: %w", step.Remove, err)
	}
	s.Logger.Info("removed a member of etcd", "host", step.Remove)
	return nil
}

// handLeadOver makes another voter etcd's leader.
func handLeadOver(ctx context.Context, etcd *registry, st *state, members []member) error {
	err := errors.New("etcd has no other voter")
	for _, m := range members {
		if m.ID != st.Seat.ID && !m.Learner && err != nil {
			one, cancel := context.WithTimeout(ctx, helloTimeout)
			_, err = etcd.MoveLeader(one, m.ID)
			cancel()
		}
	}
	return err
}

package manager

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/wait"
)

// The pauses between two rounds: while nothing is about to change, and otherwise.
const (
	restingPause = 2 * time.Second
	busyPause    = 500 * time.Millisecond
)

// followPlans runs rounds until ctx ends or the host has left, even if it has since joined at another address.
func (s *service) followPlans(ctx context.Context, address netip.Addr, mayStart func()) {
	for {
		if st, err := s.load(); err == nil && st.Self.Address != address {
			return
		}
		p, err := s.round(ctx, s.client, mayStart)
		if mayStart(); errors.Is(err, ErrNoCluster) {
			return
		}
		s.note(ctx, "follow the cluster", err)
		pause := restingPause
		if err == nil && !p.Settled {
			pause = busyPause
		}
		if wait.Sleep(ctx, s.paced(pause)) != nil {
			return
		}
	}
}

// round makes the host match the cluster's plan. It calls mayStart as soon as the host's etcd has
// certificates, and no peer has told of a later generation.
func (h *Host) round(ctx context.Context, c *client, mayStart func()) (plan, error) {
	st, err := h.loadJoined()
	if err != nil {
		return plan{}, err
	}
	found := c.findMembers(ctx, st) // without the lock, since hosts that are down take time
	unlock, err := h.Machine.Lock(ctx)
	if err != nil {
		return plan{}, err
	}
	defer unlock()
	if st, err = h.loadJoined(); err != nil {
		return plan{}, err
	}
	if st.Phase == leaving {
		return plan{}, h.leave(ctx, st)
	}
	if err := h.renewOwn(st); err != nil {
		return plan{}, err
	}
	if found.generation() > st.Generation {
		if err := h.standDown(ctx, st, found); err != nil {
			return plan{}, err
		}
	}
	mayStart()
	p, err := h.askForPlan(ctx, c, st, found)
	if err != nil {
		return p, err
	}
	if p.Removed {
		return p, h.leave(ctx, st)
	}
	return p, cmp.Or(h.followAccess(ctx, c, found.members(st)), h.apply(ctx, st, p))
}

func (h *Host) askForPlan(ctx context.Context, c *client, st *state, found survey) (plan, error) {
	keys, err := h.dueKeys(hostCertificates, st.Policy)
	if err != nil {
		return plan{}, err
	}
	r := planRequest{Self: st.Self, Generation: st.Generation, Keys: keys, Seat: st.Seat.ID}
	// A restore with an earlier cluster's kit gives etcd another authority than a former member has.
	r.WantAuthority = !h.hasAuthority() || st.Seat.ID == 0
	members := found.members(st)
	if st.Seat.Started && !h.Machine.HasUsableEtcdData() {
		r.Seat, members = 0, slices.DeleteFunc(members, func(a netip.Addr) bool { return a == st.Self.Address })
	}
	return callAny[plan](ctx, c, members, pathPlan, r)
}

// standDown gives up the seat in an etcd that a restore has replaced.
func (h *Host) standDown(ctx context.Context, st *state, found survey) error {
	h.Logger.Warn("etcd has been restored on another host", "at", time.Unix(0, found.generation()).UTC())
	if err := h.vacate(ctx, st); err != nil {
		return err
	}
	st.Generation = found.generation()
	for _, address := range slices.SortedFunc(maps.Keys(found), netip.Addr.Compare) {
		if !slices.Contains(st.Peers, address) {
			st.Peers = append(st.Peers, address)
		}
	}
	return h.save(st)
}

func (h *Host) apply(ctx context.Context, st *state, p plan) error {
	st.Policy, st.Peers, st.KeepsBackups = p.Policy, p.Peers, p.KeepBackups
	if err := errors.Join(h.storeCertificates(hostCertificates, p.Certificates), h.Machine.WriteMembers(votersOf(p.Members)), h.save(st)); err != nil {
		return err
	}
	if err := h.takeSeat(ctx, st, p); err != nil {
		return err
	}
	if err := h.noteVoters(ctx, st, votersOf(p.Members)); err != nil {
		return err
	}
	if err := h.startAgent(ctx, st); err != nil || p.Policy.NVMe == "" {
		return err
	}
	return h.Machine.SetNVMe(st.Self.Address, p.Policy.NVMe == On)
}

// noteVoters has an agent restarted that knows none of the API servers, and so can't learn of the others.
func (h *Host) noteVoters(ctx context.Context, st *state, voters []netip.Addr) error {
	isKnown := func(a netip.Addr) bool { return slices.Contains(st.Voters, a) }
	if st.Phase == running && len(st.Voters) > 0 && !slices.ContainsFunc(voters, isKnown) {
		h.Logger.Warn("all API servers have changed; restarting the agent")
		if err := h.Machine.Services.Stop(ctx, machine.AgentUnit); err != nil {
			return err
		}
		st.Phase = installed
	}
	st.Voters = voters
	return h.save(st)
}

func (h *Host) installAgent(ctx context.Context, st *state) error {
	m := h.Machine
	a, err := m.WithKept(st.Agent)
	if err != nil {
		return err
	}
	if refused := st.Succession.Refused; refused.Daemon != "" {
		if err := m.SetPoolAside(refused); err != nil {
			return err
		}
	}
	kept, err := m.UsedPool(ctx, a)
	if err != nil {
		return err
	}
	a.PoolBytes = cmp.Or(a.PoolBytes, kept.Bytes, st.Succession.Refused.Bytes)
	return errors.Join(m.InstallAgent(st.Self.Daemon, st.Self.Address, a), m.WriteClients(), m.Remove(lastFile))
}

// startAgent starts the agent of a new host. Later rounds leave an agent alone that an operator has stopped.
func (h *Host) startAgent(ctx context.Context, st *state) error {
	if st.Phase == admitted {
		if err := h.installAgent(ctx, st); err != nil {
			return err
		}
		st.Phase = installed
		if err := h.save(st); err != nil {
			return err
		}
	}
	if st.Phase != installed {
		return nil
	}
	if err := h.Machine.Services.Start(ctx, machine.AgentUnit); err != nil {
		return err
	}
	st.Phase = running
	return h.save(st)
}

// leave stops the services of a host, and deletes its credentials. It
// keeps the pool and the store disks. It returns ErrNoCluster when it has done so.
func (h *Host) leave(ctx context.Context, st *state) error {
	st.Phase = leaving
	m := h.Machine
	if err := h.save(st); err != nil {
		return err
	}
	if err := errors.Join(m.Services.Stop(ctx, machine.AgentUnit), h.giveUpMember(ctx, st)); err != nil {
		return err
	}
	if err := errors.Join(h.giveUpSecrets(st), m.Remove(machine.TargetsDropIn)); err != nil {
		return err
	}
	secrets := []string{machine.AdminFile, machine.EtcdDir + "/ca.crt", machine.EtcdCAFile, machine.CAFile}
	for _, c := range hostCertificates {
		secrets = append(secrets, c.pair+".key", c.pair+".crt")
	}
	if err := m.Remove(append(secrets, accessFiles...)...); err != nil {
		return err
	}
	h.Logger.Warn("this host has left the cluster; its pool and store disks are unchanged")
	if err := m.Remove(machine.StateFile); err != nil {
		return err
	}
	_ = m.Services.Stop(ctx, machine.ManagerUnit) // that may end this process; without the state file, the service does not start anyway
	return ErrNoCluster
}

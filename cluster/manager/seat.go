package manager

import (
	"context"
	"errors"
	"net/netip"

	"github.com/gravenio/graven/cluster/machine"
)

// takeSeat starts or stops the host's etcd and API server. It does so only when the seat changes,
// so it leaves services alone that an operator has stopped.
func (h *Host) takeSeat(ctx context.Context, st *state, p plan) error {
	own, seated := memberAt(p.Members, st.Self.Address)
	if st.Seat.ID != 0 && st.Seat.ID != own.ID {
		if err := h.vacate(ctx, st); err != nil {
			return err
		}
	}
	if !seated {
		if p.Settled && h.Machine.Has(machine.AuthorityDir) { // until then, the keys may be the last ones
			return h.removeAuthorities()
		}
		return nil
	}
	if p.Authorities != nil {
		if err := h.installAuthorities(*p.Authorities); err != nil {
			return err
		}
	}
	if err := h.renewOwn(st); err != nil {
		return err
	}
	if !own.Started {
		return h.startLearner(ctx, st, own, p.Members)
	}
	if !st.Seat.Started {
		if err := h.requireData(st); err != nil {
			return err
		}
		st.Seat.Started = true
	}
	if !own.Learner && !st.Seat.Serving {
		if err := h.startServer(ctx, st); err != nil {
			return err
		}
	}
	return h.save(st)
}

// startLearner also updates the list of members for an etcd that is still starting, because etcd refuses an outdated list.
func (h *Host) startLearner(ctx context.Context, st *state, own member, members []member) error {
	if st.Seat.ID != own.ID {
		if err := h.vacate(ctx, st); err != nil {
			return err
		}
		st.Seat.ID = own.ID
		h.Logger.Info("this host gets a seat in etcd")
	}
	settings := machine.EtcdSettings{Name: st.Self.Name, Members: map[string]netip.Addr{}}
	for _, m := range members {
		settings.Members[m.Name] = m.Address
	}
	if err := errors.Join(h.Machine.WriteEtcd(settings), h.save(st)); err != nil || st.Seat.Enabled {
		return err
	}
	if err := h.Machine.Services.Start(ctx, machine.EtcdUnit); err != nil {
		return err
	}
	st.Seat.Enabled = true
	return h.save(st)
}

// requireData keeps the host's etcd from starting without its data: it would vote although it has
// forgotten its writes. etcd refuses to join a cluster of which it knows no other member.
func (h *Host) requireData(st *state) error {
	return h.Machine.WriteEtcd(machine.EtcdSettings{Name: st.Self.Name, Members: map[string]netip.Addr{st.Self.Name: st.Self.Address}})
}

func (h *Host) startServer(ctx context.Context, st *state) error {
	if err := h.Machine.WriteServer(st.Self.Address); err != nil {
		return err
	}
	if err := h.Machine.Services.Start(ctx, machine.ServerUnit); err != nil {
		return err
	}
	st.Seat.Serving = true
	return nil
}

// vacate stops the host's API server and etcd, and sets etcd's data aside.
func (h *Host) vacate(ctx context.Context, st *state) error {
	if st.Seat.ID == 0 && !h.Machine.Has(machine.EtcdData) {
		return nil
	}
	h.Logger.Info("this host gives up its seat in etcd")
	services := h.Machine.Services
	if err := errors.Join(services.Stop(ctx, machine.ServerUnit), services.Stop(ctx, machine.EtcdUnit)); err != nil {
		return err
	}
	if err := h.Machine.SetEtcdDataAside(); err != nil {
		return err
	}
	st.Seat = seat{}
	return h.save(st)
}

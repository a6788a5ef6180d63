package manager

import (
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/cluster/machine"
)

// lastFile is a snapshot of the member of a host that has left by force.
const lastFile = machine.ManagerDir + "/member.db"

// returnHint says how a host returns that can't go on as it is.
func returnHint(name string) string {
	return fmt.Sprintf("run `graven cluster leave --force` on this host, `graven cluster add %s --replace` on another host, "+
		"and then join with --keep-data", name)
}

// Leave stops the host's services and deletes its keys, in any phase and without asking another host. It keeps
// the pool and the store disks. With force, the cluster has not removed the host, which may be its last
// member: then the host also keeps what a restore needs. Leave may be repeated.
func (h *Host) Leave(ctx context.Context, force bool) error {
	return h.locked(ctx, func() error {
		st, err := h.load()
		if err == nil {
			st.Forced = st.Forced || force && st.Phase != leaving && st.Phase != founding
			err = h.leave(ctx, st)
		}
		if errors.Is(err, ErrNoCluster) {
			return nil
		}
		return err
	})
}

// IsLeaving reports whether the host has begun to stop its services, or is not part of a cluster.
func (h *Host) IsLeaving() bool {
	st, err := h.load()
	return errors.Is(err, ErrNoCluster) || err == nil && st.Phase == leaving
}

// giveUpMember ends the member of a host that leaves.
func (h *Host) giveUpMember(ctx context.Context, st *state) error {
	if !st.Forced {
		return errors.Join(h.vacate(ctx, st), h.removeAuthorities())
	}
	m := h.Machine
	if err := errors.Join(m.Services.Stop(ctx, machine.ServerUnit), m.Services.Stop(ctx, machine.EtcdUnit)); err != nil {
		return err
	}
	if st.Seat.Serving && m.HasEtcdData() {
		if _, err := h.fetch(ctx, h.ownMember(st), lastFile); err != nil && !errors.Is(err, errDamagedSnapshot) {
			return fmt.Errorf("save the data of this host's member: %w", err)
		}
	}
	for _, c := range memberCertificates {
		if err := m.Remove(c.pair+".key", c.pair+".crt"); err != nil {
			return err
		}
	}
	return h.vacate(ctx, st)
}

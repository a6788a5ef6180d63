package manager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
)

const (
	// startTimeout is how long a command waits for the host's services.
	startTimeout = 2 * time.Minute
	// settleTimeout is how long a command also waits for seats that other hosts have to take.
	settleTimeout = 30 * time.Second
)

// Setup is what an operator chooses for a new host.
type Setup struct {
	// Address is zero if the operator has named none. Then ChooseAddress is called, unless the command is repeated.
	Address       netip.Addr
	ChooseAddress func() (netip.Addr, error)
	Agent         machine.Agent
	// EtcdPort is for Init. If it is 0, etcd gets its usual ports, or spare ones if those are taken.
	EtcdPort int
}

// newState checks a host that has no state yet. It changes nothing.
func (h *Host) newState(ctx context.Context, p phase, name string, s Setup) (*state, error) {
	a, err := h.Machine.WithKept(s.Agent)
	if err != nil {
		return nil, err
	}
	if err := h.Machine.CheckUnused(a); err != nil {
		return nil, err
	}
	st := &state{Phase: p, Agent: s.Agent, Self: self{Name: name, Address: s.Address, Zone: a.Labels["zone"], Rack: a.Labels["rack"]}}
	if st.pool, err = h.Machine.UsedPool(ctx, a); err != nil {
		return nil, err
	}
	if st.pool.Daemon != "" && !a.KeepData {
		return nil, fault.WithHint(fmt.Errorf("--pool %s has data: it is the pool of daemon %s", a.Pool, st.pool.Daemon),
			"add --keep-data to use it, or name a new pool")
	}
	if !s.Address.IsValid() {
		if st.Self.Address, err = s.ChooseAddress(); err != nil {
			return nil, err
		}
	}
	return st, h.Machine.CheckAddress(st.Self.Address)
}

// occupy listens on the ports of a new host until release is called.
func (h *Host) occupy(st *state) (release func(), _ error) {
	h.usePorts(st)
	return h.Machine.Occupy(st.Self.Address)
}

// checkAddress returns an error if the host has lost the address by which the cluster knows it.
func (h *Host) checkAddress(st *state) error {
	if err := h.Machine.CheckAddress(st.Self.Address); !fault.Declares(err, fault.ErrInvalid) {
		return nil
	}
	return fault.WithHint(fmt.Errorf("this host no longer has the address %s, by which the cluster knows it", st.Self.Address),
		"give it that address again; or %s", moveHint(st))
}

// moveHint says how a host gets a new address.
func moveHint(st *state) string {
	if st.Seat.Serving && len(st.Voters) == 1 {
		return "run `graven cluster leave --force`, and then `graven cluster restore --keep-data`"
	}
	return returnHint(st.Self.Name)
}

// checkRepeated refuses a repeated command whose flags differ from those of the first command.
func checkRepeated(st *state, s Setup) error {
	if s.Address.IsValid() && s.Address != st.Self.Address {
		return fault.WithHint(fault.Invalidf("--address is %s, but this host was set up with %s", s.Address, st.Self.Address), "to change the address, %s", moveHint(st))
	}
	first := st.Agent
	first.KeepData, s.Agent.KeepData = false, false // a host that is set up keeps its data anyway
	if !reflect.ValueOf(s.Agent).IsZero() && !reflect.DeepEqual(s.Agent, first) {
		return fault.WithHint(fault.Invalidf("this host was set up with other disks or labels"), "repeat the command without these flags, and then change %s", machine.AgentFile)
	}
	return nil
}

// locked runs f while no other process changes the machine.
func (h *Host) locked(ctx context.Context, f func() error) error {
	unlock, err := h.Machine.Lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	return f()
}

// complete starts the manager, and runs rounds beside it until the host's services are started.
func (h *Host) complete(ctx context.Context) error {
	st, err := h.loadJoined()
	if err != nil {
		return err
	}
	if err := h.checkAddress(st); err != nil {
		return err
	}
	if err := h.Machine.Services.Start(ctx, machine.ManagerUnit); err != nil {
		return err
	}
	c := h.newClient(h.ownTrust(), st.Self.Address, false)
	defer c.close()
	for begun := time.Now(); ; {
		p, err := h.round(ctx, c, func() {})
		switch {
		case errors.Is(err, ErrNoCluster):
			return fault.WithHint(errors.New("the cluster has removed this host"), "to add it anew, join with a new token and --keep-data")
		case isRefusal(err), err == nil && (p.Settled || time.Since(begun) > h.paced(settleTimeout) || lacksHosts(ctx, c, st, p)):
			return err
		case time.Since(begun) > startTimeout:
			return fault.AddHint(fmt.Errorf("this host's services have not started: %w", err), "the service graven-manager goes on trying; repeat the command to wait for it")
		}
		if stopped := wait.Sleep(ctx, h.paced(busyPause/2)); stopped != nil {
			return fault.WithHint(cmp.Or(stopped, err), "repeat the command to go on")
		}
	}
}

// lacksHosts reports whether too few hosts are up for etcd to get more members.
func lacksHosts(ctx context.Context, c *client, st *state, p plan) bool {
	others := c.survey(ctx, p.Peers)
	delete(others, st.Self.Address) // its manager may be starting
	return len(others) < 2 && len(p.Members) == 1
}

// Name returns the names of this host and of its daemon.
func (h *Host) Name() (host, daemon string, _ error) {
	st, err := h.loadJoined()
	if err != nil {
		return "", "", err
	}
	return st.Self.Name, st.Self.Daemon, nil
}

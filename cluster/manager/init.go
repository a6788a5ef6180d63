package manager

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/fault"
)

// Init creates a cluster with this host as its only member. It may be repeated. p has the fields
// that differ from DefaultPolicy.
func (h *Host) Init(ctx context.Context, s Setup, p Policy) error { return h.init(ctx, s, p, nil) }

// init takes the authority and the access from a kit, unless that is nil.
func (h *Host) init(ctx context.Context, s Setup, p Policy, k *Kit) error {
	if err := DefaultPolicy().with(p).Check(); err != nil {
		return err
	}
	err := h.locked(ctx, func() error {
		st, err := h.load()
		switch {
		case errors.Is(err, ErrNoCluster):
			st, err = h.beginInit(ctx, s, p)
		case err != nil:
		case !st.Founder:
			err = fault.WithHint(fmt.Errorf("this host has joined a cluster as %s", st.Self.Name), "`graven cluster ls` lists that cluster's hosts")
		case st.Policy.with(p) != st.Policy:
			err = fault.WithHint(fault.Invalidf("this host's cluster was set up with other flags"), "repeat the command without them, and then use `graven cluster set`")
		case s.EtcdPort != 0 && s.EtcdPort != int(h.Machine.Ports.Etcd):
			err = fault.Invalidf("--etcd-port is %d, but this host's cluster has %d, and keeps it", s.EtcdPort, h.Machine.Ports.Etcd)
		default:
			err = checkRepeated(st, s)
		}
		if err != nil || st.Phase != founding {
			return err
		}
		return h.found(ctx, st, k)
	})
	if err != nil {
		return err
	}
	return h.complete(ctx)
}

func (h *Host) shortName() (string, error) {
	short, _, _ := strings.Cut(h.Machine.Hostname, ".")
	return CleanName(short)
}

// errFormerAuthority is the error for a host without a cluster that has an authority's key.
func (h *Host) errFormerAuthority() error {
	return fault.WithHint(fmt.Errorf("%s has the authority of another cluster", h.Machine.Path(machine.AuthorityDir)),
		"`graven cluster restore` brings that cluster back; to give it up, move the folder away")
}

// chooseEtcdPort checks the ports of the first host.
func (h *Host) chooseEtcdPort(st *state, given int) error {
	if ports := h.Machine.Ports; given != 0 && given != int(ports.Etcd) {
		if err := ports.CheckEtcd(given); err != nil {
			return err
		}
		st.Self.EtcdPort = uint16(given)
	}
	release, err := h.occupy(st)
	if _, isTaken := errors.AsType[machine.EtcdPortError](err); isTaken && given == 0 {
		st.Self.EtcdPort = h.Machine.Ports.SpareEtcd()
		release, err = h.occupy(st)
	}
	if _, isTaken := errors.AsType[machine.EtcdPortError](err); isTaken {
		return fault.WithHint(err, "name the first of two free ports with --etcd-port")
	}
	if err == nil {
		release()
	}
	return err
}

func (h *Host) beginInit(ctx context.Context, s Setup, p Policy) (*state, error) {
	name, err := h.shortName()
	if err != nil {
		return nil, err
	}
	st, err := h.newState(ctx, founding, name, s)
	if err != nil {
		return nil, err
	}
	if h.hasAuthority() {
		return nil, h.errFormerAuthority()
	}
	if err := cmp.Or(h.inherit(st, succession{Refused: st.pool}), h.chooseEtcdPort(st, s.EtcdPort)); err != nil {
		return nil, err
	}
	st.Founder, st.Policy, st.Peers = true, DefaultPolicy().with(p), []netip.Addr{st.Self.Address}
	st.Self.Daemon, st.Self.Joined = name, h.now().UTC()
	return st, h.save(st)
}

// found creates the authorities, the first member and the first records.
func (h *Host) found(ctx context.Context, st *state, k *Kit) error {
	if !h.hasAuthority() {
		both, err := newAuthorities()
		if err != nil {
			return err
		}
		if k != nil {
			both.Graven = k.c.Authorities.Graven
		}
		if err := h.installAuthorities(both); err != nil {
			return err
		}
	}
	if err := h.renewOwn(st); err != nil {
		return err
	}
	key, err := h.publicKey(adminCertificate)
	if err != nil {
		return err
	}
	err = h.startAlone(ctx, st, rand.Text(), func(*records) (change, error) {
		c := change{policy: st.Policy, put: []record{{Self: st.Self, Status: present, Key: key, Joins: 1}}}
		if k != nil {
			c.access = k.firstAccess()
		}
		return c, nil
	})
	if err != nil {
		return err
	}
	st.Phase = admitted
	return h.save(st)
}

// startAlone starts etcd as the only member, changes the records, and starts the API server. With a
// token, etcd creates a cluster if it has no data.
func (h *Host) startAlone(ctx context.Context, st *state, token string, decide func(*records) (change, error)) error {
	m := h.Machine
	settings := machine.EtcdSettings{Name: st.Self.Name, Members: map[string]netip.Addr{st.Self.Name: st.Self.Address}, Token: token}
	if err := errors.Join(m.WriteEtcd(settings), m.WriteMembers([]netip.Addr{st.Self.Address})); err != nil {
		return err
	}
	if err := m.Services.Start(ctx, machine.EtcdUnit); err != nil {
		return err
	}
	id, err := h.firstChange(ctx, st, decide)
	if err != nil {
		return fault.WithHint(fmt.Errorf("etcd has not started: %w", err), "`journalctl -u graven-etcd` shows why; repeat the command afterwards")
	}
	if err := h.requireData(st); err != nil {
		return err
	}
	st.Seat = seat{ID: id, Started: true}
	return h.startServer(ctx, st)
}

// firstChange waits for the host's etcd, changes the records, and returns the member's ID.
func (h *Host) firstChange(ctx context.Context, st *state, decide func(*records) (change, error)) (uint64, error) {
	etcd, err := h.dialEtcd(st.Self.Address)
	if err != nil {
		return 0, err
	}
	defer etcd.Close()
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	key, err := h.clusterKey()
	if err != nil {
		return 0, err
	}
	got, err := etcd.Put(ctx, key, "") // it waits for the connection and for a leader
	if err != nil {
		return 0, err
	}
	all, err := etcd.update(ctx, decide)
	if err != nil {
		return 0, err
	}
	return got.Header.MemberId, h.installAccess(all.access) // before the API server starts
}

// clusterKey returns a key that only this cluster's etcd has.
func (h *Host) clusterKey() (string, error) {
	ca, err := h.readCertificate(machine.CAFile)
	if err != nil {
		return "", err
	}
	return keyOfCluster(ca), nil
}

func keyOfCluster(ca *x509.Certificate) string {
	return fmt.Sprintf("/graven-authority/%x", sha256.Sum256(ca.RawSubjectPublicKeyInfo))
}

package manager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
)

// trialDir has the files with which a new host checks a restore, before its own files change.
const trialDir = machine.ManagerDir + "/trial"

// beginAsNewHost begins a restore on a host that is not part of a cluster.
func (h *Host) beginAsNewHost(ctx context.Context, r Restore) (*state, error) {
	st, err := h.newState(ctx, restoring, "", r.Setup)
	if err != nil {
		return nil, err
	}
	defer func() { _ = h.Machine.Remove(trialDir) }() // the next restore replaces it anyway
	trial, err := h.newTrial(r.Authority)
	if err != nil {
		return nil, err
	}
	all := h.candidates(nil, st, nil, r)
	if last := h.Machine.Path(lastFile); r.File == "" && !r.FromBackup && h.Machine.Has(lastFile) {
		all = append(h.candidates(nil, st, nil, Restore{File: last}), all...)
	}
	source, saved, err := trial.firstUsable(ctx, all, r)
	if err != nil || source == nil {
		return nil, cmp.Or(err, errNoBackup())
	}
	if err := h.takePlace(st, saved); err != nil {
		return nil, err
	}
	release, err := h.occupy(st)
	if err != nil {
		return nil, err
	}
	release()
	trial.Machine.Ports = h.Machine.Ports
	found, err := trial.checkClusterIsLost(ctx, st, r)
	if err != nil {
		return nil, err
	}
	source.Host = st.Self.Name
	if err := r.confirm(ctx, *source); err != nil {
		return nil, err
	}
	if err := os.Rename(trial.Machine.Path(chosenFile), h.Machine.Path(restoreFile)); err != nil {
		return nil, err
	}
	st.Resume, st.Generation = admitted, max(h.now().UnixNano(), found.generation()+1)
	return st, h.save(st)
}

// newTrial returns a host whose files are in trialDir, and that has the authorities.
func (h *Host) newTrial(authority string) (*Host, error) {
	both, err := h.givenAuthorities(authority)
	if err != nil {
		return nil, err
	}
	m := *h.Machine
	m.Root = h.Machine.Path(trialDir)
	trial := &Host{Machine: &m, Version: h.Version, Logger: h.Logger, Now: h.Now}
	if err := errors.Join(h.Machine.Remove(trialDir), os.MkdirAll(m.Path(machine.ManagerDir), 0o700)); err != nil {
		return nil, err
	}
	return trial, trial.installAuthorities(both)
}

// givenAuthorities reads a copy of the authorities' folder, or without a name the host's own folder.
func (h *Host) givenAuthorities(dir string) (both authorities, err error) {
	if dir == "" && !h.Machine.Has(machine.AuthorityDir) {
		return both, fault.WithHint(errors.New("this host does not have the authority's key, because it was not a member of etcd"),
			"run the command on a member's host, or name your copy of %s with --authority", machine.AuthorityDir)
	}
	dir = cmp.Or(dir, h.Machine.Path(machine.AuthorityDir))
	read := func(dir string) (p identity.PEM, err error) {
		if p.Cert, err = smallfile.Read(filepath.Join(dir, "ca.crt"), smallfile.MaxText); err == nil {
			p.Key, err = smallfile.Read(filepath.Join(dir, "ca.key"), smallfile.MaxText)
		}
		if err == nil {
			_, err = identity.ParseAuthority(p)
		}
		return p, err
	}
	if both.Graven, err = read(dir); err == nil {
		both.Etcd, err = read(filepath.Join(dir, "etcd"))
	}
	if err != nil {
		return both, fault.WithHint(fmt.Errorf("can't use the authority in %s: %w", dir, err),
			"name a whole copy of a member's %s, with its folder etcd", machine.AuthorityDir)
	}
	return both, nil
}

// takePlace gives a new host its name, daemon, ports and peers in the cluster of a backup.
func (h *Host) takePlace(st *state, saved contents) (err error) {
	if owner, ok := saved.ownerOf(st.pool, saved.daemons); ok {
		st.Self.Name = owner.Self.Name
	} else if full, _ := CleanName(h.Machine.Hostname); saved.byName[full].isHost() {
		st.Self.Name = full
	} else if st.Self.Name, err = h.shortName(); err != nil {
		return err
	}
	st.Policy, st.Self.Joined, st.Peers = DefaultPolicy().with(saved.policy), h.now().UTC(), []netip.Addr{st.Self.Address}
	for _, one := range saved.hosts() {
		if st.Self.EtcdPort = one.Self.EtcdPort; !slices.Contains(st.Peers, one.Self.Address) {
			st.Peers = append(st.Peers, one.Self.Address)
		}
	}
	var s succession
	st.Self.Daemon, s = saved.daemonFor(st.Self.Name, st.pool, saved.daemons)
	return h.inherit(st, s)
}

// checkClusterIsLost keeps the test of a backup from taking over a cluster that works.
func (h *Host) checkClusterIsLost(ctx context.Context, st *state, r Restore) (survey, error) {
	if err := h.renewOwn(st); err != nil {
		return nil, err
	}
	c := h.newClient(h.ownTrust(), st.Self.Address, false)
	defer c.close()
	found := c.findMembers(ctx, st)
	both, err := h.readAuthorities()
	if err := cmp.Or(err, found.wantEtcdAuthority(both)); err != nil {
		return nil, err
	}
	if h.hasMajority(ctx, &state{Peers: slices.Concat(st.Peers, found.members(st))}) {
		return nil, fault.WithHint(errors.New("the backup's cluster works, so there is nothing to restore"),
			"run `graven cluster add %s --replace` on one of its hosts, and join with that token", st.Self.Name)
	}
	for address, answer := range found {
		if answer.Name == st.Self.Name {
			return nil, fault.WithHint(fmt.Errorf("the cluster's host %s is up, at %s", answer.Name, address),
				"run the command there, or give this host another name")
		}
		if answer.Serving {
			r.Warn(fmt.Errorf("the member on %s may have newer data, which `graven cluster restore` would use there", answer.Name))
		}
	}
	return found, nil
}

package manager

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
)

// The verified snapshot of a restore that waits for its confirmation, and of one that has begun.
const (
	chosenFile  = machine.ManagerDir + "/chosen.db"
	restoreFile = machine.ManagerDir + "/restore.db"
)

var errHasMajority = errors.New("etcd has its majority, so there is nothing to restore")

// Restore says what to restore.
type Restore struct {
	// File is a snapshot. Without one, the source is the newest backup on any host, or the data of
	// this host's member if that is newer and FromBackup is not set.
	File       string
	FromBackup bool
	// Generation, unless nil, chooses among the backups in a kit's targets.
	Generation *int64
	// Authority is a copy of the authorities' folder, for a host that lacks it.
	Authority string
	// Setup is for a host that is not part of a cluster.
	Setup Setup
	// Confirm is called before anything changes.
	Confirm func(Source) error
	// Warn is told of backups that can't be used.
	Warn func(error)

	offsite string // the file of a backup from a target, which counts beside those on the hosts
}

// confirm refuses after an interruption, which makes hosts that work look lost.
func (r Restore) confirm(ctx context.Context, s Source) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return r.Confirm(s)
}

// Restore replaces the cluster's etcd by one with a single member on this host. The other hosts
// take their seats again by themselves. An interrupted restore must be repeated.
func (h *Host) Restore(ctx context.Context, r Restore) error {
	err := h.locked(ctx, func() error {
		st, err := h.load()
		begins := errors.Is(err, ErrNoCluster) && (r.File != "" || r.Authority != "" || h.hasAuthority())
		switch {
		case begins:
			st, err = h.beginAsNewHost(ctx, r)
		case errors.Is(err, ErrNoCluster):
			err = fault.WithHint(err, "to restore a cluster here, run `graven cluster restore FILE --authority FOLDER`")
		case err == nil && st.Phase != restoring:
			st, err = h.loadJoined()
		}
		if err != nil {
			return err
		}
		if err := cmp.Or(checkRepeated(st, r.Setup), h.checkAddress(st)); err != nil {
			return err
		}
		if err := h.useAuthority(ctx, st, r.Authority); err != nil {
			return err
		}
		c := h.newClient(h.ownTrust(), st.Self.Address, false)
		defer c.close()
		if st.Phase != restoring || r.File != "" && !begins {
			if err := h.beginRestore(ctx, c, st, r); err != nil {
				return err
			}
		}
		return h.restore(ctx, c, st)
	})
	if err != nil {
		return err
	}
	return h.complete(ctx)
}

// useAuthority also prepares a host for which an operator has a copy of the authorities' folder.
func (h *Host) useAuthority(ctx context.Context, st *state, dir string) error {
	both, err := h.givenAuthorities(dir)
	if err != nil {
		return err
	}
	if !h.isOwnAuthority(both) {
		return fault.WithHint(fmt.Errorf("%s is the authority of another cluster", cmp.Or(dir, machine.AuthorityDir)),
			"name a copy of this cluster's authority; to restore that other cluster here, first run `graven cluster leave --force`")
	}
	// A cluster that began with a kit shares only Graven's authority with the kit's cluster. The other members would
	// refuse a host with that cluster's authority for etcd.
	if own, err := h.givenAuthorities(""); err == nil && h.isOwnAuthority(own) {
		both = own
	} else if st.Phase != restoring {
		c := h.newClient(h.ownTrust(), st.Self.Address, false)
		defer c.close()
		if err := c.findMembers(ctx, st).wantEtcdAuthority(both); err != nil {
			return err
		}
	}
	if err := h.installAuthorities(both); err != nil {
		return err
	}
	return h.renewOwn(st)
}

// wantEtcdAuthority refuses authorities with which a host could not ask the members whether etcd works.
func (s survey) wantEtcdAuthority(given authorities) error {
	for _, answer := range s {
		if answer.EtcdAuthority != "" && answer.EtcdAuthority != hashOf(given.Etcd.Cert) {
			return fault.WithHint(fmt.Errorf("the member on %s has another authority for etcd, so the kit or the "+
				"copy is that of an earlier cluster, or of a rehearsal", answer.Name),
				"run the command on %s, or use a kit of its cluster", answer.Name)
		}
	}
	return nil
}

// isOwnAuthority compares an authority with that of the host, or on a new host with that of the chosen backup.
func (h *Host) isOwnAuthority(both authorities) bool {
	pair, err := tls.X509KeyPair(both.Graven.Cert, both.Graven.Key)
	if err != nil {
		return false
	}
	if own, err := h.readCertificate(machine.CAFile); err == nil {
		return own.Equal(pair.Leaf)
	}
	_, err = inspect(h.Machine.Path(restoreFile), keyOfCluster(pair.Leaf))
	return err == nil
}

// hasMajority reports whether a member on any known host has a leader. It does not rely on the managers.
func (h *Host) hasMajority(ctx context.Context, st *state) bool {
	var found atomic.Bool
	var asking sync.WaitGroup
	for _, address := range st.Peers {
		asking.Go(func() { found.CompareAndSwap(false, h.isUp(ctx, member{Address: address})) })
	}
	asking.Wait()
	return found.Load()
}

// beginRestore chooses the snapshot, and begins a generation.
func (h *Host) beginRestore(ctx context.Context, c *client, st *state, r Restore) error {
	found := c.findMembers(ctx, st)
	if r.File == "" && !r.FromBackup && h.hasMajority(ctx, st) {
		return fault.WithHint(errHasMajority,
			"`graven cluster remove HOST --lost` gives up a lost host; to return to an earlier state, name a backup, or use --from-backup")
	}
	defer func() { _ = h.Machine.Remove(chosenFile) }() // the next restore replaces it anyway
	source, err := h.choose(ctx, c, st, found, r)
	if err != nil {
		return err
	}
	if err := r.confirm(ctx, source); err != nil {
		return err
	}
	if err := os.Rename(h.Machine.Path(chosenFile), h.Machine.Path(restoreFile)); err != nil {
		return err
	}
	if st.Phase == admitted || st.Phase == installed {
		st.Resume = st.Phase
	}
	st.Phase, st.Generation = restoring, max(h.now().UnixNano(), st.Generation+1, found.generation()+1)
	return h.save(st)
}

func (h *Host) restore(ctx context.Context, c *client, st *state) error {
	m := h.Machine
	if st.Seat.ID != 0 { // or else the data is that of an interrupted restore
		if err := h.vacate(ctx, st); err != nil {
			return err
		}
	}
	if err := errors.Join(m.Services.Stop(ctx, machine.ServerUnit), m.Services.Stop(ctx, machine.EtcdUnit), m.Services.Start(ctx, machine.ManagerUnit)); err != nil {
		return err
	}
	if err := h.awaitStandDown(ctx, c, st); err != nil {
		return err
	}
	err := m.FillEtcdData(func(dir string) error {
		peer := m.PeerURL(st.Self.Address)
		return snapshot.NewV3(zap.NewNop()).Restore(snapshot.RestoreConfig{
			SnapshotPath: m.Path(restoreFile), OutputDataDir: dir, Name: st.Self.Name, PeerURLs: []string{peer}, InitialCluster: st.Self.Name + "=" + peer,
			InitialClusterToken: rand.Text(), // a new cluster ID, by which API servers detect the restore
		})
	})
	if err != nil {
		return fault.WithHint(fmt.Errorf("restore the snapshot: %w", err), "repeat the command, if necessary with another backup")
	}
	key, err := h.publicKey(adminCertificate)
	if err != nil {
		return err
	}
	if err := h.startAlone(ctx, st, "", func(all *records) (change, error) { return all.afterRestore(st, key), nil }); err != nil {
		return err
	}
	st.endRestore()
	if err := h.save(st); err != nil {
		return err
	}
	return m.Remove(restoreFile)
}

func (st *state) endRestore() { st.Phase, st.Resume = cmp.Or(st.Resume, running), "" }

// afterRestore records the restoring host, which may have joined after the backup.
func (r *records) afterRestore(st *state, key []byte) change {
	own := r.byName[st.Self.Name]
	if !bytes.Equal(own.Key, key) {
		own.Joins++
	}
	c := change{policy: st.Policy, put: []record{{Self: st.Self, Status: present, Key: key, Joins: own.Joins}}}
	if other, ok := r.at(st.Self.Address); ok && other.isHost() && other.Self.Name != st.Self.Name {
		other.Status = removed
		c.put = append(c.put, other)
	}
	return c
}

// awaitStandDown waits until the other hosts that are up have stopped their etcd.
func (h *Host) awaitStandDown(ctx context.Context, c *client, st *state) error {
	for begun := time.Now(); ; {
		late := ""
		for address, answer := range c.survey(ctx, st.Peers) {
			switch {
			case answer.Generation > st.Generation:
				st.endRestore()
				return errors.Join(fmt.Errorf("%s has begun a later restore, which counts", answer.Name), h.save(st))
			case answer.Generation < st.Generation && answer.Serving && address != st.Self.Address:
				late = answer.Name
			}
		}
		if late == "" {
			return nil
		}
		if time.Since(begun) > startTimeout {
			return fault.WithHint(fmt.Errorf("%s has not stopped its etcd", late), "run `systemctl disable --now graven-manager graven-server graven-etcd` there, repeat this command, and then enable graven-manager again")
		}
		if err := wait.Sleep(ctx, h.paced(busyPause)); err != nil {
			return fault.WithHint(err, "repeat the command to go on")
		}
	}
}

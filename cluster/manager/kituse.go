package manager

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/fault"
)

const (
	// kitDir has a kit's authority and a backup of etcd during a restore.
	kitDir = machine.ManagerDir + "/kit"
	// kitOwedFile exists from the confirmation of a restore with a kit until the cluster has the kit's secrets.
	kitOwedFile = machine.ManagerDir + "/kit-owed"
)

// InitFromKit creates a new cluster with a kit's secrets and settings. Clients keep their certificates and tokens,
// because the cluster has the kit's authority. The former hosts are revoked, and etcd gets a new authority, so a host
// that has survived can't take part. It may be repeated, and then undoes no later change.
func (h *Host) InitFromKit(ctx context.Context, s Setup, p Policy, k *Kit, warn func(error)) error {
	if !h.Machine.Has(machine.StateFile) {
		p = k.c.Policy.with(p)
	}
	if h.Machine.Has(machine.StateFile) && h.hasAuthority() && !h.isOwnAuthority(k.c.Authorities) {
		return fault.WithHint(errors.New("this host has a cluster with another authority than the kit's"),
			"run `graven cluster leave --force`, move %s away, and repeat the command", machine.AuthorityDir)
	}
	if err := h.init(ctx, s, p, k); err != nil {
		return err
	}
	refused := h.handOut(ctx, k, warn)
	if refused != nil && !isRefusal(refused) {
		return refused
	}
	err := h.onMember(ctx, func(ctx context.Context, etcd *registry) error {
		if target := k.c.BackupTarget; target != "" && k.c.Files[Target.Named(target)] != nil {
			if err := etcd.putFirst(ctx, backupTargetKey, target); err != nil {
				return err
			}
		}
		if err := etcd.putFirst(ctx, kitFilesKey, encodeKitKeys(k.allKeys())); err != nil {
			return err
		}
		return etcd.putFirst(ctx, kitKey, k.record())
	})
	return cmp.Or(err, refused)
}

// putFirst leaves a key alone that exists.
func (r *registry) putFirst(ctx context.Context, key, value string) error {
	isNew := clientv3.Compare(clientv3.CreateRevision(key), "=", 0)
	_, err := r.Txn(ctx).If(isNew).Then(clientv3.OpPut(key, value)).Commit()
	return err
}

// firstAccess returns the access with which a new cluster begins. It lists no secret before a member has the file. The
// counts of changes go on from the kit's, by which handOut knows a later change.
func (k *Kit) firstAccess() *access {
	a := k.c.Access
	a.Secrets = editions{}
	for secret, e := range k.c.Access.Secrets {
		if e.SHA256 != "" {
			e = edition{Changes: max(e.Changes, 1) - 1} // handOut makes the last change
		}
		if e.Changes > 0 {
			a.Secrets[secret] = e
		}
	}
	for _, one := range k.c.Hosts {
		a = a.merge(revoking(one.revocations()...))
	}
	return &a
}

// RestoreFromKit is Restore with a kit's authority. Without a file, a host that is no member also looks for backups of
// etcd in the kit's targets. Afterwards the hosts get the kit's secrets. It may be repeated until then.
func (h *Host) RestoreFromKit(ctx context.Context, r Restore, k *Kit) error {
	m := h.Machine
	if err := errors.Join(m.MakeDir(machine.ManagerDir, machine.OnlyRoot), m.Remove(kitDir)); err != nil {
		return err
	}
	defer func() { _ = m.Remove(kitDir) }() // the next restore replaces it anyway
	err := k.Extract(m.Path(kitDir))
	switch {
	case err != nil, r.File != "":
	case m.Has(machine.StateFile):
		h.addOwnBackup(ctx, &r, k)
	default:
		r.File, err = k.fetchBackup(ctx, m.Path(kitDir), r, k.c.Generation, h.now())
	}
	if err != nil {
		return err
	}
	r.Authority = filepath.Join(m.Path(kitDir), filepath.Base(machine.AuthorityDir))
	confirm := r.Confirm
	r.Confirm = func(s Source) error {
		if err := confirm(s); err != nil {
			return err
		}
		return m.Write(kitOwedFile, machine.OnlyRoot, nil)
	}
	if err = h.Restore(ctx, r); errors.Is(err, errHasMajority) && m.Has(kitOwedFile) {
		err = h.complete(ctx)
	}
	if err == nil {
		err = h.learnFrom(ctx, k)
	}
	if err == nil {
		err = h.handOut(ctx, k, r.Warn)
	}
	if err != nil {
		return err
	}
	return m.Remove(kitOwedFile)
}

// learnFrom tells a restored cluster what its kit knows beyond the backup: the revocations, the removed secrets, and
// the keys that kits have. It ignores the kit of a rehearsal, which revokes the real cluster's hosts, and has another
// authority for etcd.
func (h *Host) learnFrom(ctx context.Context, k *Kit) error {
	own, err := h.readAuthorities()
	if err != nil || !bytes.Equal(own.Etcd.Cert, k.c.Authorities.Etcd.Cert) {
		return err
	}
	var restored access
	err = h.onMember(ctx, func(ctx context.Context, etcd *registry) error {
		all, err := etcd.read(ctx)
		if err != nil {
			return err
		}
		restored = all.access
		return etcd.addKitKeys(ctx, k, restored.Secrets)
	})
	if err != nil {
		return err
	}
	known := access{Revoked: k.c.Access.Revoked, Secrets: k.removalsSince(restored.Secrets)}
	if _, err := ask[*access](ctx, h, pathAccess, accessRequest{Own: &known}); err != nil {
		return err
	}
	return h.onMember(ctx, func(ctx context.Context, etcd *registry) error {
		return etcd.putFirst(ctx, kitKey, k.record())
	})
}

// removalsSince returns the kit's removed secrets. A name that has got another key since has been removed before that.
func (k *Kit) removalsSince(former editions) editions {
	all := editions{}
	for secret, e := range k.c.Access.Secrets {
		if e.SHA256 == "" {
			all[secret] = e
		} else if was := former[secret]; was.SHA256 != "" && was.Key != e.Key && was.Changes < e.Changes {
			all[secret] = edition{Changes: e.Changes - 1} // handOut makes the last change
		}
	}
	return all
}

// addOwnBackup gives a restore the newest backup in a kit's targets. It is for a host that has survived the members,
// and has old backups or none. The kit may be another cluster's, so the backup must know the host. If the needed
// target can't be listed, the restore takes only a recent backup of the hosts.
func (h *Host) addOwnBackup(ctx context.Context, r *Restore, k *Kit) {
	st, err := h.loadJoined()
	if err != nil || st.Seat.Serving || k.c.BackupTarget == "" {
		return
	}
	file, err := k.fetchBackup(ctx, h.Machine.Path(kitDir), *r, st.Generation, h.now())
	if err == nil {
		err = h.wantOwnRecord(st, file)
	}
	if err == nil {
		r.offsite = file
		return
	}

	r.Warn(fmt.Errorf("only the hosts' backups count: %w", err))
	confirm := r.Confirm
	r.Confirm = func(s Source) error {
		isOld := h.now().Sub(s.Time) > 2*st.Policy.BackupEvery()
		if errors.Is(err, errGeneration) || (errors.Is(err, errUnlisted) && isOld) {
			return err
		}
		return confirm(s)
	}
}

// wantOwnRecord returns an error unless a snapshot has this host with its key.
func (h *Host) wantOwnRecord(st *state, file string) error {
	marker, noMarker := h.clusterKey()
	key, noKey := h.publicKey(adminCertificate)
	if err := errors.Join(noMarker, noKey); err != nil {
		return err
	}
	saved, err := inspect(file, marker)
	if err == nil && !bytes.Equal(saved.byName[st.Self.Name].Key, key) {
		err = fmt.Errorf("the kit's backup %s does not know this host, so only a new host takes it",
			filepath.Base(file))
	}
	return err
}

// handOut gives the cluster a kit's secrets, except those that the cluster has changed or removed since the kit. If the
// cluster refuses a secret, handOut goes on with the others. It returns the first refusal that a repetition can
// get past, and warns of the rest.
func (h *Host) handOut(ctx context.Context, k *Kit, warn func(error)) (refused error) {
	now, err := ask[access](ctx, h, pathAccess, accessRequest{})
	if err != nil {
		return err
	}
	for _, secret := range k.Secrets() {
		content, theirs := k.c.Files[secret], now.Secrets[secret]
		if theirs.SHA256 != hashOf(content) && theirs.Changes > k.c.Access.Secrets[secret].Changes {
			continue
		}
		key, unusable := secret.keyIn(content)
		isForGood := unusable != nil || (theirs.Key != "" && theirs.Key != key)
		switch _, err := h.GiveSecret(ctx, secret, content); {
		case err == nil:
		case !isRefusal(err):
			return err
		case refused != nil, isForGood:
			warn(err)
		default:
			refused = fmt.Errorf("the cluster works, but has refused a file of the kit: %w", err)
		}
		delete(now.Secrets, secret)
	}
	for _, secret := range slices.Sorted(maps.Keys(now.Secrets)) {
		wanted := now.Secrets[secret].SHA256
		if file, err := secret.File(); err == nil && wanted != "" && h.hashOfFile(file) != wanted {
			warn(fmt.Errorf("the kit is outdated, and lacks the newest file of %s: unless another host has it, "+
				"add it again from your own copy", secret))
		}
	}
	return refused
}

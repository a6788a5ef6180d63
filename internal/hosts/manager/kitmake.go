package manager

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/notify"
	"github.com/gravenio/graven/internal/revocation"
	"github.com/gravenio/graven/internal/volumes/masterkey"
	"github.com/gravenio/graven/internal/volumes/targetfile"
)

// kitKey has the marks of the newest kit. Like accessKey, it is outside keyPrefix.
const kitKey = "/graven-cluster/kit"

// marks names what a kit has, by short hashes that change with the content.
type marks map[string]string

// marks leaves out new tokens and names: their loss does no harm that a command could not repair.
func (c *kitContent) marks() marks {
	all := marks{}
	add := func(id, name string) { all[hashOf([]byte(id))[:16]] = name }
	add(string(c.Authorities.Graven.Cert)+string(c.Authorities.Etcd.Cert), "this cluster's authority")
	for secret, e := range c.Access.Secrets {
		if add(string(secret)+e.SHA256, secret.String()); e.SHA256 == "" {
			add(string(secret), "the removal of "+secret.String())
		}
	}
	if c.BackupTarget != "" {
		add(c.BackupTarget, "the target of etcd's backups")
	}
	for _, e := range c.Access.Revoked.Entries() {
		switch {
		case e.Kind == revocation.KindHost:
			add(e.SHA256, "host "+e.Name)
		case e.SHA256 != "" || e.Kind == "": // the others belong to a host
			add(e.SHA256+e.Name+e.At.String(), "the revocation of "+e.Name)
		}
	}
	for _, one := range c.Hosts {
		add(hashOf(one.Key), "host "+one.Self.Name)
	}
	return all
}

// kitNow returns what a kit would have now, without the files.
func (h *Host) kitNow(ctx context.Context, etcd *registry) (c kitContent, _ error) {
	all, err := etcd.read(ctx)
	if err != nil {
		return c, err
	}
	c = kitContent{V: kitVersion, Made: h.now().UTC(), Access: all.access, Policy: all.policy}
	for _, one := range all.hosts() {
		c.Hosts = append(c.Hosts, record{Self: one.Self, Key: one.Key})
	}
	if c.Authorities, err = h.readAuthorities(); err != nil {
		return c, err
	}
	c.BackupTarget, err = etcd.backupTarget(ctx)
	return c, err
}

// onMember calls a function with the member of etcd on this host.
func (h *Host) onMember(ctx context.Context, use func(context.Context, *registry) error) error {
	st, err := h.loadJoined()
	if err == nil {
		_, err = h.AuthorityDir(false)
	}
	if err != nil {
		return err
	}
	etcd, err := h.dialEtcd(st.Self.Address)
	if err != nil {
		return err
	}
	defer etcd.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*etcdTimeout)
	defer cancel()
	return use(ctx, etcd)
}

// MakeKit returns the cluster's kit. The host must be a member.
func (h *Host) MakeKit(ctx context.Context) (*Kit, error) {
	var k Kit
	err := h.onMember(ctx, func(ctx context.Context, etcd *registry) (err error) {
		k.c, err = h.kitNow(ctx, etcd)
		return err
	})
	if err != nil {
		return nil, err
	}
	own, err := h.ownSecrets()
	if err != nil {
		return nil, err
	}
	k.c.Files = map[Secret][]byte{}
	for _, secret := range slices.AppendSeq(own, maps.Keys(k.c.Access.Secrets)) {
		file, err := secret.File()
		e, isListed := k.c.Access.Secrets[secret]
		if err != nil || (isListed && e.SHA256 == "") {
			continue
		}
		content, err := h.readSecret(file)
		if isListed && (err != nil || hashOf(content) != e.SHA256) {
			return nil, fault.WithHint(fmt.Errorf("this host lacks the cluster's file of %s", secret),
				"`graven cluster ls` says why; or run the command on another member's host")
		} else if err != nil {
			return nil, err
		}
		k.c.Files[secret] = content
	}
	return &k, nil
}

// ownSecrets also finds the files that were never handed out. They may be the only copies of their keys.
func (h *Host) ownSecrets() (all []Secret, _ error) {
	m := h.Machine
	for kind, names := range map[SecretKind]func() ([]string, error){
		Target:      targetfile.Folder(m.Path(string(targetfile.Default))).Names,
		MasterKey:   masterkey.Folder(m.Path(string(masterkey.DefaultFolder))).Names,
		Destination: notify.Folder(m.Path(string(notify.DefaultFolder))).Names,
	} {
		found, err := names()
		if err != nil {
			return nil, err
		}
		for _, name := range found {
			all = append(all, kind.Named(name))
		}
	}
	return all, nil
}

// RecordKit has status compare the cluster with a kit from now on.
func (h *Host) RecordKit(ctx context.Context, k *Kit) error {
	value, _ := json.Marshal(slices.Sorted(maps.Keys(k.c.marks()))) // strings
	return h.onMember(ctx, func(ctx context.Context, etcd *registry) error {
		_, err := etcd.Put(ctx, kitKey, string(value))
		return err
	})
}

// maxKitLacks keeps the report short.
const maxKitLacks = 20

// kitLacks names what the recorded kit lacks. A cluster without a kit lacks nothing.
func (h *Host) kitLacks(ctx context.Context, etcd *registry) ([]string, error) {
	got, err := etcd.Get(ctx, kitKey)
	if err != nil || len(got.Kvs) == 0 {
		return nil, err
	}
	var recorded []string
	_ = json.Unmarshal(got.Kvs[0].Value, &recorded) // or else it lacks everything
	now, err := h.kitNow(ctx, etcd)
	lacking := now.marks()
	for _, mark := range recorded {
		delete(lacking, mark)
	}
	names := slices.Compact(slices.Sorted(maps.Values(lacking)))
	return names[:min(len(names), maxKitLacks)], err
}

package manager

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/internal/auth/revocation"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/hostreport"
)

// kitKey has the marks of the newest kit. Like accessKey, it is outside keyPrefix.
const kitKey = "/graven-cluster/kit"

// marks names what a kit has, by short hashes that change with the content.
type marks map[string]string

func markOf(id string) string { return hashOf([]byte(id))[:16] }

func markOfFile(s Secret, sha256 string) string { return markOf(string(s) + sha256) }

// marks leaves out new tokens and names: their loss does no harm that a command could not repair.
func (c *kitContent) marks() marks {
	all := marks{}
	add := func(id, name string) { all[markOf(id)] = name }
	add(string(c.Authorities.Graven.Cert)+string(c.Authorities.Etcd.Cert), "this cluster's authority")
	for secret, e := range c.Access.Secrets {
		if add(string(secret)+e.SHA256, secret.String()); e.SHA256 == "" {
			add(string(secret), "the removal of "+secret.String())
		}
	}
	for secret, content := range c.Files {
		all[markOfFile(secret, hashOf(content))] = secret.String()
	}
	if c.BackupTarget != "" {
		add(c.BackupTarget, "the target of etcd's backups")
	}
	if c.BackupTarget != "" && c.Generation != 0 {
		add(fmt.Sprint(c.Generation), "the last restore of etcd")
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

// marksOfKeys returns the marks of the present targets and master keys.
func (c *kitContent) marksOfKeys() marks {
	all := marks{}
	for secret, e := range c.Access.Secrets {
		if kind, _ := secret.split(); kind != Destination && e.SHA256 != "" {
			all[markOfFile(secret, e.SHA256)] = secret.String()
		}
	}
	return all
}

// kitNow returns what a kit would have now, without the files.
func (h *Host) kitNow(ctx context.Context, etcd *registry) (c kitContent, _ error) {
	all, err := etcd.read(ctx)
	if err != nil {
		return c, err
	}
	st, err := h.loadJoined()
	if err != nil {
		return c, err
	}
	c = kitContent{V: kitVersion, Made: h.now().UTC(), Access: all.access, Policy: all.policy}
	c.Generation = st.Generation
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
	held := h.readEditions(heldFile)
	k.c.Files = map[Secret][]byte{}
	for _, secret := range slices.AppendSeq(slices.Clone(own), maps.Keys(k.c.Access.Secrets)) {
		file, err := secret.File()
		e := k.c.Access.Secrets[secret]
		if err != nil || (e.SHA256 == "" && !slices.Contains(own, secret)) {
			continue
		}
		content, err := h.readSecret(file)
		switch {
		case e.SHA256 != "" && (err != nil || hashOf(content) != e.SHA256):
			return nil, fault.WithHint(fmt.Errorf("this host lacks the cluster's file of %s", secret),
				"`graven cluster ls` says why; or run the command on another member's host")
		case err != nil:
			return nil, err
		case e.SHA256 != "" || !secret.isShared(content, e, held[secret]): // else it is about to be deleted
			k.c.Files[secret] = content
		}
	}
	if k.c.Lost, err = h.lostKeys(ctx, &k); err != nil {
		return nil, err
	}
	k.lacks, err = h.leftOut(ctx, &k)
	return &k, err
}

// leftOut names the unshared files of the other hosts that a kit does not have.
func (h *Host) leftOut(ctx context.Context, k *Kit) (names []string, _ error) {
	st, err := h.loadJoined()
	if err != nil {
		return nil, err
	}
	c := h.newClient(h.ownTrust(), st.Self.Address, false)
	defer c.close()
	err = h.onMember(ctx, func(ctx context.Context, etcd *registry) error {
		last, _, err := etcd.lastReport(ctx)
		others := marks{}
		others.addUnshared(unsharedOf(ctx, c, k.c.Hosts, last))
		names = others.namesBeyond(slices.Collect(maps.Keys(k.c.marks())))
		return err
	})
	return names, err
}

// RecordKit has status compare the cluster with a kit from now on.
func (h *Host) RecordKit(ctx context.Context, k *Kit) error {
	return h.onMember(ctx, func(ctx context.Context, etcd *registry) error {
		if err := etcd.putKitKeys(ctx, k.allKeys()); err != nil {
			return err
		}
		_, err := etcd.Put(ctx, kitKey, k.record())
		return err
	})
}

// record returns the value of kitKey.
func (k *Kit) record() string {
	value, _ := json.Marshal(slices.Sorted(maps.Keys(k.c.marks()))) // strings
	return string(value)
}

// maxKitLacks keeps the report short.
const maxKitLacks = 20

// namesBeyond returns the sorted names of the marks that a kit does not have.
func (m marks) namesBeyond(has []string) []string {
	lacking := maps.Clone(m)
	for _, mark := range has {
		delete(lacking, mark)
	}
	names := slices.Compact(slices.Sorted(maps.Values(lacking)))
	return names[:min(len(names), maxKitLacks)]
}

// reportKit compares the recorded kit with the cluster. Users without a kit hear only of the keys without which data
// can't be read: nothing else shows that they have a copy outside the cluster.
func (s *service) reportKit(ctx context.Context, etcd *registry, last, next *hostreport.Report) error {
	got, err := etcd.Get(ctx, kitKey)
	if err != nil {
		return err
	}
	now, err := s.kitNow(ctx, etcd)
	if err != nil {
		return err
	}
	next.Unshared = unsharedOf(ctx, s.client, now.Hosts, *last)
	next.Targets = targetsIn(now.Access.Secrets, next.Unshared)

	var recorded []string
	needed, files := now.marks(), slices.Clone(next.Unshared)
	if len(got.Kvs) > 0 {
		_ = json.Unmarshal(got.Kvs[0].Value, &recorded) // or else it lacks everything
	} else {
		needed = now.marksOfKeys()
		files = slices.DeleteFunc(files, func(u hostreport.Unshared) bool {
			kind, _ := Secret(u.Secret).split()
			return kind == Destination
		})
	}
	needed.addUnshared(files)
	next.KitLacks = needed.namesBeyond(recorded)
	return nil
}

// targetsIn returns the names of all targets that the managers know. The result is not nil.
func targetsIn(listed editions, unshared []hostreport.Unshared) []string {
	all := slices.DeleteFunc(slices.Collect(maps.Keys(listed)), func(s Secret) bool { return listed[s].SHA256 == "" })
	for _, u := range unshared {
		all = append(all, Secret(u.Secret))
	}
	names := []string{}
	for _, secret := range all {
		if kind, name := secret.split(); kind == Target {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

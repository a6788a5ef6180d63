package manager

import (
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/auth/revocation"
)

func holderOf(c *x509.Certificate) revocation.Holder {
	return revocation.ParseHolder(identity.HolderOf(c))
}

// revocations returns the entries that revoke all of a host's certificates. Stored certificates may not name the host's
// key, and their own keys are recorded nowhere, so they are revoked by name.
func (r record) revocations() []revocation.Entry {
	at := time.Now().Add(time.Second) // certificates have whole seconds
	return []revocation.Entry{
		{Kind: revocation.KindHost, Name: r.Self.Name, At: at, SHA256: hashOf(r.Key)},
		{Kind: string(identity.RoleDaemon), Name: r.Self.Daemon, At: at},
		{Kind: string(identity.RoleClient), Name: gatewayPrefix + r.Self.Name, At: at},
		{Kind: revocation.KindServer, Name: r.Self.Name, At: at},
	}
}

// formerHosts returns the missing revocations of the keys that belong to no host after a change.
func (r *records) formerHosts(c change) (entries []revocation.Entry) {
	for name, old := range r.byName {
		touched := slices.Contains(c.deleted, name) || slices.ContainsFunc(c.put, func(one record) bool { return one.Self.Name == name })
		stays := old.isHost() && !touched || slices.ContainsFunc(c.put, func(one record) bool { return one.isHost() && bytes.Equal(one.Key, old.Key) })
		if !stays && len(old.Key) > 0 && !r.access.Revoked.Has(hashOf(old.Key)) {
			entries = append(entries, old.revocations()...)
		}
	}
	return entries
}

// checkNewKeys refuses to record a host that no other host would accept.
func (r *records) checkNewKeys(c change) error {
	for _, one := range c.put {
		old := r.byName[one.Self.Name]
		if known := old.isHost() && bytes.Equal(old.Key, one.Key); one.isHost() && !known && r.access.Revoked.Has(hashOf(one.Key)) {
			return refuse("run `graven cluster leave` on that host, so that it gets a new key, and repeat the command", "the key of %s was revoked when the host was removed", one.Self.Name)
		}
	}
	return nil
}

// Revocation says what to revoke: the key of a certificate, or else all certificates that a name has so far.
type Revocation struct {
	Holder string `json:"holder,omitempty"` // from identity.HolderOf
	Name   string `json:"name,omitempty"`
}

// Entry returns the entry that a list needs for the revocation. The list may have it already.
func (r Revocation) Entry(l revocation.List) revocation.Entry {
	now := time.Now().UTC().Truncate(time.Second)
	if r.Holder == "" {
		return revocation.Entry{Name: r.Name, At: now.Add(time.Second)} // certificates have whole seconds
	}
	h := revocation.ParseHolder(r.Holder)
	if e, ok := l.Find(h); ok {
		return e
	}
	return revocation.Entry{Kind: h.Kind, Name: h.Name, At: now, SHA256: h.Key}
}

// hits reports whether the revocation includes a certificate that a host needs.
func (r Revocation) hits(host record) bool {
	if r.Holder == "" {
		return r.Name == adminPrefix+host.Self.Name || slices.ContainsFunc(host.revocations(), func(e revocation.Entry) bool { return e.Name == r.Name })
	}
	h := revocation.ParseHolder(r.Holder)
	h.Issued = time.Time{} // whatever the issuer's clock has shown
	_, ok := revoking(host.revocations()...).Revoked.Find(h)
	return ok
}

// Revoke has all hosts refuse certificates. late names the hosts that have not confirmed that yet.
func (h *Host) Revoke(ctx context.Context, r Revocation) (_ []revocation.Entry, late []string, _ error) {
	added, late, err := h.changeAccess(ctx, pathRevoke, r)
	return added.Revoked.Entries(), late, err
}

// Revoked returns all revocations.
func (h *Host) Revoked(ctx context.Context) (revocation.List, error) {
	a, err := ask[access](ctx, h, pathAccess, accessRequest{})
	return a.Revoked, err
}

func (s *service) revoke(ctx context.Context, etcd *registry, r Revocation) (answer changed, _ error) {
	all, err := etcd.updateAccess(ctx, func(all *records) (_ access, err error) {
		answer.Added, err = all.revoke(r)
		return all.access.merge(answer.Added), err
	})
	if err != nil {
		return answer, err
	}
	for _, one := range all.hosts() {
		answer.Hosts = append(answer.Hosts, one.Self)
	}
	s.Logger.Info("revoked certificates", "entry", bytes.TrimSpace(answer.Added.Revoked.Text()))
	return answer, nil
}

// revoke returns what to add. The hosts keep their own certificates, so the cluster always has an admin.
func (r *records) revoke(asked Revocation) (access, error) {
	e := asked.Entry(r.access.Revoked)
	added := revoking(e)
	if again, err := revocation.Parse(added.Revoked.Text()); err != nil || len(again.Entries()) != 1 {
		return access{}, refuse("", "the request names neither a certificate nor a valid name")
	}
	if slices.Contains(r.access.Revoked.Entries(), e) {
		return added, nil
	}
	for _, one := range r.hosts() {
		if asked.hits(one) {
			hint := fmt.Sprintf("`graven cluster remove %s` revokes all of that host's certificates; to revoke another certificate of this name, name its file", one.Self.Name)
			return access{}, refuse(hint, "the host %s needs the certificate of %s, so nothing was revoked", one.Self.Name, e.Name)
		}
	}
	return added, nil
}

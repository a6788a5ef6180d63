package copies

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/auth/grant"
)

// maxGrants is how many accepted grants a copy remembers. Each of its clients gets a new one in each period, and a copy may have many clients:
// the gateways of clones read it, too.
const maxGrants = 256

// Trust returns what is needed to verify store grants: the keys that sign them, the cluster's ID, and the control plane's present period.
type Trust func() (keys grant.Ring, cluster string, period uint64)

// permit returns an ErrRights if the client may not use the copy. To change something, it needs a grant in any case; to read, only with TLS,
// as for replicas. A grant must be fresh when the copy sees it first. Then it stays valid, so that an outage of the control plane stops nobody,
// until the volume has other owners, or the certificate of its holder is revoked.
func (x *exchange) permit(write bool) error {
	if x.h.trust == nil || !write && x.r.TLS == nil {
		return nil
	}
	token, ok := strings.CutPrefix(x.r.Header.Get("Authorization"), "Bearer ")
	if !ok {
		return fmt.Errorf("%w: the request has no grant; get one from the control plane", ErrRights)
	}
	keys, cluster, period := x.h.trust()
	sum := sha256.Sum256([]byte(token))
	digest := hex.EncodeToString(sum[:16])
	known, owners := x.h.disk.knows(x.copy, digest, cluster)
	claims, verified := x.h.verified.Get(digest)
	retired := false
	if !known || !verified { // to verify a signature takes longer than to read a block
		var err error
		if claims, retired, err = keys.VerifyStore(token); err != nil {
			return fmt.Errorf("%w: %w", ErrRights, err)
		}
		x.h.verified.Add(digest, claims)
	}
	if x.h.checkHolder != nil {
		if err := x.h.checkHolder(claims.Holder); err != nil {
			return fmt.Errorf("%w: %w", ErrRights, err)
		}
	}
	x.log, x.snapshot = claims.LogID, claims.Snapshot(x.r.PathValue("copy"))
	own := claims.VolumeID == x.volume()
	if err := x.covers(&claims, cluster, write, own); err != nil {
		return err
	}
	if own && isOfFormerOwners(&claims, owners) {
		return fmt.Errorf("%w: the volume's owner or groups have changed since it was issued; get a new grant", ErrRights)
	}
	if known {
		return nil
	}
	if err := claims.CheckFresh(period); err != nil {
		return fmt.Errorf("%w: %w; get a new one", ErrRights, err)
	}
	if retired {
		return fmt.Errorf("%w: its key is retired; get a new grant", ErrRights)
	}
	if x.accepted, x.cluster = digest, cluster; own {
		x.owners = claims.Owners
	}
	return nil
}

// covers compares a grant with the request. own says that it is for the volume whose copy this is.
func (x *exchange) covers(c *grant.StoreClaims, cluster string, write, own bool) error {
	id := x.r.PathValue("copy")
	switch {
	case cluster == "":
		return fmt.Errorf("%w: the agent is not registered yet; try again", ErrRights)
	case c.Cluster != cluster:
		return fmt.Errorf("%w: it is for cluster %s, not for %s", ErrRights, c.Cluster, cluster)
	case !c.Allows(id, write):
		return fmt.Errorf("%w: it does not name copy %.40q, or allows only to read it", ErrRights, id)
	case write && !own:
		return fmt.Errorf("%w: it is for volume %s, and the copy is one of volume %.40q", ErrRights, c.VolumeID, x.volume())
	case x.r.TLS != nil && (c.ClientKey == "" || len(x.r.TLS.PeerCertificates) == 0 || c.ClientKey != grant.ClientKey(x.r.TLS.PeerCertificates[0])):
		return fmt.Errorf("%w: it is for the client key %q, and the connection uses another", ErrRights, c.ClientKey)
	}
	return nil
}

// volume returns the ID of the volume whose copy the request uses or creates.
func (x *exchange) volume() string {
	if x.copy == nil {
		return x.r.URL.Query().Get("volume")
	}
	return x.copy.volume.String()
}

// knows reports whether a copy has accepted a grant, and returns the newest owners that it has seen. The copy may be nil.
func (d *Disk) knows(c *volumeCopy, digest, cluster string) (bool, grant.Owners) {
	if c == nil {
		return false, grant.Owners{}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Contains(c.grants, digest), c.ownersIn(cluster)
}

// ownersIn returns the newest owners that a cluster's grants have named. The disk's lock is held.
func (c *volumeCopy) ownersIn(cluster string) grant.Owners {
	if c.cluster != "" && c.cluster != cluster {
		return grant.Owners{}
	}
	return c.owners
}

// remember stores that the copy has accepted the request's grant. If the disk can't store it, the next request tries again.
func (x *exchange) remember() {
	if x.accepted == "" || x.copy == nil {
		return
	}
	d, c := x.h.disk, x.copy
	d.mu.Lock()
	known := slices.Contains(c.grants, x.accepted)
	if !known {
		c.grants = append(c.grants[max(0, len(c.grants)+1-maxGrants):], x.accepted)
	}
	c.owners, c.cluster = c.ownersIn(x.cluster), x.cluster
	if x.owners.After(c.owners) {
		c.owners = x.owners
	}
	d.mu.Unlock()
	if known || d.keep(c) == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	c.grants = slices.DeleteFunc(c.grants, func(g string) bool { return g == x.accepted })
}

// isOfFormerOwners reports whether a volume has got other owners since a grant for it was issued. newest are those that the copy has seen last.
func isOfFormerOwners(c *grant.StoreClaims, newest grant.Owners) bool {
	return c.Owners.Digest != newest.Digest && newest.After(c.Owners)
}

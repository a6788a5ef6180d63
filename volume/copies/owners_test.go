package copies

import (
	"errors"
	"testing"

	"github.com/gravenio/graven/internal/auth/grant"
)

// ownedBy returns a change that makes a grant one for a client's key, of a volume that had this owner at a revision.
func ownedBy(key, owner string, generation uint64, revision int64) func(*grant.StoreClaims) {
	return func(c *grant.StoreClaims) {
		c.ClientKey, c.LogID = key, "log"
		c.Owners = grant.Owners{Digest: grant.OwnersDigest(owner, nil), Generation: generation, Revision: revision}
	}
}

// wantAccepted checks whether a grant allows to read the copy.
func wantAccepted(t *testing.T, c *Client, what, token string, want bool) {
	t.Helper()
	c.SetGrant(token)
	if _, _, _, err := c.Check(t.Context()); (err == nil) != want || !want && !errors.Is(err, ErrRights) {
		t.Errorf("%s: %v", what, err)
	}
}

// A former owner's grants end when the copy sees one of the next owner, whether they were used or not. A restart of the agent does not bring them back.
func TestGrantsOfFormerOwnersEnd(t *testing.T) {
	t.Parallel()
	d, p := withCopy(t), newPlane(t, 'a')
	c, key := secured(t, d, p)
	used, unused, bobs := p.grant(t, ownedBy(key, "alice", 1, 10)), p.grant(t, ownedBy(key, "alice", 1, 11)), p.grant(t, ownedBy(key, "bob", 1, 20))
	clones := p.grant(t, func(c *grant.StoreClaims) {
		ownedBy(key, "carol", 1, 15)(c)
		c.VolumeID, c.Write, c.Read, c.Snapshots = newID(), nil, c.Write, []string{newID()}
	})
	wantAccepted(t, c, "the first owner", used, true)
	wantAccepted(t, c, "a clone with another owner", clones, true)
	wantAccepted(t, c, "the first owner after the clone", used, true)
	wantAccepted(t, c, "the second owner", bobs, true)
	wantAccepted(t, c, "a grant of the first owner that the copy knows", used, false)
	wantAccepted(t, c, "one that it does not know", unused, false)
	wantAccepted(t, c, "the clone", clones, true)
	wantAccepted(t, c, "a later grant of the second owner", p.grant(t, ownedBy(key, "bob", 1, 40)), true)
	wantAccepted(t, c, "the second owner's earlier one", bobs, true)
	wantAccepted(t, c, "an owner between these two", p.grant(t, ownedBy(key, "alice", 1, 30)), false)
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	c, key = secured(t, opened(t, d.dir, Options{}), p)
	wantAccepted(t, c, "the first owner after a restart", p.grant(t, ownedBy(key, "alice", 1, 10)), false)
	wantAccepted(t, c, "the first owner after a restore of etcd", p.grant(t, ownedBy(key, "alice", 2, 10)), true)
}

package copies

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"math/big"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/volume/format"
)

// plane issues grants as the control plane does.
type plane struct {
	key    grant.Key
	ring   grant.Ring
	period uint64
}

func newPlane(t testing.TB, seed byte) *plane {
	t.Helper()
	key, err := grant.NewKey([]byte(strings.Repeat(string(seed), ed25519.SeedSize)))
	if err != nil {
		t.Fatal(err)
	}
	keys, err := grant.ParseKeys(map[string]string{key.ID(): key.Public()})
	if err != nil {
		t.Fatal(err)
	}
	return &plane{key, grant.Ring{Keys: keys}, 7}
}

func (p *plane) trust() (grant.Ring, string, uint64) { return p.ring, "cluster", p.period }

// grant signs a grant for the copy, after it was changed.
func (p *plane) grant(t testing.TB, change func(*grant.StoreClaims)) string {
	t.Helper()
	c := grant.StoreClaims{Cluster: "cluster", VolumeID: ownerID, Write: []string{copyID}, Period: p.period}
	if change != nil {
		change(&c)
	}
	token, err := grant.SignStore(p.key, c)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// Without TLS, all may read, and a change needs a grant.
func TestRights(t *testing.T) {
	t.Parallel()
	d := opened(t, formatted(t, t.TempDir()), Options{})
	p := newPlane(t, 'a')
	c, ctx := serve(t, d, Guarded(d, p.trust)), t.Context()
	name, b := object(t, format.KindSegment, 1, 3)
	refused := func(what, token string) {
		t.Helper()
		c.SetGrant(token)
		if create, put, del := c.Create(ctx, ownerID), c.Put(ctx, name, b), c.Delete(ctx, name); !errors.Is(create, ErrRights) ||
			!errors.Is(put, ErrRights) && !errors.Is(put, ErrNoCopy) || !errors.Is(del, ErrRights) && !errors.Is(del, ErrNoCopy) {
			t.Errorf("%s: %v; %v; %v", what, create, put, del)
		}
	}
	refusals := func() {
		t.Helper()
		refused("no grant", "")
		refused("no token", "x")
		refused("another cluster's key", newPlane(t, 'b').grant(t, nil))
		refused("another cluster", p.grant(t, func(c *grant.StoreClaims) { c.Cluster = "other" }))
		refused("another copy", p.grant(t, func(c *grant.StoreClaims) { c.Write[0] = newID() }))
		refused("only to read", p.grant(t, func(c *grant.StoreClaims) { c.Read, c.Write = c.Write, nil }))
		refused("an old one", p.grant(t, func(c *grant.StoreClaims) { c.Period = 5 }))
	}
	refusals()
	if len(d.Copies()) > 0 {
		t.Fatal("a copy was created")
	}
	good := p.grant(t, nil)
	c.SetGrant(good)
	if err := errors.Join(c.Create(ctx, ownerID), c.Put(ctx, name, b)); err != nil {
		t.Fatal(err)
	}
	refusals()
	if _, _, _, err := c.Check(ctx); err != nil {
		t.Errorf("to read needs no grant here: %v", err)
	}
}

// A grant that a copy has accepted stays valid, over a restart too. Another one of the same age does not.
func TestAcceptedGrants(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	p := newPlane(t, 'a')
	name, b := object(t, format.KindSegment, 1, 3)
	another := func(c *grant.StoreClaims) {
		ownedBy("", "alice", 1, 10)(c)
		c.Read = []string{newID()}
	}
	used, other := p.grant(t, ownedBy("", "alice", 1, 10)), p.grant(t, another)
	c := serve(t, d, Guarded(d, p.trust))
	c.SetGrant(used)
	if err := c.Put(t.Context(), name, b); err != nil {
		t.Fatal(err)
	}
	c.SetGrant(other)
	if _, _, _, err := c.Check(t.Context()); err != nil { // without TLS nobody looks at it
		t.Fatal(err)
	}
	p.period, p.ring = 99, grant.Ring{Retired: p.ring.Keys}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d = opened(t, d.dir, Options{})
	c = serve(t, d, Guarded(d, p.trust))
	c.SetGrant(used)
	if err := errors.Join(c.Put(t.Context(), name, b), c.Create(t.Context(), ownerID)); err != nil {
		t.Errorf("a known grant: %v", err)
	}
	c.SetGrant(other)
	if err := c.Put(t.Context(), name, b); !errors.Is(err, ErrRights) {
		t.Errorf("an unknown one: %v", err)
	}
	c.SetGrant(p.grant(t, another))
	if err := c.Put(t.Context(), name, b); !errors.Is(err, ErrRights) {
		t.Errorf("a retired key: %v", err)
	}
	p.ring = grant.Ring{Keys: p.ring.Retired}
	for range maxGrants + 5 {
		c.SetGrant(p.grant(t, another))
		if err := c.Delete(t.Context(), name); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(d.copies[copyID].grants); n != maxGrants {
		t.Errorf("the copy remembers %d grants", n)
	}
}

// certificate returns a new one, and its key as grants name it.
func certificate(t testing.TB) (tls.Certificate, string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	about := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, about, about, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, grant.ClientKey(leaf)
}

// With TLS, reading needs a grant too, and the connection has to use the key that the grant names.
func TestRightsWithTLS(t *testing.T) {
	t.Parallel()
	d := withCopy(t)
	p := newPlane(t, 'a')
	c, key := secured(t, d, p)
	_, others := certificate(t)
	for _, tc := range []struct {
		what, grant string
		read, write bool
	}{
		{"no grant", "", false, false},
		{"a grant without a key", p.grant(t, nil), false, false},
		{"another client's", p.grant(t, func(c *grant.StoreClaims) { c.ClientKey = others }), false, false},
		{"one to read", p.grant(t, func(c *grant.StoreClaims) { c.ClientKey, c.Read, c.Write = key, c.Write, nil }), true, false},
		{"one to write", p.grant(t, func(c *grant.StoreClaims) { c.ClientKey = key }), true, true},
	} {
		c.SetGrant(tc.grant)
		_, _, _, read := c.Check(t.Context())
		write := c.Create(t.Context(), ownerID)
		if (read == nil) != tc.read || !tc.read && !errors.Is(read, ErrRights) || (write == nil) != tc.write || !tc.write && !errors.Is(write, ErrRights) {
			t.Errorf("%s: %v; %v", tc.what, read, write)
		}
	}
}

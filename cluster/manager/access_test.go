package manager

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/test/await"
)

func (h *testHost) leaf(pair string) *x509.Certificate {
	h.t.Helper()
	leaf, err := h.readCertificate(pair + ".crt")
	must(h.t, err)
	return leaf
}

func (h *testHost) leaves() (all []*x509.Certificate) {
	for _, c := range h.certificates() {
		if c.authority == gravenAuthority {
			all = append(all, h.leaf(c.pair))
		}
	}
	return all
}

func (h *testHost) awaitRefusing(all []*x509.Certificate) {
	h.t.Helper()
	await.Until(h.t, h.name+" refuses the certificates", func() bool {
		return !slices.ContainsFunc(all, func(c *x509.Certificate) bool { return h.checkRevoked(c) == nil })
	})
}

func (h *testHost) newAPIToken(name string) {
	h.t.Helper()
	_, e, err := identity.NewToken(named(name, identity.RoleAdmin), time.Time{})
	must(h.t, err)
	for range 2 {
		_, err = h.AddToken(h.t.Context(), e)
		must(h.t, err)
	}
}

func TestRemovalRevokesAHost(t *testing.T) {
	for _, released := range []bool{false, true} {
		t.Run(fmt.Sprint("certificates of 0.9.0: ", released), func(t *testing.T) {
			s := newSite(t)
			h := s.cluster(2, Policy{})
			if h[1].PowerOff(); released {
				h[1].shorten(h[0], DefaultPolicy().Validity())
			}
			old := h[1].leaves()
			for _, leaf := range slices.Concat(old, h[0].leaves()) {
				for _, r := range []Revocation{{Holder: identity.HolderOf(leaf)}, {Name: leaf.Subject.CommonName}} {
					_, _, err := h[0].Revoke(t.Context(), r)
					wantError(t, err, "needs the certificate")
				}
			}
			h[0].dismiss(h[1], true)
			next := s.add(h[0], "h2")
			h[0].awaitRefusing(old)
			next.awaitRefusing(old)
			for _, leaf := range slices.Concat(next.leaves(), h[0].leaves()) {
				must(t, h[0].checkRevoked(leaf))
			}
			h[1].PowerOn()
			h[1].awaitLeft()
		})
	}
}

func TestRemovedHostInStoredRecordsIsRevoked(t *testing.T) {
	h := newSite(t).cluster(2, Policy{})
	h[1].PowerOff()
	var one record
	must(t, json.Unmarshal([]byte(h[0].get(hostKeys+"h2")), &one))
	one.Status = removed
	value, _ := json.Marshal(one)
	h[0].put(hostKeys+"h2", string(value))
	h[0].put(policyKey, h[0].get(policyKey))
	h[0].awaitRefusing(h[1].leaves())
}

func TestNewKeyRevokesTheOldKey(t *testing.T) {
	t.Parallel()
	old := record{Self: self{Name: "h2", Daemon: "h2"}, Status: present, Key: []byte("old")}
	next, all := old, &records{byName: map[string]record{"h2": old}}
	next.Status = departing
	if got := all.formerHosts(change{put: []record{next}}); len(got) > 0 {
		t.Errorf("a host that keeps its key is revoked: %v", got)
	}
	next.Key = []byte("new")
	all.access = revoking(all.formerHosts(change{put: []record{next}})...)
	all.byName["h2"] = next
	must(t, all.checkNewKeys(change{put: []record{next}}))
	_, err := all.accessOps(change{put: []record{old}})
	wantError(t, err, "revoked")
}

func TestManagerIsRefusedOnAnOpenConnection(t *testing.T) {
	h := newSite(t).cluster(2, Policy{})
	h[0].PowerOff() // so that h2 does not learn of it
	c := h[0].newClient(h[0].ownTrust(), h[0].address, false)
	defer c.close()
	try := func(path string) error {
		_, err := call[any](t.Context(), c, h[1].address, path, nil)
		return err
	}
	await.NoError(t, func() error { return try(pathHello) })
	if err := try("/v1/of-a-later-release"); !errors.Is(err, errUnknownRequest) {
		t.Errorf("an unknown request: %v", err)
	}
	revokeAt := func(at, whom *testHost) {
		must(t, at.installAccess(revoking(record{Key: whom.leaf(machine.AdminPair).RawSubjectPublicKeyInfo}.revocations()...)))
	}
	revokeAt(h[1], h[0])
	wantError(t, try(pathBackup), "revoked")
	revokeAt(h[0], h[1])
	if err := try(pathHello); !errors.Is(err, identity.ErrRevoked) {
		t.Errorf("the answer of a revoked manager: %v", err)
	}
}

func TestRestoreTakesNoRevocationBack(t *testing.T) {
	skipShort(t)
	s := newSite(t)
	h := s.cluster(2, Policy{})
	h[0].newAPIToken("stays")
	h[0].newAPIToken("goes")
	_, _, err := h[0].Revoke(t.Context(), Revocation{Name: "before"})
	must(t, err)
	backup := h[0].backUp()
	h[1].PowerOff()
	h[0].dismiss(h[1], true)
	must(t, h[0].SetCertificateNames(t.Context(), []string{"127.0.0.9"}))
	_, _, err = h[0].RevokeTokens(t.Context(), "goes")
	must(t, err)
	witness, want := s.add(h[0], "h3"), h[0].ownAccess()

	witness.PowerOff()
	h[0].PowerOff()
	must(t, h[0].Machine.Remove(accessFiles...)) // as on a new host
	must(t, h[0].Stop(t.Context(), machine.EtcdUnit))
	h[0].PowerOn()
	_, _, err = h[0].restore(Restore{File: backup.File})
	must(t, err)
	if got := h[0].ownRevoked().Entries(); len(got) != 1 || got[0].Name != "before" {
		t.Errorf("the backup has the revocations %v", got)
	}
	witness.PowerOn()
	await.Until(t, "h1 has learned it all again", func() bool { return h[0].ownAccess().digest() == want.digest() })
	if got := h[0].ownAccess().tokens(); len(got) != 1 || got[0].Principal.Name != "stays" {
		t.Errorf("the tokens are %v", got)
	}
	_, err = h[1].Invite(t.Context(), "h9")
	wantError(t, err, "revoked")
	h[1].PowerOn()
	h[1].awaitLeft()
	if slices.ContainsFunc(accessFiles, h[1].Machine.Has) {
		t.Error("the removed host would bring this cluster's files into another one")
	}

	must(t, witness.Machine.Write(revokedFile, machine.Everybody, append(want.Revoked.Text(), "damage"...)))
	await.Until(t, "the file is repaired", func() bool { return witness.read(revokedFile) == string(want.Revoked.Text()) })
}

func TestCertificatesKeepFurtherNames(t *testing.T) {
	h := newSite(t).cluster(2, Policy{})
	awaitNames := func(want ...string) {
		t.Helper()
		await.Until(t, fmt.Sprint("the certificates have ", want), func() bool {
			all := []*x509.Certificate{h[0].leaf(machine.ServerPair), h[0].leaf(machine.DaemonPair), h[1].leaf(machine.DaemonPair)}
			return !slices.ContainsFunc(all, func(c *x509.Certificate) bool { return !slices.Equal(hostsIn(c)[1:], want) || holderOf(c).Host == "" })
		})
	}
	ca, err := h[0].openAuthority(gravenAuthority)
	must(t, err)
	byHand, err := ca.Certify(identity.Request{Principal: identity.Principal{Name: "api"}, Hosts: []string{"127.0.0.8", h[0].address.String()}}, h[0].leaf(machine.ServerPair).PublicKey)
	must(t, err)
	must(t, h[0].locked(t.Context(), func() error { return h[0].Machine.Write(machine.ServerPair+".crt", machine.ServiceUser, byHand) }))
	awaitNames("127.0.0.8")
	must(t, h[1].SetCertificateNames(t.Context(), []string{"LocalHost.", "127.0.0.9/8", "localhost"}))
	awaitNames("127.0.0.9", "localhost")
	for _, one := range h {
		if due, err := one.dueKeys(one.certificates(), DefaultPolicy()); err != nil || len(due) > 0 {
			t.Errorf("%d certificates are due again: %v", len(due), err)
		}
		one.shorten(h[0], time.Hour)
	}
	awaitNames("127.0.0.9", "localhost")
	must(t, h[1].SetCertificateNames(t.Context(), nil))
	awaitNames()
	for _, bad := range []string{"https://a", "a:7070", "127.0.0.256", "0.0.0.0", "a..b", "a b", strings.Repeat("a,", maxNames) + "a"} {
		_, err := CleanCertificateNames(strings.Split(bad, ","))
		wantError(t, err, "--certificate-names")
	}
}

package manager

import (
	"crypto/x509"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/test/await"
)

func (h *testHost) certificates() []certificate {
	if h.hasAuthority() {
		return slices.Concat(hostCertificates, memberCertificates)
	}
	return hostCertificates
}

// shorten replaces a host's certificates by ones that are valid only for a time.
func (h *testHost) shorten(by *testHost, left time.Duration) {
	h.t.Helper()
	for _, c := range h.certificates() {
		der, err := h.publicKey(c)
		must(h.t, err)
		key, err := x509.ParsePKIXPublicKey(der)
		must(h.t, err)
		ca, err := by.openAuthority(c.authority)
		must(h.t, err)
		file, err := ca.Certify(identity.Request{Principal: c.principal(h.state().Self), Hosts: []string{h.address.String()}, Validity: left}, key)
		must(h.t, err)
		must(h.t, h.Machine.Write(c.pair+".crt", c.readers, file))
	}
}

// awaitValidFor waits until all certificates of the host end in about that time.
func (h *testHost) awaitValidFor(left time.Duration) {
	h.t.Helper()
	await.Until(h.t, "the certificates of "+h.name+" are renewed", func() bool {
		return !slices.ContainsFunc(h.certificates(), func(c certificate) bool {
			pair, err := h.loadPair(c.pair)
			return err != nil || (time.Until(pair.Leaf.NotAfter)-left).Abs() > time.Hour
		})
	})
}

func TestCertificatesRenewThemselves(t *testing.T) {
	h := newSite(t).cluster(2, Policy{})
	validity := DefaultPolicy().Validity()
	for _, one := range h {
		one.shorten(h[0], validity/2+2*time.Hour)
		if due, err := one.dueKeys(one.certificates(), DefaultPolicy()); err != nil || len(due) > 0 {
			t.Errorf("%d certificates are due before half of their validity: %v", len(due), err)
		}
		one.shorten(h[0], validity/2-time.Hour)
		one.awaitValidFor(validity)
	}
	h[1].ahead.Store(int64(-24 * time.Hour))
	if due, err := h[1].dueKeys(hostCertificates, DefaultPolicy()); err != nil || len(due) > 0 {
		t.Errorf("with a clock that is a day behind, %d new certificates are due again: %v", len(due), err)
	}
	h[1].ahead.Store(0)
	_, err := h[1].SetPolicy(t.Context(), Policy{ValiditySeconds: 24 * 60 * 60})
	must(t, err)
	for _, one := range h {
		one.awaitValidFor(24 * time.Hour)
	}
}

func TestClusterStartsAfterAllCertificatesHaveExpired(t *testing.T) {
	h := newSite(t).cluster(2, Policy{})
	for _, one := range slices.Backward(h) {
		one.PowerOff()
		one.shorten(h[0], time.Nanosecond)
	}
	if own, err := h[1].readCertificate(machine.AdminPair + ".crt"); err != nil || own.NotAfter.After(time.Now()) {
		t.Fatalf("the certificate has not expired: %v", err)
	}
	for _, one := range h {
		one.PowerOn()
		one.awaitValidFor(DefaultPolicy().Validity())
	}
	h[1].awaitVoters(h[0])
}

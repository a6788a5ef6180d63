package manager

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/auth/identity"
)

// certificate is a kind of certificate that a host has.
type certificate struct {
	kind      string // in requests
	pair      string
	readers   machine.Readers
	authority string
	principal func(self) identity.Principal
	serves    bool // it names the host's address
}

// adminPrefix and the host's name are the name in a host's own certificate.
const adminPrefix = "root@"

// gatewayPrefix and the host's name are the name in the certificate of its gateways.
const gatewayPrefix = "vm-"

// floatingPairs are the certificates of the API server and of the proxy, which get the further names; read-only.
var floatingPairs = []string{machine.ServerPair, machine.DaemonPair}

func named(name string, role identity.Role, groups ...string) identity.Principal {
	return identity.Principal{Name: name, Roles: []identity.Role{role}, Groups: groups}
}

func gatewayOf(s self) identity.Principal {
	return named(gatewayPrefix+s.Name, identity.RoleClient, identity.HostsGroup)
}

// The certificates of all hosts, and those of members; read-only. Every host may serve every volume, by the group gateways.
var (
	adminCertificate = certificate{
		"admin", machine.AdminPair, machine.OnlyRoot, gravenAuthority,
		func(s self) identity.Principal {
			return named(adminPrefix+s.Name, identity.RoleAdmin, identity.HostsGroup)
		},
		true,
	}
	hostCertificates = []certificate{
		adminCertificate,
		{"daemon", machine.DaemonPair, machine.ServiceUser, gravenAuthority, func(s self) identity.Principal { return named(s.Daemon, identity.RoleDaemon) }, true},
		{"gateway", machine.GatewayPair, machine.ServiceUser, gravenAuthority, gatewayOf, false},
	}
	memberCertificates = []certificate{
		{"api", machine.ServerPair, machine.ServiceUser, gravenAuthority, withoutRole, true},
		{"etcd-client", machine.EtcdClientPair, machine.ServiceUser, etcdAuthority, withoutRole, false},
		{"member", machine.MemberPair, machine.EtcdUser, etcdAuthority, withoutRole, true},
	}
)

func withoutRole(s self) identity.Principal { return identity.Principal{Name: s.Name} }

// publicKey returns the public half of a certificate's key, in DER. It creates the key if there is
// none. A renewal keeps the key, so that it replaces only one file.
func (h *Host) publicKey(c certificate) ([]byte, error) {
	file, err := h.Machine.Read(c.pair + ".key")
	if errors.Is(err, fs.ErrNotExist) {
		if _, file, err = identity.NewKey(); err == nil {
			err = h.Machine.Write(c.pair+".key", c.readers, file)
		}
	}
	if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(file); block != nil {
		key, _ := x509.ParsePKCS8PrivateKey(block.Bytes) // nil is no signer
		if signer, ok := key.(crypto.Signer); ok {
			return x509.MarshalPKIXPublicKey(signer.Public())
		}
	}
	return nil, fmt.Errorf("%s has no private key", h.Machine.Path(c.pair+".key"))
}

// loadPair reads a certificate with its key, also if it has expired.
func (h *Host) loadPair(pair string) (*tls.Certificate, error) {
	c, err := tls.LoadX509KeyPair(h.Machine.Path(pair+".crt"), h.Machine.Path(pair+".key"))
	return &c, err
}

// isDue reports whether a certificate is missing, has used half of its validity, or does not fit the policy, the access or the clock.
func (h *Host) isDue(c certificate, validity time.Duration) bool {
	pair, err := h.loadPair(c.pair)
	return err != nil || !h.fitsAccess(c, pair.Leaf) || h.isOld(c, pair.Leaf, validity)
}

// isOld is the part of isDue that concerns time.
func (h *Host) isOld(c certificate, leaf *x509.Certificate, validity time.Duration) bool {
	const backdated = 26 * time.Hour // an authority backdates by a little less
	now := h.now()
	return leaf.NotAfter.Sub(now) < validity/2 && !h.endsWithAuthority(c, leaf) || leaf.NotAfter.Sub(leaf.NotBefore) > validity+backdated || now.Before(leaf.NotBefore)
}

// fitsAccess reports whether a certificate has the further names, and is not revoked together with an earlier host of this name.
func (h *Host) fitsAccess(c certificate, leaf *x509.Certificate) bool {
	if c.authority != gravenAuthority {
		return true
	}
	holder := holderOf(leaf)
	if e, ok := h.ownRevoked().Find(holder); ok && e.SHA256 != holder.Key { // a renewal keeps the key
		own, err := h.publicKey(adminCertificate)
		return err != nil || e.SHA256 == hashOf(own)
	}
	return !slices.Contains(floatingPairs, c.pair) || h.ownNames().fit(leaf)
}

// endsWithAuthority reports whether a renewal could not extend a certificate.
func (h *Host) endsWithAuthority(c certificate, leaf *x509.Certificate) bool {
	file := machine.CAFile
	if c.authority == etcdAuthority {
		file = machine.EtcdCAFile
	}
	ca, err := h.readCertificate(file)
	return err == nil && ca.NotAfter.Sub(leaf.NotAfter) < time.Minute
}

func (h *Host) readCertificate(name string) (*x509.Certificate, error) {
	file, err := h.Machine.Read(name)
	if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(file); block != nil {
		return x509.ParseCertificate(block.Bytes)
	}
	return nil, fmt.Errorf("%s has no certificate", h.Machine.Path(name))
}

// dueKeys returns the public keys of those certificates that are due, by kind.
func (h *Host) dueKeys(all []certificate, p Policy) (map[string][]byte, error) {
	keys := map[string][]byte{}
	for _, c := range all {
		if h.isDue(c, p.Validity()) {
			var err error
			if keys[c.kind], err = h.publicKey(c); err != nil {
				return nil, err
			}
		}
	}
	return keys, nil
}

// certify issues those certificates of a host for which there are keys, by kind.
func (h *Host) certify(all []certificate, keys map[string][]byte, of record, p Policy) (map[string][]byte, error) {
	issued := map[string][]byte{}
	for _, c := range all {
		if keys[c.kind] == nil {
			continue
		}
		key, err := x509.ParsePKIXPublicKey(keys[c.kind])
		if err != nil {
			return nil, refuse("", "the key for the certificate %s: %s", c.kind, err)
		}
		ca, err := h.openAuthority(c.authority)
		if err != nil {
			return nil, err
		}
		r := identity.Request{Principal: c.principal(of.Self), Validity: p.Validity(), HostKey: hashOf(of.Key)}
		if c.serves {
			r.Hosts = []string{of.Self.Address.String()}
		}
		if slices.Contains(floatingPairs, c.pair) {
			r.Hosts = append(r.Hosts, h.ownNames().inUse()...)
		}
		if issued[c.kind], err = ca.Certify(r, key); err != nil {
			return nil, err
		}
	}
	return issued, nil
}

func (h *Host) storeCertificates(all []certificate, issued map[string][]byte) error {
	for _, c := range all {
		if issued[c.kind] == nil {
			continue
		}
		if err := h.Machine.Write(c.pair+".crt", c.readers, issued[c.kind]); err != nil {
			return err
		}
		h.Logger.Info("installed a new certificate", "file", h.Machine.Path(c.pair+".crt"))
	}
	return nil
}

// renewOwn renews the certificates of a host that has the authorities. It needs no other host, so a
// cluster starts even after all of its certificates have expired.
func (h *Host) renewOwn(st *state) error {
	if err := h.adoptNames(st.Self.Address); err != nil || !h.hasAuthority() {
		return err
	}
	all := slices.Concat(hostCertificates, memberCertificates)
	keys, err := h.dueKeys(all, st.Policy)
	if err != nil {
		return err
	}
	own, err := h.publicKey(adminCertificate)
	if err != nil {
		return err
	}
	issued, err := h.certify(all, keys, record{Self: st.Self, Key: own}, st.Policy)
	if err != nil {
		return err
	}
	return h.storeCertificates(all, issued)
}

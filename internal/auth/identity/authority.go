package identity

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"time"
)

// Validity of authorities and certificates.
const (
	DefaultAuthorityValidity   = 10 * 365 * 24 * time.Hour
	DefaultCertificateValidity = 365 * 24 * time.Hour
	// backdated is how long before its creation a certificate becomes valid, because the
	// clocks of two hosts may differ by a day.
	backdated = 25 * time.Hour
)

// PEM holds the contents of a certificate file and of its private key file.
type PEM struct{ Cert, Key []byte }

// Authority is a certificate authority for clusters without a public key infrastructure
// of their own. Its keys are ECDSA on P-256, which browsers support, too.
type Authority struct {
	cert *x509.Certificate
	key  crypto.Signer
}

// NewAuthority creates an authority and returns its files. The name is for information only.
func NewAuthority(name string, validity time.Duration) (*Authority, PEM, error) {
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: name},
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true, // it can't sign other authorities
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	key, keyFile, err := NewKey()
	if err != nil {
		return nil, PEM{}, err
	}
	files := PEM{Key: keyFile}
	if files.Cert, err = sign(template, template, key.Public(), key, validity); err != nil {
		return nil, PEM{}, err
	}
	a, err := ParseAuthority(files)
	return a, files, err
}

// ParseAuthority reads the files of an authority that NewAuthority created.
func ParseAuthority(files PEM) (*Authority, error) {
	certPEM, certErr := readPEM(files.Cert, certBlock)
	keyPEM, keyErr := readPEM(files.Key, keyBlock)
	pair, err := tls.X509KeyPair(certPEM, keyPEM)
	if err = cmp.Or(certErr, keyErr, err); err != nil {
		return nil, fmt.Errorf("identity: authority: %w", err)
	}
	key, ok := pair.PrivateKey.(crypto.Signer)
	if !pair.Leaf.IsCA || !ok {
		return nil, errors.New("identity: the certificate is not that of a certificate authority, so it can't issue certificates")
	}
	return &Authority{cert: pair.Leaf, key: key}, nil
}

// Request describes a certificate to be issued.
type Request struct {
	// Principal has the name, roles and groups. A certificate without roles, such as one for
	// etcd, gives no rights in Graven.
	Principal Principal
	// Hosts are the host names and IP addresses for which the certificate is valid as a
	// server certificate.
	Hosts []string
	// Validity is DefaultCertificateValidity if zero. The certificate never outlives the
	// authority.
	Validity time.Duration
	// HostKey, unless empty, is the Thumbprint of the key of the host that gets the certificate. A
	// revocation of that key also revokes this certificate.
	HostKey string
}

func (r Request) check() error {
	if err := CheckName(r.Principal.Name); err != nil {
		return err
	}
	for _, role := range r.Principal.Roles {
		if _, err := ParseRole(string(role)); err != nil {
			return err
		}
	}
	if len(r.Principal.Groups) > MaxGroups {
		return fmt.Errorf("identity: %d groups are too many: the maximum is %d", len(r.Principal.Groups), MaxGroups)
	}
	for _, g := range r.Principal.Groups {
		if err := CheckName(g); err != nil {
			return err
		}
	}
	if r.Validity < 0 {
		return fmt.Errorf("identity: the validity is %v, but must be positive", r.Validity)
	}
	return nil
}

// Issue issues a certificate with a new key. It is valid for servers and clients.
func (a *Authority) Issue(r Request) (PEM, error) {
	key, keyFile, err := NewKey()
	if err != nil {
		return PEM{}, err
	}
	cert, err := a.Certify(r, key.Public())
	if err != nil {
		return PEM{}, err
	}
	return PEM{Cert: cert, Key: keyFile}, nil
}

// Certify is like Issue, for a key whose private half stays with its owner. It returns the
// contents of the certificate's file.
func (a *Authority) Certify(r Request, key crypto.PublicKey) ([]byte, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	if r.Validity == 0 {
		r.Validity = DefaultCertificateValidity
	}
	if left := time.Until(a.cert.NotAfter); left <= 0 {
		return nil, fmt.Errorf("identity: the certificate authority %q expired on %s: create a new one", a.cert.Subject.CommonName, a.cert.NotAfter.UTC().Format(time.RFC3339))
	} else if r.Validity > left {
		r.Validity = left
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: r.Principal.Name},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		URIs:        r.Principal.URIs(),
	}
	if r.HostKey != "" {
		template.URIs = append(template.URIs, &url.URL{Scheme: "urn", Opaque: hostURN + r.HostKey})
	}
	for _, h := range r.Hosts {
		if ip := net.ParseIP(h); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, h)
		}
	}
	return sign(template, a.cert, key, a.key, r.Validity)
}

// NewKey returns a new private key, and the contents of its file.
func NewKey() (crypto.Signer, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("identity: generate a key: %w", err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, fmt.Errorf("identity: encode the private key: %w", err)
	}
	return key, pem.EncodeToMemory(&pem.Block{Type: keyBlock, Bytes: der}), nil
}

func sign(template, parent *x509.Certificate, key crypto.PublicKey, by crypto.Signer, validity time.Duration) ([]byte, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, fmt.Errorf("identity: generate a serial number: %w", err)
	}
	now := time.Now()
	template.SerialNumber = serial
	template.NotBefore, template.NotAfter = now.Add(-backdated), now.Add(validity)
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key, by)
	if err != nil {
		return nil, fmt.Errorf("identity: create a certificate: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: certBlock, Bytes: der}), nil
}

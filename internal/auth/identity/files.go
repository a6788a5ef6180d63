package identity

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/gravenio/graven/internal/files/textfile"
)

// maxPEM is the maximum size of each file, in bytes.
const maxPEM = 1 << 20

// Files are the paths of the TLS files, in PEM, or in DER as Windows exports them. Cert
// and Key are set together or not at all; without them, the program has no certificate.
// Without CA, a client trusts the system's authorities, and a server accepts no client
// certificates.
type Files struct {
	CA   string // certificates of the trusted authorities
	Cert string // the own certificate, followed by intermediate certificates
	Key  string // the private key of the own certificate
}

// Empty reports whether no file is set.
func (f Files) Empty() bool { return f == Files{} }

// validate checks that the paths fit together. It opens no file.
func (f Files) validate() error {
	switch {
	case f.Cert == "" && f.Key != "":
		return errors.New("identity: a private key is set without its certificate: set both files")
	case f.Cert != "" && f.Key == "":
		return errors.New("identity: a certificate is set without its private key: set both files")
	}
	return nil
}

// Types of PEM blocks.
const (
	certBlock = "CERTIFICATE"
	keyBlock  = "PRIVATE KEY"
)

// contents holds the contents of the files; nil for a file that is not set.
type contents struct{ ca, cert, key []byte }

func (f Files) read() (c contents, err error) {
	for _, x := range []struct {
		to         *[]byte
		path, kind string
	}{{&c.ca, f.CA, certBlock}, {&c.cert, f.Cert, certBlock}, {&c.key, f.Key, keyBlock}} {
		if x.path == "" {
			continue
		}
		b, err := readBounded(x.path)
		if err != nil {
			return contents{}, err
		}
		if *x.to, err = readPEM(b, x.kind); err != nil {
			return contents{}, fmt.Errorf("identity: %s: %w", x.path, err)
		}
	}
	return c, nil
}

// readPEM converts a file to PEM that Go's decoder can read. The decoder misses blocks
// after a byte-order mark, in UTF-16, or indented, as when copied from YAML. A file in DER
// becomes one block of the given type.
func readPEM(b []byte, kind string) ([]byte, error) {
	if len(b) > 1 && b[0] == 0x30 && b[1] >= 0x80 { // a sequence of over 127 bytes
		return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b}), nil
	}
	text, err := textfile.Decode(b)
	var out bytes.Buffer
	for line := range bytes.Lines(text) {
		out.Write(bytes.TrimSpace(line))
		out.WriteByte('\n')
	}
	return out.Bytes(), err
}

func readBounded(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	if !info.Mode().IsRegular() || info.Size() > maxPEM {
		return nil, fmt.Errorf("identity: %s must be a regular file of at most %d bytes", path, maxPEM)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}
	return b, nil
}

// sum returns a hash by which changed contents are detected, so that the private key need not
// be kept for comparison.
func (c contents) sum() [sha256.Size]byte {
	h := sha256.New()
	for _, b := range [][]byte{c.ca, c.cert, c.key} {
		one := sha256.Sum256(b)
		h.Write(one[:])
	}
	return [sha256.Size]byte(h.Sum(nil))
}

// material holds the parsed files.
type material struct {
	pool *x509.CertPool   // trusted authorities; nil: the system's
	cert *tls.Certificate // own certificate, with Leaf set; nil: none
}

// parse parses the files. It fails if one of them can't be used at the given time.
func (f Files) parse(c contents, now time.Time) (*material, error) {
	m := &material{}
	if f.CA != "" {
		pool, err := parsePool(c.ca)
		if err != nil {
			return nil, fmt.Errorf("identity: %s: %w", f.CA, err)
		}
		m.pool = pool
	}
	if f.Cert == "" {
		return m, nil
	}
	if bytes.Contains(c.key, []byte("ENCRYPTED")) {
		return nil, fmt.Errorf("identity: private key %s is encrypted, but the program can't ask for its passphrase: remove the passphrase with `openssl pkey`", f.Key)
	}
	pair, err := tls.X509KeyPair(c.cert, c.key)
	if err != nil {
		return nil, fmt.Errorf("identity: load certificate %s with key %s: %w", f.Cert, f.Key, err)
	}
	if err := checkTime(pair.Leaf, now); err != nil {
		return nil, fmt.Errorf("identity: %s: %w", f.Cert, err)
	}
	m.cert = &pair
	return m, nil
}

// ReadCertificates reads a file that has at least one certificate, and nothing else. It verifies none of them.
func ReadCertificates(path string) ([]*x509.Certificate, error) {
	b, err := readBounded(path)
	if err != nil {
		return nil, err
	}
	if b, err = readPEM(b, certBlock); err != nil {
		return nil, fmt.Errorf("identity: %s: %w", path, err)
	}
	all, err := parseCertificates(b)
	if err != nil {
		return nil, fmt.Errorf("identity: %s: %w", path, err)
	}
	return all, nil
}

// parsePool parses the certificates of authorities.
func parsePool(text []byte) (*x509.CertPool, error) {
	all, err := parseCertificates(text)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	for _, cert := range all {
		pool.AddCert(cert)
	}
	return pool, nil
}

// parseCertificates refuses a file with anything else in it, so that it detects a truncated file.
func parseCertificates(text []byte) (all []*x509.Certificate, _ error) {
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			break
		}
		if block.Type != certBlock {
			return nil, fmt.Errorf("contains a PEM block of type %.40q, but must contain only certificates", block.Type)
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d: %w", len(all)+1, err)
		}
		all = append(all, cert)
	}
	if len(all) == 0 {
		return nil, errors.New("contains no certificate in PEM")
	}
	if bytes.Contains(text, []byte("-----BEGIN")) {
		return nil, fmt.Errorf("the data after certificate %d is damaged", len(all))
	}
	return all, nil
}

var errEarly = errors.New("the certificate is not valid")

func checkTime(cert *x509.Certificate, now time.Time) error {
	if now.After(cert.NotAfter) {
		return fmt.Errorf("the certificate expired on %s: issue a new one", cert.NotAfter.UTC().Format(time.RFC3339))
	}
	if now.Before(cert.NotBefore) {
		return fmt.Errorf("%w before %s: check this machine's clock", errEarly, cert.NotBefore.UTC().Format(time.RFC3339))
	}
	return nil
}

package identity

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// URIScheme is the scheme of the subject alternative names of type URI by which a
// certificate names its owner:
//
//	graven://ROLE/NAME     a role and the name; all of them must have the same NAME
//	graven://group/GROUP   a group
//
// The certificate's subject is ignored, so that certificates that the same authority has
// issued for other purposes give no rights in Graven.
const URIScheme = "graven"

const groupHost = "group"

// Limits of a principal.
const (
	// MaxName is the maximum length of a principal's or a group's name, in bytes.
	MaxName = 128
	// MaxGroups is the maximum number of groups of one principal.
	MaxGroups = 32
)

var namePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@:+|=-]*$`)

// CheckName checks the name of a principal or a group. It must begin with a letter or
// digit, contain only letters, digits and . _ @ : + | = -, and have at most MaxName bytes.
func CheckName(name string) error {
	if len(name) > MaxName || !namePattern.MatchString(name) {
		return fmt.Errorf("identity: invalid name %.200q: it must have 1 to %d letters, digits or ._@:+|=- and begin with a letter or digit", name, MaxName)
	}
	return nil
}

// Roles lists all roles.
func Roles() []Role { return []Role{RoleViewer, RoleClient, RoleDaemon, RoleAdmin} }

// ParseRole returns the role with that name.
func ParseRole(name string) (Role, error) {
	if r := Role(name); slices.Contains(Roles(), r) {
		return r, nil
	}
	return "", fmt.Errorf("identity: unknown role %.100q: it must be viewer, client, daemon or admin", name)
}

// URIs returns the subject alternative names for the principal's certificate.
func (p Principal) URIs() []*url.URL {
	uris := make([]*url.URL, 0, len(p.Roles)+len(p.Groups))
	for _, r := range p.Roles {
		uris = append(uris, &url.URL{Scheme: URIScheme, Host: string(r), Path: "/" + p.Name})
	}
	for _, g := range p.Groups {
		uris = append(uris, &url.URL{Scheme: URIScheme, Host: groupHost, Path: "/" + g})
	}
	return uris
}

// OfCertificate returns the principal that a certificate names. The caller must have
// verified the certificate. It fails if the certificate has no Graven name or several.
func OfCertificate(cert *x509.Certificate) (Principal, error) {
	p := Principal{Via: ViaCertificate, Key: Thumbprint(cert)}
	for _, u := range cert.URIs {
		if u.Scheme != URIScheme {
			continue
		}
		if err := p.addURI(u); err != nil {
			return Principal{}, err
		}
	}
	if p.Name == "" {
		return Principal{}, fmt.Errorf("identity: the certificate of %.100q has no Graven name: it needs a subject alternative name URI:%s://ROLE/NAME", cert.Subject.CommonName, URIScheme)
	}
	return p, nil
}

// addURI adds the role and name, or the group, that a URI contains.
func (p *Principal) addURI(u *url.URL) error {
	name := strings.TrimPrefix(u.Path, "/")
	if u.RawQuery != "" || u.Fragment != "" || u.User != nil {
		return fmt.Errorf("identity: the certificate's name %.200q must have the form %s://ROLE/NAME", u, URIScheme)
	}
	if err := CheckName(name); err != nil {
		return err
	}
	if u.Host == groupHost {
		if len(p.Groups) == MaxGroups {
			return fmt.Errorf("identity: the certificate names more than %d groups", MaxGroups)
		}
		p.Groups = append(p.Groups, name)
		return nil
	}
	role, err := ParseRole(u.Host)
	if err != nil {
		return err
	}
	if p.Name != "" && p.Name != name {
		return fmt.Errorf("identity: the certificate must have one Graven name, but has %q and %q", p.Name, name)
	}
	p.Name = name
	if !has(p.Roles, role) {
		p.Roles = append(p.Roles, role)
	}
	return nil
}

func has(roles []Role, r Role) bool { return slices.Contains(roles, r) }

// Thumbprint returns the SHA-256 of the certificate's public key (SubjectPublicKeyInfo, DER)
// in lower-case hexadecimal. A certificate that is renewed with the same key keeps it.
func Thumbprint(cert *x509.Certificate) string {
	sum := sha256.Sum256(cert.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}

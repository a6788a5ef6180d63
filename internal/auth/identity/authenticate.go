package identity

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Errors of a failed authentication. Their texts say what to do, and never contain a token.
var (
	// ErrUnauthenticated: the client has sent neither a token nor a valid certificate.
	ErrUnauthenticated = errors.New("identity: unauthenticated")
	// ErrTokenInvalid: the token is malformed, unknown or not signed by a known key.
	ErrTokenInvalid = errors.New("identity: token is invalid")
	// ErrTokenExpired: the token was valid, but has expired.
	ErrTokenExpired = errors.New("identity: token has expired")
)

// refusedError is one of these errors with the reason.
type refusedError struct {
	kind   error
	detail string
}

func (e *refusedError) Error() string { return e.detail }
func (e *refusedError) Unwrap() error { return e.kind }

func unauthenticated(format string, args ...any) error {
	return &refusedError{ErrUnauthenticated, fmt.Sprintf(format, args...)}
}

func tokenInvalid(why string) error {
	return &refusedError{ErrTokenInvalid, "the token is invalid: " + why}
}

func tokenExpired(at time.Time) error {
	return &refusedError{ErrTokenExpired, "the token expired on " + at.UTC().Format(time.RFC3339) + ": get a new one"}
}

// UnconfirmedError refuses a token that was valid until the server could no longer use its token file
// or its JWT keys. The token may have been revoked since. It wraps ErrTokenInvalid.
type UnconfirmedError struct {
	Principal Principal // whom the token has authenticated
}

func (e *UnconfirmedError) Error() string {
	return "the token may have been revoked, and this server can't use the file that would tell: " +
		"`graven status` names the file"
}

func (e *UnconfirmedError) Unwrap() error { return ErrTokenInvalid }

// Authenticator authenticates the clients of an HTTP server. The zero value refuses every
// client. It is safe for concurrent use.
type Authenticator struct {
	TLS    *TLS    // verifies client certificates; nil: the server accepts none
	Tokens *Tokens // nil: the server accepts none
	JWTs   *JWTs   // nil: the server accepts none
	// ClusterTokens are accepted besides Tokens; see LoadClusterTokens.
	ClusterTokens *Tokens
}

// FileProblems reads the files again, and returns an error for each that is unreadable or invalid.
func (a *Authenticator) FileProblems() []error {
	var all []error
	if a.TLS != nil {
		all = append(all, a.TLS.problem(), a.TLS.revoked.problem())
	}
	if a.ClusterTokens != nil {
		all = append(all, a.ClusterTokens.file.problem())
	}
	if a.Tokens != nil {
		all = append(all, a.Tokens.file.problem())
	}
	if a.JWTs != nil {
		all = append(all, a.JWTs.keys.problem())
	}
	return slices.DeleteFunc(all, func(err error) bool { return err == nil })
}

// Identify returns the client that has sent a request, by its connection (nil without TLS)
// and its Authorization header. If there is a token, it determines the principal, and the
// certificate is ignored; Key is always that of the connection.
//
// Identify verifies the certificate for each request instead of once in the handshake, for
// two reasons: a certificate that expires, is revoked, or loses its authority stops working at
// once, even on an open connection; and a client with a token may use a certificate that no
// authority has signed.
//
// Errors: ErrUnauthenticated, ErrTokenInvalid, ErrTokenExpired.
func (a *Authenticator) Identify(conn *tls.ConnectionState, authorization string) (Principal, error) {
	var chain []*x509.Certificate
	if conn != nil {
		chain = conn.PeerCertificates
	}
	if authorization == "" {
		return a.byCertificate(chain)
	}
	p, err := a.byToken(authorization)
	if err != nil {
		return Principal{}, err
	}
	if len(chain) > 0 {
		p.Key = Thumbprint(chain[0])
	}
	return p, nil
}

func (a *Authenticator) byCertificate(chain []*x509.Certificate) (Principal, error) {
	if len(chain) == 0 || isAnonymous(chain[0]) {
		return Principal{}, unauthenticated("authentication required: present a client certificate of this cluster or a token")
	}
	if a.TLS == nil {
		return Principal{}, unauthenticated("this server accepts no client certificates: use a token")
	}
	p, err := a.TLS.Verify(chain)
	if err != nil {
		return Principal{}, unauthenticated("%v", err)
	}
	return p, nil
}

// byToken recognizes the kind of token by its prefix.
func (a *Authenticator) byToken(authorization string) (Principal, error) {
	scheme, token, _ := strings.Cut(authorization, " ")
	token = strings.TrimSpace(token)
	switch {
	case !strings.EqualFold(scheme, "Bearer") || token == "":
		return Principal{}, tokenInvalid("the header must be Authorization: Bearer TOKEN")
	case strings.HasPrefix(token, TokenPrefix) && a.ClusterTokens != nil && (a.Tokens == nil || a.ClusterTokens.has(token)):
		return a.ClusterTokens.find(token)
	case strings.HasPrefix(token, TokenPrefix) && a.Tokens != nil:
		return a.Tokens.find(token)
	case strings.HasPrefix(token, TokenPrefix):
		return Principal{}, tokenInvalid("this server has no token file")
	case a.JWTs != nil:
		return a.JWTs.find(token)
	case strings.Count(token, ".") == 2:
		return Principal{}, tokenInvalid("this server accepts no JSON Web Tokens")
	}
	return Principal{}, tokenInvalid("it is malformed; create a token with `graven token new`")
}

// Verify verifies a client's certificate chain, whose first certificate is the client's
// own, and returns the principal that it names.
func (t *TLS) Verify(chain []*x509.Certificate) (Principal, error) {
	pool := t.current().pool
	if pool == nil {
		return Principal{}, errors.New("identity: this server can't verify certificates, because it has no file of certificate authorities")
	}
	if err := verifyChain(chain, pool, t.now(), x509.ExtKeyUsageClientAuth); err != nil {
		return Principal{}, fmt.Errorf("identity: client certificate refused: %w", err)
	}
	if err := t.checkCertificate(chain[0]); err != nil {
		return Principal{}, err
	}
	return OfCertificate(chain[0])
}

package identity

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// JWTOptions configure which JSON Web Tokens a server accepts. Keys, Issuer and Audience
// are required.
type JWTOptions struct {
	// Keys is the file with the issuer's public keys, a JSON Web Key Set (RFC 7517). It is
	// read again when it changes. Keys that can't be used are skipped with a warning in the
	// log.
	Keys string
	// Issuer must equal the token's claim "iss"; Audience must be one of its "aud".
	Issuer, Audience string
	// RolesClaim and GroupsClaim are the names of the claims that list roles and groups;
	// graven_roles and graven_groups if empty.
	RolesClaim, GroupsClaim string
	// Leeway is the tolerated difference between the issuer's clock and this one; 1 minute
	// if zero, at most 10 minutes.
	Leeway time.Duration
}

const (
	defaultLeeway = time.Minute
	maxLeeway     = 10 * time.Minute
	maxJWTBytes   = 16 << 10
)

// jwtMethods returns the accepted signature algorithms. Symmetric ones are left out, because
// an attacker could use the public key as their secret, and so is "none".
func jwtMethods() []string {
	return []string{
		jwt.SigningMethodEdDSA.Alg(), jwt.SigningMethodES256.Alg(), jwt.SigningMethodRS256.Alg(),
	}
}

func (o JWTOptions) withDefaults() JWTOptions {
	if o.RolesClaim == "" {
		o.RolesClaim = "graven_roles"
	}
	if o.GroupsClaim == "" {
		o.GroupsClaim = "graven_groups"
	}
	if o.Leeway == 0 {
		o.Leeway = defaultLeeway
	}
	return o
}

func (o JWTOptions) validate() error {
	switch {
	case o.Keys == "" || o.Issuer == "" || o.Audience == "":
		return errors.New("identity: to accept JSON Web Tokens, set the file of the issuer's keys, the issuer (iss) and the audience (aud)")
	case o.Leeway < 0 || o.Leeway > maxLeeway:
		return fmt.Errorf("identity: the leeway is %v, but must be 0 to %v", o.Leeway, maxLeeway)
	}
	return nil
}

// JWTs verifies JSON Web Tokens. It is safe for concurrent use.
type JWTs struct {
	o      JWTOptions
	keys   *watched[[]jwtKey]
	parser *jwt.Parser
}

// LoadJWTs reads the file of keys. If log is nil, it uses slog.Default.
func LoadJWTs(o JWTOptions, log *slog.Logger) (*JWTs, error) {
	return loadJWTs(o, log, time.Now)
}

func loadJWTs(o JWTOptions, log *slog.Logger, now func() time.Time) (*JWTs, error) {
	if log == nil {
		log = slog.Default()
	}
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	keys, err := watch(o.Keys, log, func(text []byte) ([]jwtKey, error) {
		return parseKeys(text, func(why error) {
			log.Warn("a key can't be used and is skipped: tokens signed with it are refused", "file", o.Keys, "key", why)
		})
	})
	if err != nil {
		return nil, err
	}
	return &JWTs{o: o, keys: keys, parser: jwt.NewParser(
		jwt.WithValidMethods(jwtMethods()), jwt.WithIssuer(o.Issuer), jwt.WithAudience(o.Audience),
		jwt.WithExpirationRequired(), jwt.WithLeeway(o.Leeway), jwt.WithTimeFunc(now), jwt.WithStrictDecoding(),
	)}, nil
}

// find verifies a token and returns its principal.
func (j *JWTs) find(token string) (Principal, error) {
	if len(token) > maxJWTBytes {
		return Principal{}, tokenInvalid(fmt.Sprintf("it is longer than %d bytes", maxJWTBytes))
	}
	claims := jwt.MapClaims{}
	file := j.keys.current()
	key := func(t *jwt.Token) (any, error) { return keyOf(t, file.value) }
	if _, err := j.parser.ParseWithClaims(token, claims, key); err != nil {
		return Principal{}, refusal(err, claims)
	}
	p, err := j.principal(claims)
	if err == nil && file.stale {
		return Principal{}, &UnconfirmedError{p}
	}
	return p, err
}

// keyOf returns the key that must have signed the token. The token's header only selects one
// of the known keys; the algorithm is always the key's own.
func keyOf(t *jwt.Token, keys []jwtKey) (any, error) {
	id, _ := t.Header["kid"].(string)
	var fit []jwtKey
	for _, k := range keys {
		if k.alg == t.Method.Alg() && (id == "" || k.id == id) {
			fit = append(fit, k)
		}
	}
	if len(fit) != 1 {
		return nil, fmt.Errorf("%d known keys match its kid %.100q and alg %s, but exactly one must", len(fit), id, t.Method.Alg())
	}
	return fit[0].public, nil
}

// refusal converts an error of the JWT library to one with a text for users.
func refusal(err error, claims jwt.MapClaims) error {
	switch {
	case errors.Is(err, jwt.ErrTokenMalformed):
		return tokenInvalid("it is malformed: it must be a token from `graven token new` or a JSON Web Token")
	case errors.Is(err, jwt.ErrTokenUnverifiable):
		return tokenInvalid("this server has no key of the issuer that matches it")
	case errors.Is(err, jwt.ErrTokenSignatureInvalid):
		return tokenInvalid("its signature does not match the issuer's key, or its algorithm is not EdDSA, ES256 or RS256")
	case errors.Is(err, jwt.ErrTokenInvalidIssuer):
		return tokenInvalid("it is from another issuer (iss)")
	case errors.Is(err, jwt.ErrTokenInvalidAudience):
		return tokenInvalid("it is for another audience (aud)")
	case errors.Is(err, jwt.ErrTokenExpired):
		at, _ := claims.GetExpirationTime()
		if at == nil {
			return tokenInvalid("it has no expiry time (exp)")
		}
		return tokenExpired(at.Time)
	case errors.Is(err, jwt.ErrTokenNotValidYet), errors.Is(err, jwt.ErrTokenUsedBeforeIssued):
		return tokenInvalid("it is not valid yet (nbf): check the clocks of this server and the issuer")
	}
	return tokenInvalid("its claims are invalid: it needs exp, iss, aud and sub")
}

func (j *JWTs) principal(claims jwt.MapClaims) (Principal, error) {
	sub, err := claims.GetSubject()
	if err != nil || CheckName(sub) != nil {
		return Principal{}, tokenInvalid(fmt.Sprintf("its subject (sub) must have 1 to %d letters, digits or ._@:+|=- and begin with a letter or digit", MaxName))
	}
	e := Entry{Principal: Principal{Name: sub, Via: ViaJWT}}
	roles, err := list(claims, j.o.RolesClaim)
	if err != nil {
		return Principal{}, err
	}
	for _, r := range roles {
		e.Principal.Roles = append(e.Principal.Roles, Role(r))
	}
	if e.Principal.Groups, err = list(claims, j.o.GroupsClaim); err != nil {
		return Principal{}, err
	}
	if err := e.check(); err != nil {
		return Principal{}, tokenInvalid(fmt.Sprintf("its roles (claim %s) or groups (claim %s) are invalid: %v", j.o.RolesClaim, j.o.GroupsClaim, err))
	}
	return e.Principal, nil
}

// list returns the strings of a claim that is a list of strings or a single string.
func list(claims jwt.MapClaims, name string) ([]string, error) {
	switch v := claims[name].(type) {
	case nil:
		return nil, nil
	case string:
		return []string{v}, nil
	case []any:
		out := make([]string, len(v))
		for i, x := range v {
			s, ok := x.(string)
			if !ok {
				return nil, tokenInvalid("its claim " + name + " must be a list of strings")
			}
			out[i] = s
		}
		return out, nil
	}
	return nil, tokenInvalid("its claim " + name + " must be a list of strings")
}

package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/go-chi/httprate"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store"
)

// RateWindow is the time window in which requests are counted for Options.RateLimit.
const RateWindow = 10 * time.Second

// refusalsPerMinute is how many requests of one address may fail authentication or
// authorization in a minute before the server answers them with 429.
const refusalsPerMinute = 120

// rolesExtension is the contract's member that lists the roles that may call an operation.
const rolesExtension = "x-roles"

// anybody is the only entry of an operation that needs no authentication.
const anybody = "anybody"

// forbiddenError refuses a client that has none of the roles that may call the operation.
type forbiddenError struct {
	principal identity.Principal
	roles     []identity.Role
}

func (e *forbiddenError) Error() string {
	names := make([]string, 0, len(e.roles)+1)
	for _, r := range e.roles {
		if r != identity.RoleAdmin {
			names = append(names, string(r))
		}
	}
	return fmt.Sprintf("%s may not call this operation: it requires the role %s", e.principal, strings.Join(append(names, string(identity.RoleAdmin)), " or "))
}

// rateError refuses a client that exceeds a rate limit.
type rateError struct{ client string }

func (e *rateError) Error() string {
	return "rate limit exceeded for " + e.client + ": retry later"
}

// readRoles returns the roles that may call each operation. It fails if an operation
// lists none.
func readRoles(doc *openapi3.T) (map[*openapi3.Operation][]identity.Role, error) {
	table := map[*openapi3.Operation][]identity.Role{}
	for path, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			roles, err := rolesOf(op)
			if err != nil {
				return nil, fmt.Errorf("server: contract: %s %s: %w", method, path, err)
			}
			table[op] = roles
		}
	}
	return table, nil
}

// rolesOf returns nil for an operation that needs no authentication.
func rolesOf(op *openapi3.Operation) ([]identity.Role, error) {
	list, _ := op.Extensions[rolesExtension].([]any)
	if len(list) == 0 {
		return nil, errors.New("has no " + rolesExtension + ": list the roles that may call it, or anybody")
	}
	if len(list) == 1 && list[0] == anybody {
		return nil, nil
	}
	var roles []identity.Role
	for _, v := range list {
		name, _ := v.(string)
		role, err := identity.ParseRole(name)
		if err != nil {
			return nil, err
		}
		roles = append(roles, role)
	}
	return roles, nil
}

// limits are the rate limits. A nil limiter means no limit.
type limits struct {
	requests *httprate.RateLimiter // by principal, else by address
	refusals *httprate.RateLimiter // by address
}

func newLimits(perSecond int) limits {
	l := limits{refusals: httprate.NewRateLimiter(refusalsPerMinute, time.Minute)}
	if perSecond > 0 {
		l.requests = httprate.NewRateLimiter(perSecond*int(RateWindow/time.Second), RateWindow)
	}
	return l
}

// exceeds counts the request and reports whether the client is over the limit.
func exceeds(l *httprate.RateLimiter, w http.ResponseWriter, r *http.Request, key string) bool {
	return l != nil && l.OnLimit(w, r, key)
}

// admit authenticates the client, checks its role and rate limit, and puts the principal
// into the context. It runs when the operation is known, but before the request's body
// is read.
func (s *Server) admit(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, err := s.admitted(w, r)
		if err != nil {
			s.fail(w, r, err)
			return
		}
		ctx, stop := s.watchRevocation(ctx, r)
		defer stop()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

func (s *Server) admitted(w http.ResponseWriter, r *http.Request) (context.Context, error) {
	info := infoOf(r)
	address := "the address " + addressOf(r)
	ctx, p, err := s.authorize(r)
	info.principal = p
	s.followCertificate(w, r, err)
	if err != nil {
		if !errors.Is(err, store.ErrJobLost) && !errors.Is(err, store.ErrUnavailable) && exceeds(s.limits.refusals, w, r, address) {
			err = &rateError{address}
		}
		return nil, err
	}
	key := address
	if p.Name != "" {
		key = p.String()
	} else if id := info.params["daemon_id"]; id != "" && r.Method != http.MethodGet {
		key += ", daemon " + id // many daemons may share one address
	}
	if !isHealthCheck(info.route) && exceeds(s.limits.requests, w, r, key) {
		return nil, &rateError{key}
	}
	info.reauthorize = func() error {
		_, _, err := s.authorize(r)
		return err
	}
	return ctx, nil
}

// isHealthCheck reports whether load balancers use the route. Such requests are cheap and
// have no rate limit.
func isHealthCheck(route string) bool { return route == "/healthz" || route == "/readyz" }

// authorize authenticates the client, and checks that one of its roles may call the operation. The
// context has the principal as which the client acts, which differs for the owner of a job.
func (s *Server) authorize(r *http.Request) (context.Context, identity.Principal, error) {
	roles := s.contract.roles[infoOf(r).operation]
	p, err := s.authenticate(r, roles != nil)
	if err != nil {
		return nil, identity.Principal{}, err
	}
	ctx, err := s.enterHosting(r, p)
	if err != nil {
		return nil, p, err
	}
	ctx, acting, err := s.enterJob(ctx, r, identity.From(ctx))
	if err != nil {
		return nil, p, err
	}
	if roles != nil && !slices.ContainsFunc(roles, acting.Is) {
		return nil, p, &forbiddenError{p, roles}
	}
	return identity.With(ctx, acting), p, nil
}

func (s *Server) authenticate(r *http.Request, needed bool) (identity.Principal, error) {
	if s.o.Identities == nil {
		return identity.Principal{Via: identity.ViaNothing}, nil
	}
	if !needed {
		return identity.Principal{}, nil
	}
	conn := r.TLS
	if s.isForeignPage(r) {
		conn = nil
	}
	p, err := s.o.Identities.Identify(conn, r.Header.Get("Authorization"))
	if doubt, ok := errors.AsType[*identity.UnconfirmedError](err); ok && showsAlarms(infoOf(r).route) {
		return doubt.Principal, nil
	}
	return p, err
}

// showsAlarms reports whether a route is open to tokens that may have been revoked. Otherwise a
// cluster that has only tokens could not show the alarm about its token file.
func showsAlarms(route string) bool { return route == "/v1/status" || route == "/metrics" }

// addressOf returns the client's address, taken from the connection and never from a
// header. For IPv6 it is the /64 prefix, because one host can use all addresses in it.
func addressOf(r *http.Request) string {
	at, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	ip := at.Addr().Unmap().WithZone("")
	if ip.Is6() {
		if prefix, err := ip.Prefix(64); err == nil {
			return prefix.String()
		}
	}
	return ip.String()
}

// challenge returns the WWW-Authenticate header of a 401 (RFC 6750).
func challenge(err error) string {
	const scheme = `Bearer realm="graven"`
	switch {
	case errors.Is(err, identity.ErrTokenExpired):
		return scheme + `, error="invalid_token", error_description="expired"`
	case errors.Is(err, identity.ErrTokenInvalid):
		return scheme + `, error="invalid_token"`
	}
	return scheme
}

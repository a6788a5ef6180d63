package identity

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Role gives a principal the right to call certain operations. The API contract lists the
// roles of each operation.
type Role string

// The roles.
const (
	RoleViewer Role = "viewer" // reads everything, changes nothing
	RoleClient Role = "client" // creates logs and writes its own
	RoleDaemon Role = "daemon" // registers one daemon and renews its lease
	RoleAdmin  Role = "admin"  // has the rights of all other roles
)

// HostsGroup is the group of the clients that serve volumes on the cluster's own hosts.
const HostsGroup = "gateways"

// Via says how a principal was authenticated.
type Via string

// The ways of authentication. ViaNothing stands for a server that does not authenticate
// its clients: each of them is an admin.
const (
	ViaNothing     Via = "none"
	ViaCertificate Via = "certificate"
	ViaToken       Via = "token"
	ViaJWT         Via = "jwt"
)

// Principal is the authenticated client of a request.
type Principal struct {
	Name   string   // from the certificate, the token file, or the JWT's subject; "" for ViaNothing
	Roles  []Role   // at least one, except for ViaNothing
	Groups []string // whose members may use the logs that the principal creates
	Via    Via
	// Key is the SHA-256 of the public key (SubjectPublicKeyInfo, DER) of the client's TLS
	// certificate, in lower-case hexadecimal; "" without one.
	Key string
}

// Is reports whether the principal has the role or is an admin.
func (p Principal) Is(role Role) bool {
	return p.Via == ViaNothing || slices.Contains(p.Roles, role) || slices.Contains(p.Roles, RoleAdmin)
}

type principalKey struct{}

// With returns a context that carries the principal.
func With(ctx context.Context, p Principal) context.Context {
	return context.WithValue(ctx, principalKey{}, p)
}

// From returns the context's principal. Without one it returns the zero value, which has no
// rights.
func From(ctx context.Context) Principal {
	p, _ := ctx.Value(principalKey{}).(Principal)
	return p
}

// String returns the name and the roles, for logs and error texts.
func (p Principal) String() string {
	if p.Via == ViaNothing {
		return "an unauthenticated client"
	}
	if p.Name == "" {
		return "a client without a name"
	}
	return fmt.Sprintf("%q (%s)", p.Name, strings.Join(texts(p.Roles), ", "))
}

// In is like From, and also reports whether there is a principal. There is none if the
// program acts on its own, without a request.
func In(ctx context.Context) (Principal, bool) {
	p, ok := ctx.Value(principalKey{}).(Principal)
	return p, ok
}

// Owns reports whether the principal has all rights on a log or a volume with this owner and these groups.
func (p Principal) Owns(owner string, groups []string) bool {
	return p.Is(RoleAdmin) || p.Is(RoleClient) &&
		(owner != "" && owner == p.Name || slices.ContainsFunc(p.Groups, func(g string) bool { return slices.Contains(groups, g) }))
}

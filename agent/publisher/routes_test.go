package publisher

import (
	"testing"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
)

func TestWhichConnectionsNewRoutesEnd(t *testing.T) {
	t.Parallel()
	route := func(owner string, epoch int64) []openapi.ProxyRoute {
		return []openapi.ProxyRoute{{Volume: "v1", Owner: owner, Gateway: &openapi.HostedGateway{Epoch: epoch}}}
	}
	for name, c := range map[string]struct {
		now []openapi.ProxyRoute
		cut bool
	}{
		"no change":          {route("a", 2), false},
		"a newer gateway":    {route("a", 3), true},
		"a server that lags": {route("a", 1), false},
		"a restored etcd":    {nil, false},
		"another owner":      {route("b", 2), true},
	} {
		r, cut := newRoutes("d1", ""), false
		client := nbdproxy.Client{Principal: identity.Principal{Name: "a", Roles: []identity.Role{identity.RoleClient}}}
		r.links[&link{route("a", 2)[0], client, func() { cut = true }}] = true
		if r.set(c.now, nil); cut != c.cut {
			t.Errorf("%s: cut is %v", name, cut)
		}
	}
}

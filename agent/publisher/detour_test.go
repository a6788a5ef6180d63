package publisher

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/nvmehost"
	"github.com/gravenio/graven/test/testport"
	"github.com/gravenio/graven/volume/frontend/nbdproxy"
)

// A proxy blames the gateway only if a peer fails, too.
func TestWhoIsAtFault(t *testing.T) {
	t.Parallel()
	closed := testport.Reserve(t)
	all := []openapi.ProxyRoute{{Volume: "v1", DaemonID: "host", Gateway: &openapi.HostedGateway{Epoch: 1, Address: closed}}}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	peer := newRoutes("peer", "")
	peer.set(all, nil)
	defer wait.Background(t.Context(), func(ctx context.Context) {
		nbdproxy.Serve(ctx, ln, nbdproxy.Options{Volumes: peer, Logger: slog.New(slog.DiscardHandler)})
	})()
	host := openapi.ProxyPeer{DaemonID: "host", Address: closed}
	for name, c := range map[string]struct {
		peers                    []openapi.ProxyPeer
		met, complains, isolated bool
	}{
		"a peer answers":  {[]openapi.ProxyPeer{host, {DaemonID: "peer", Address: ln.Addr().String()}}, true, true, false},
		"no peer answers": {[]openapi.ProxyPeer{host, {DaemonID: "peer", Address: closed}}, true, false, true},
		"none ever has":   {[]openapi.ProxyPeer{host, {DaemonID: "peer", Address: closed}}, false, false, false},
		"no third proxy":  {[]openapi.ProxyPeer{host, {DaemonID: "own", Address: closed}}, true, false, false},
	} {
		var complained atomic.Bool
		r := newRoutes("own", "")
		r.complain = func(_ context.Context, _ *openapi.ProxyRoute, confirmed bool) { complained.Store(confirmed) }
		if r.set(all, []openapi.ProxyPeer{{DaemonID: "peer", Address: ln.Addr().String()}}); c.met {
			r.meetPeer(t.Context(), slog.New(slog.DiscardHandler))
		}
		r.set(all, c.peers)
		_, err := target{r, "v1", nbdproxy.Client{Name: "a", Principal: identity.Principal{Via: identity.ViaNothing}}}.detour(t.Context(), "")
		if err == nil || complained.Load() != c.complains || errors.Is(err, nbdproxy.ErrIsolated) != c.isolated {
			t.Errorf("%s: complained: %v; %v", name, complained.Load(), err)
		}
	}
}

// Without a complaint, the control plane leaves a frozen gateway alone for half a minute.
func TestWaitingHostHasASilentGatewayReported(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("waits for the timeouts of a dial")
	}
	for name, hasMultipath := range map[string]bool{"with multipath": true, "without": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			route := mappedRoute()
			silent := listening(t, func(ctx context.Context, ln net.Listener) { <-ctx.Done(); _ = ln.Close() })
			route.DaemonID, route.Gateway = "host", &openapi.HostedGateway{Epoch: 1, Address: silent}
			peer, own := newRoutes("peer", ""), newRoutes("own", "")
			peer.set([]openapi.ProxyRoute{route}, nil)
			proxy := listening(t, func(ctx context.Context, ln net.Listener) {
				nbdproxy.Serve(ctx, ln, nbdproxy.Options{Volumes: peer, Logger: slog.New(slog.DiscardHandler)})
			})
			var isReported atomic.Bool
			own.complain = func(context.Context, *openapi.ProxyRoute, bool) { isReported.Store(true) }
			own.set([]openapi.ProxyRoute{route}, []openapi.ProxyPeer{{DaemonID: "peer", Address: proxy}})

			o := nvmehost.Options{Host: "nqn.h7", NoMultipath: !hasMultipath}
			o.Subsystem = roster.Subsystem(route.VolumeID, route.Mappings[0].MappingID)
			d := nvmehost.NewDisk(o, portalOf(t, own))
			defer d.Close()
			defer wait.Background(t.Context(), func(ctx context.Context) { _ = d.Put(ctx, 0, 1) })()
			await.Until(t, "the agent has complained", isReported.Load)
		})
	}
}

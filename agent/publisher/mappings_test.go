package publisher

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/nvmehost"
)

// listening returns the address of a listener that serve has until the test ends.
func listening(t *testing.T, serve func(context.Context, net.Listener)) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(wait.Background(t.Context(), func(ctx context.Context) { serve(ctx, ln) }))
	return ln.Addr().String()
}

func portalOf(t *testing.T, r *routes) string {
	t.Helper()
	return listening(t, newPortal(&Options{Logger: slog.New(slog.DiscardHandler)}, r).target.Serve)
}

func mappedRoute() openapi.ProxyRoute {
	m := openapi.AgentMapping{MappingID: uuid.NewString(), HostNqn: "nqn.h7", BlockSizeBytes: 512}
	return openapi.ProxyRoute{Volume: "v1", VolumeID: uuid.NewString(), Mappings: []openapi.AgentMapping{m}}
}

func TestMappingsAreOutdatedWhileTheAPIFails(t *testing.T) {
	t.Parallel()
	var fails atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if fails.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = io.WriteString(w, "{}")
	}))
	defer server.Close()
	api, err := openapi.NewClientWithResponses(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	o, r := &Options{API: api, DaemonID: "d1", Logger: slog.New(slog.DiscardHandler)}, newRoutes("d1", "")
	follow := func(ctx context.Context) { o.follow(ctx, r, newPortal(o, r), func(*openapi.ProxyRoutes) {}) }
	defer wait.Background(t.Context(), follow)()

	m := mappings{routes: r}
	for _, want := range []bool{false, true} {
		_, changed := m.OfHost("nqn.h7")
		fails.Store(!want)
		<-changed
		if m.AreCurrent() != want {
			t.Errorf("the mappings are current: %v, want %v", !want, want)
		}
	}
}

// After an empty list, `nvme connect-all` succeeds without a disk, and nothing repeats it.
func TestDiscoveryFailsUntilTheAgentKnowsTheMappings(t *testing.T) {
	t.Parallel()
	r := newRoutes("d1", "")
	portal := portalOf(t, r)
	want := func(when string, want error) {
		if _, err := nvmehost.Discover(portal, "nqn.h7"); !errors.Is(err, want) {
			t.Errorf("discovery %s: %v, want %v", when, err, want)
		}
	}
	tryAgain := nvmehost.StatusError(nvmewire.ControllerBusy)

	want("before the first routes", tryAgain)
	r.set(nil, nil)
	want("without published volumes", nil)
	all := []openapi.ProxyRoute{mappedRoute()}
	r.set(all, []openapi.ProxyPeer{{DaemonID: "d2"}})
	want("before the agent has its lease, and so is a portal", tryAgain)
	r.set(all, []openapi.ProxyPeer{{DaemonID: "d1"}})
	want("with the lease", nil)
}

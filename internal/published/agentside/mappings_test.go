package agentside

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/internal/test/nvmehost"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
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

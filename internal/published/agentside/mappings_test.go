package agentside

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"

	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/internal/test/nvmehost"
	"github.com/gravenio/graven/internal/wait"
)

// After an empty list, `nvme connect-all` succeeds without a disk, and nothing repeats it.
func TestDiscoveryFailsUntilTheAgentKnowsTheMappings(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := newRoutes("d1", "")
	p := newPortal(&Options{Logger: slog.New(slog.DiscardHandler)}, r)
	defer wait.Background(t.Context(), func(ctx context.Context) { p.target.Serve(ctx, ln) })()

	_, err = nvmehost.Discover(ln.Addr().String(), "nqn.h7")
	if !errors.Is(err, nvmehost.StatusError(nvmewire.ControllerBusy)) {
		t.Errorf("discovery before the first routes: %v, want that the host tries again", err)
	}
	r.set(nil, nil)
	if _, err := nvmehost.Discover(ln.Addr().String(), "nqn.h7"); err != nil {
		t.Errorf("discovery without published volumes: %v", err)
	}
}

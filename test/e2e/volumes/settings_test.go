package volumes

import (
	"net"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

// TestGatewayBySettings: a gateway takes its settings from variables, and serves its disk even if the port for metrics is in use.
func TestGatewayBySettings(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", "128M")
	e2e.Must(t, "volume", "create", "v1", "--size", "64M", "--capacity", "64M", "--api", c.API)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for address, says := range map[string]string{"127.0.0.1:0": `metrics: http://127.0.0.1:\d+/metrics`, taken.Addr().String(): `warning: the gateway serves no metrics .*in use`} {
		socket := filepath.Join(t.TempDir(), "v1")
		gateway := e2e.StartProgram(t, nil, "env", "GRAVEN_API="+c.API, "GRAVEN_SOCKET="+socket, "GRAVEN_METRICS_LISTEN="+address, "graven", "volume", "serve", "v1")
		gateway.Await(t, `is ready at `+socket)
		gateway.Await(t, says)
		gateway.Send(t, syscall.SIGTERM)
		if status := gateway.Exit(t); status != e2e.ExitOK {
			t.Errorf("exit status %d: %s", status, gateway.Stderr())
		}
	}
}

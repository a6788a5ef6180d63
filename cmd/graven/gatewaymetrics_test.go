package main

import (
	"net"
	"path/filepath"
	"syscall"
	"testing"
)

// TestGatewayBySettings: a gateway takes its settings from variables, and serves its disk even if the port for metrics is in use.
func TestGatewayBySettings(t *testing.T) {
	skipShort(t)
	c := startDev(t, t.TempDir(), "--pool-size", "128M", "--ttl", "2s")
	must(t, "volume", "create", "v1", "--size", "64M", "--capacity", "64M", "--api", c.api)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for address, says := range map[string]string{"127.0.0.1:0": `metrics: http://127.0.0.1:\d+/metrics`, taken.Addr().String(): `warning: the gateway serves no metrics .*in use`} {
		socket := filepath.Join(t.TempDir(), "v1")
		gateway := startProgram(t, nil, "env", "GRAVEN_API="+c.api, "GRAVEN_SOCKET="+socket, "GRAVEN_METRICS_LISTEN="+address, "graven", "volume", "serve", "v1")
		gateway.await(t, `is ready at `+socket)
		gateway.await(t, says)
		gateway.signal(t, syscall.SIGTERM)
		if status := gateway.exit(t); status != exitOK {
			t.Errorf("exit status %d: %s", status, gateway.stderr())
		}
	}
}

package main

import (
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// TestGatewayMetricsAddress: what an agent's settings say must not keep a gateway from its disk, nor an agent from its port.
func TestGatewayMetricsAddress(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		env        []string
		file       string
		want, says string
	}{
		"own":                  {env: []string{"GRAVEN_METRICS_LISTEN=127.0.0.1:9100"}, want: "127.0.0.1:9100"},
		"own, agent in file":   {env: []string{"GRAVEN_METRICS_LISTEN=127.0.0.1:9100"}, file: "id: d1\n", want: "127.0.0.1:9100"},
		"own in file":          {file: "metrics-listen: 127.0.0.1:9100\napi: http://127.0.0.1:1\n", want: "127.0.0.1:9100"},
		"agent's":              {env: []string{"GRAVEN_METRICS_LISTEN=127.0.0.1:9100", "GRAVEN_DIR=/d"}, says: "GRAVEN_METRICS_LISTEN: it belongs to an agent, as GRAVEN_DIR does"},
		"agent's in file":      {file: "metrics-listen: 127.0.0.1:9100\nid: d1\n", says: "line 1: it belongs to an agent"},
		"for other machines":   {env: []string{"GRAVEN_METRICS_LISTEN=10.0.0.1:7072"}, says: "must be HOST:PORT on this machine"},
		"another of the agent": {env: []string{"GRAVEN_DIR=/d", "GRAVEN_ID=d1", "GRAVEN_LISTEN=127.0.0.1:1", "GRAVEN_POOL=/p"}},
	} {
		a, cmd, notes := commandNamed(t, "volume serve")
		if tt.file != "" {
			a.Config = filepath.Join(t.TempDir(), "file.yaml")
			writeFile(t, a.Config, tt.file)
		}
		if err := a.ApplySettings(cmd, tt.env); err != nil {
			t.Fatal(err)
		}
		fl := serveFlags{metrics: cmd.Flags().Lookup("metrics-listen").Value.String()}
		if err := fl.ownMetrics(bridge(a)); err != nil || fl.metrics != tt.want || !strings.Contains(notes.String(), tt.says) || tt.says == "" && notes.Len() > 0 {
			t.Errorf("%s: %q, %v, %s; want %q and %q", name, fl.metrics, err, notes, tt.want, tt.says)
		}
	}
	fl := serveFlags{metrics: "10.0.0.1:7072"}
	if err := fl.ownMetrics(&app{}); ui.ExitStatus(err) != ui.ExitUsage {
		t.Errorf("the flag with an address for other machines: %v", err)
	}
}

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
		if status := gateway.exit(t); status != ui.ExitOK {
			t.Errorf("exit status %d: %s", status, gateway.stderr())
		}
	}
}

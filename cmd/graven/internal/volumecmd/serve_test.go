package volumecmd

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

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
		notes, root := &bytes.Buffer{}, &cobra.Command{}
		a := &ui.App{Streams: ui.Streams{Err: notes}}
		cmd, agent := newServe(a), &cobra.Command{Use: "agent"}
		for _, name := range []string{"api", "dir", "id", "listen", "pool"} {
			agent.Flags().String(name, "", "")
		}
		ui.AsSettings(agent.Flags())
		root.AddCommand(cmd, agent)
		if tt.file != "" {
			a.Config = filepath.Join(t.TempDir(), "file.yaml")
			if err := os.WriteFile(a.Config, []byte(tt.file), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := a.ApplySettings(cmd, tt.env); err != nil {
			t.Fatal(err)
		}
		fl := serveFlags{metrics: cmd.Flags().Lookup("metrics-listen").Value.String()}
		if err := fl.ownMetrics(a); err != nil || fl.metrics != tt.want || !strings.Contains(notes.String(), tt.says) || tt.says == "" && notes.Len() > 0 {
			t.Errorf("%s: %q, %v, %s; want %q and %q", name, fl.metrics, err, notes, tt.want, tt.says)
		}
	}
	fl := serveFlags{metrics: "10.0.0.1:7072"}
	if err := fl.ownMetrics(&ui.App{}); ui.ExitStatus(err) != ui.ExitUsage {
		t.Errorf("the flag with an address for other machines: %v", err)
	}
}

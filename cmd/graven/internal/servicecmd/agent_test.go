package servicecmd

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/pmemlog"
)

// TestNoScrubs: 0 turns an agent's own scrubs off, as it does with `graven operator limits`.
func TestNoScrubs(t *testing.T) {
	t.Parallel()
	fl := AgentFlags{
		ID: "d1", Dir: "d1", Media: agent.MediaFile, Durability: string(pmemlog.DurabilityAuto), Listen: "127.0.0.1:0", level: "info",
		Pool: 1, recovered: 1, scrubRate: minScrubRate, createRate: minScrubRate,
	}
	o, err := fl.Options(&ui.App{Endpoints: "http://127.0.0.1:1", Streams: ui.Streams{Err: io.Discard}})
	if err != nil || o.ScrubEvery >= 0 {
		t.Errorf("--scrub-every 0 makes agents scrub every %v, %v", o.ScrubEvery, err)
	}
}

// TestFailedFirstStartLeavesNothing: the next start begins as the first one did, and may choose
// another size and place.
func TestFailedFirstStartLeavesNothing(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	agentCommand := cmdtest.Command(NewAgent)
	busy := taken.Addr().String()
	for want, args := range map[string][]string{
		"--id":                         {},
		"Listen " + busy:               {"--id", "d1", "--listen", busy},
		"MetricsListen " + busy:        {"--id", "d1", "--metrics-listen", busy},
		"--listen":                     {"--id", "d1", "--listen", "127.0.0.1"},
		"--listen: \"127.0.0.1:http\"": {"--id", "d1", "--listen", "127.0.0.1:http"},
		"--api":                        {"--id", "d1", "--api", "http://127.0.0.1:1/?x"},
		"missing.crt":                  {"--id", "d1", "--tls-ca", "missing.crt", "--tls-cert", "missing.crt", "--tls-key", "missing.key"},
		"StoreListen " + busy:          {"--id", "d1", "--store-dir", t.TempDir(), "--store-listen", busy},
		"graven store format":          {"--id", "d1", "--store-dir", t.TempDir()},
		"--store-size: can't be set":   {"--id", "d1", "--store-size", "1G"},
		"--store-listen":               {"--id", "d1", "--store-dir", t.TempDir(), "--store-listen", "10.0.0.1:7073"},
		"--label":                      {"--id", "d1", "--label", "host=a/b"},
		"--pool-size":                  {"--id", "d1", "--pool-size", "2P"},
		"--rdma-addr":                  {"--id", "d1", "--rdma-addr", "0.0.0.0"},
		"Size is 4096 bytes, must be":  {"--id", "d1", "--pool-size", "4K"},
		"exist":                        {"--id", "d1", "--pool", filepath.Join(t.TempDir(), "pool")},
	} {
		dir := filepath.Join(t.TempDir(), "d1")
		var out bytes.Buffer
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // an agent that starts goes on
		status := agentCommand.Run(ctx, append([]string{"agent", "--api", "http://127.0.0.1:1", "--dir", dir}, args...), ui.Streams{Out: &out, Err: &out})
		cancel()
		if status == ui.ExitOK || !strings.Contains(out.String(), want) {
			t.Errorf("%q: exit status %d, %s; want %q", args, status, out.String(), want)
		}
		if left, err := os.ReadDir(dir); !errors.Is(err, fs.ErrNotExist) && len(left) > 0 {
			t.Errorf("%q leaves %v behind", args, left)
		}
	}
}

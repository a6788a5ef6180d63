package main

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// TestFailedDevLeavesTheMediumOpen: the next start may choose another one.
func TestFailedDevLeavesTheMediumOpen(t *testing.T) {
	skipShort(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	dir := t.TempDir()
	if _, errs, status := graven(t, nil, "dev", "--data", dir, "--media", "volatile", "--api", taken.Addr().String()); status != ui.ExitFailed || !strings.Contains(errs, "in use") {
		t.Errorf("exit status %d, %s", status, errs)
	}
	startDev(t, dir, "--media", "file", "--daemons", "1", "--pool-size", smallPool)
}

// TestFailedFirstStartLeavesNothing: the next start begins as the first one did, and may choose another size and place.
func TestFailedFirstStartLeavesNothing(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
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
		status := run(ctx, append([]string{"agent", "--api", "http://127.0.0.1:1", "--dir", dir}, args...), ui.Streams{Out: &out, Err: &out})
		cancel()
		if status == ui.ExitOK || !strings.Contains(out.String(), want) {
			t.Errorf("%q: exit status %d, %s; want %q", args, status, out.String(), want)
		}
		if left, err := os.ReadDir(dir); !errors.Is(err, fs.ErrNotExist) && len(left) > 0 {
			t.Errorf("%q leaves %v behind", args, left)
		}
	}
}

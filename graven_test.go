package graven_test

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/testcluster"
)

// TestMain runs a cluster in this process, which GRAVEN_API names, so that the examples can run as they are.
func TestMain(m *testing.M) {
	os.Exit(testcluster.Main(m, func(c *testcluster.Cluster) error {
		return errors.Join(os.Setenv("GRAVEN_API", c.URL), createLog(context.Background(), "l1"))
	}))
}

func createLog(ctx context.Context, name string) error {
	c, err := graven.Connect(graven.Config{})
	if err != nil {
		return err
	}
	defer c.Close()
	rsp, err := c.API().CreateLogWithResponse(ctx, nil, openapi.CreateLogRequest{
		Name: name, Replicas: 3, CapacityBytes: 1 << 20, Placement: openapi.PlacementRules{Media: openapi.MediaVolatile},
	})
	if err != nil {
		return err
	}
	return openapi.Check(rsp)
}

func TestOpen(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	name := "l" + strings.ToLower(rand.Text()) // the cluster outlasts a repetition of the test
	if err := createLog(ctx, name); err != nil {
		t.Fatal(err)
	}
	l, err := graven.Open(ctx, graven.Config{}, name)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := graven.Open(ctx, graven.Config{}, name); !errors.Is(err, graven.ErrInUse) || !strings.Contains(err.Error(), "Takeover") {
		t.Errorf("a second writer: %v", err)
	}
	lsn, err := l.Append(ctx, []byte("one"))
	if err != nil {
		t.Fatal(err)
	}
	next, err := graven.Open(ctx, graven.Config{Takeover: true, Via: "tcp"}, name)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.Append(ctx, []byte("two")); !errors.Is(err, graven.ErrFenced) {
		t.Errorf("the first writer after that: %v", err)
	}
	_ = l.Close()
	var found []string
	end, err := next.Read(0, func(at uint64, payload []byte) error {
		if at < lsn {
			t.Errorf("a record at %d before the first one, at %d", at, lsn)
		}
		found = append(found, string(payload))
		return nil
	})
	if err != nil || len(found) != 1 || found[0] != "one" || end != next.Committed() {
		t.Errorf("read %q up to %d, %v", found, end, err)
	}
	nothing := func(at uint64, _ []byte) error { t.Errorf("a record at %d", at); return nil }
	if at, err := next.Read(end, nothing); err != nil || at != end {
		t.Errorf("read from the end: %d, %v", at, err)
	}
	if _, err := next.Read(end+1, nothing); err == nil || !strings.Contains(err.Error(), "ends at") {
		t.Errorf("read from beyond the end: %v", err)
	}
	if _, err := next.Append(ctx, []byte("three")); err != nil {
		t.Error(err)
	}
	if err := next.Trim(next.Committed()); err != nil {
		t.Error(err)
	}
	if _, err := next.Read(end, nothing); !errors.Is(err, graven.ErrTrimmed) {
		t.Errorf("read what was trimmed: %v", err)
	}
	if _, err := next.Append(ctx, make([]byte, next.MaxPayload()+1)); !errors.Is(err, graven.ErrTooLarge) {
		t.Errorf("too large a record: %v", err)
	}
	if err := next.Close(); err != nil {
		t.Error(err)
	}
	if _, err := next.Append(ctx, nil); !errors.Is(err, graven.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

func TestConfig(t *testing.T) { // not in parallel: it changes the environment
	file := filepath.Join(t.TempDir(), "graven.yaml")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("api: http://127.0.0.1:1\nvia: tcp\npool-size: 4GiB # a setting of agents\n")
	t.Setenv("GRAVEN_CONFIG", file)
	for what, c := range map[string]struct {
		cfg  graven.Config
		want string // in the error
	}{
		"variables win over the file": {graven.Config{}, ""},
		"a token without TLS":         {graven.Config{API: "http://192.0.2.1:7070", Token: "x"}, "unencrypted"},
		"a token that is none":        {graven.Config{Token: "two words"}, "one word"},
		"no token file":               {graven.Config{TokenFile: file + "x"}, "no such file"},
		"no certificate":              {graven.Config{Cert: file + "x", Key: file + "x"}, "no such file"},
		"an unknown transport":        {graven.Config{Via: "udp"}, "auto, any, tcp or verbs"},
		"polling for too long":        {graven.Config{TCPSpin: time.Hour}, "must be 0 to 1s"},
		"a URL that is none":          {graven.Config{API: "ftp://h"}, "address"},
	} {
		cluster, err := graven.Connect(c.cfg)
		if c.want == "" && err == nil {
			if _, err = cluster.API().GetStatusWithResponse(t.Context()); err == nil {
				cluster.Close()
				continue
			}
		}
		if c.want == "" || err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", what, err, c.want)
		}
	}
	t.Setenv("GRAVEN_TCP_SPIN", "often")
	if _, err := graven.Connect(graven.Config{}); err == nil || !strings.Contains(err.Error(), `GRAVEN_TCP_SPIN is "often"`) {
		t.Errorf("a setting that is no duration: %v", err)
	}
	t.Setenv("GRAVEN_TCP_SPIN", "20us")
	t.Setenv("GRAVEN_NO_DEFERRAL", "maybe")
	if _, err := graven.Connect(graven.Config{}); err == nil || !strings.Contains(err.Error(), `GRAVEN_NO_DEFERRAL is "maybe"`) {
		t.Errorf("a setting that is no switch: %v", err)
	}
	t.Setenv("GRAVEN_NO_DEFERRAL", "yes")
	write("- nothing")
	if _, err := graven.Connect(graven.Config{}); err == nil || !strings.Contains(err.Error(), file) {
		t.Errorf("a broken file: %v", err)
	}
	if c, err := graven.Connect(graven.Config{NoEnvironment: true}); err != nil {
		t.Errorf("without the environment: %v", err)
	} else {
		c.Close()
	}
}

// A program that imports this package gets neither etcd's server nor test tools.
func TestImports(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("go", "list", "-deps", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	for name := range strings.Lines(string(out)) {
		name = strings.TrimSpace(name)
		for _, never := range []string{"go.etcd.io/", "github.com/spf13/", "testing", "github.com/gravenio/graven/store", "github.com/gravenio/graven/server", "goleak", "testscript"} {
			if name == never || strings.HasPrefix(name, never) && strings.Contains(never, "/") {
				t.Errorf("it imports %s", name)
			}
		}
	}
}

// Volumes take the settings of `graven volume serve`, as variables and from both kinds of files.
func TestVolumeSettings(t *testing.T) { // not in parallel: it changes the environment
	dir := t.TempDir()
	for _, c := range []struct{ file, text, want string }{
		{"a.yaml", "copy-rate: 200M\nreplace-after: 1d\nrdma-spin: 50us\n", ""},
		{"b.yaml", "via: tcp\ncollect-rate: fast\n", "line 2"},
		{"c.yaml", "copy-rate: 1K\n", "1MiB or more"},
		{"d.yaml", "rdma-spin: 1h\n", "0 to 1s"},
		{"volume.env", "GRAVEN_VIA=tcp\nGRAVEN_REPLACE_AFTER=soon\n", `GRAVEN_REPLACE_AFTER is "soon"`},
	} {
		path := filepath.Join(dir, c.file)
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Setenv("GRAVEN_CONFIG", path)
		cluster, err := graven.Connect(graven.Config{})
		if err != nil {
			t.Fatalf("%s: a program that uses only logs can't connect: %v", c.file, err)
		}
		_, err = cluster.Volumes()
		if c.want == "" && err != nil || c.want != "" && (!errors.Is(err, graven.ErrInvalid) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", c.file, err, c.want)
		}
		cluster.Close()
	}
}

// A program learns the warnings that the command prints, and its host has the name of the setting.
func TestVolumeWarningsAndHost(t *testing.T) { // not in parallel: it changes the environment
	t.Setenv("GRAVEN_HOSTNAME", "h7")
	var said strings.Builder
	c, err := graven.Connect(graven.Config{Logger: slog.New(slog.NewTextHandler(&said, &slog.HandlerOptions{Level: slog.LevelWarn}))})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.CreateVolume(t.Context(), "warned", 1<<20); err != nil || !strings.Contains(said.String(), "in memory") {
		t.Fatalf("a volume whose log is in memory: %v, and the warnings %q", err, said.String())
	}
	v, err := c.OpenVolume(t.Context(), "warned")
	if err != nil {
		t.Fatal(err)
	}
	if err := c.DeleteVolume(t.Context(), "warned"); !errors.Is(err, graven.ErrInUse) || !strings.Contains(err.Error(), "h7") {
		t.Errorf("delete while it is open: %v, want it in use on h7", err)
	}
	if err := errors.Join(v.Close(), c.DeleteVolume(t.Context(), "warned")); err != nil {
		t.Error(err)
	}
}

func TestSettingsAsCommandsReadThem(t *testing.T) { // not in parallel: it changes the environment
	for _, c := range []struct {
		file, text, warning string
		kind                error
	}{
		{file: "a.yaml", text: "tcp-spin: 20 us\nVIA: TCP\npool-size: 4GiB\n"},
		{file: "a.yaml", text: "via: tcp\nhostnme: h2\n", warning: "line 2: unknown setting hostnme: did you mean hostname?"},
		{file: "a.yaml", text: "colour: red\n", warning: "colour"},
		{file: "a.env", text: "GRAVEN_HOSTNME=h2\nGRAVEN_VIA=tcp\n", warning: "did you mean GRAVEN_HOSTNAME?"},
		{file: "a.env", text: "GRAVEN_OF_MY_PROGRAM=1\nGRAVEN_PORT=1\n"},
		{file: "a.yaml", text: "- nothing", kind: graven.ErrInvalid},
		{file: "a.yaml", text: "tls-ca: missing.pem", kind: graven.ErrInvalid},
		{file: "a.yaml", text: "token-file: missing", kind: graven.ErrInvalid},
	} {
		path := filepath.Join(t.TempDir(), c.file)
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Setenv("GRAVEN_CONFIG", path)
		var said strings.Builder
		cluster, err := graven.Connect(graven.Config{Logger: slog.New(slog.NewTextHandler(&said, nil))})
		if err == nil {
			cluster.Close()
		}
		if !errors.Is(err, c.kind) || !strings.Contains(said.String(), c.warning) || c.warning == "" && said.Len() > 0 {
			t.Errorf("%q: %v, and the warnings %q", c.text, err, &said)
		}
	}
}

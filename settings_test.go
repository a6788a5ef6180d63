package graven_test

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven"
)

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

package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/test/e2e"
)

func TestLabelsHoweverTheyAreTyped(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"a=b c=d", "a=b, c=d;", "a = b c= d", `a="b" c='d'`, "a =b\r\nc=d\n"} {
		if got, err := labels.Parse([]string{text}); err != nil || fmt.Sprint(got) != "map[a:b c:d]" {
			t.Errorf("%q is %v, %v", text, got, err)
		}
	}
	if got, err := labels.Parse([]string{"a= c=d"}); err != nil || fmt.Sprint(got) != "map[a: c:d]" {
		t.Errorf("an empty value: %v, %v", got, err)
	}

	const spaced = `--label room is "main hall": a label has no spaces; write main-hall`
	dir := t.TempDir()
	file := func(name, text string) string {
		e2e.WriteFile(t, filepath.Join(dir, name), text)
		return filepath.Join(dir, name)
	}
	agent := func(more ...string) []string { return append([]string{"agent", "--id", "d1", "--dir", dir}, more...) }
	for _, c := range []struct {
		args []string
		want string
	}{
		{agent("--config", file("map", "label:\n  host: h1\n  room: main hall\n")), spaced + " (--label is set by " + dir},
		{agent("--config", file("key", "label: {my room: hall}\n")), `--label is "my room=hall": a label has no spaces; write my-room=hall`},
		{agent("--config", file("comma", "label: {room: 'main, hall'}\n")), `--label is "room=main, hall": must be KEY=VALUE`},
		{agent("--label", `room="main hall" rack=r1`), spaced},
		{[]string{"daemon", "ls", "--label", "room=main hall"}, spaced},
		{[]string{"place", "--label", "room=main hall"}, spaced},
		{[]string{"log", "create", "l1", "--capacity", "1MiB", "--label", "room=main hall"}, spaced},
		{[]string{"volume", "create", "v1", "--size", "1GiB", "--label", "room=main hall"}, spaced},
		{[]string{"place", "--label", "room"}, `--label is "room": must be KEY=VALUE`},
	} {
		var out bytes.Buffer
		if status := run(t.Context(), append(c.args, "--api", "http://127.0.0.1:1"), ui.Streams{Out: &out, Err: &out}); status != ui.ExitUsage || !strings.Contains(out.String(), c.want) {
			t.Errorf("%q: status %d, %s; want %q", c.args, status, &out, c.want)
		}
	}
}

// A command takes the settings of the gateways from their file, with all that systemd allows there.
func TestConfigIsAnEnvironmentFile(t *testing.T) {
	for _, name := range []string{"AWS_REGION", "GRAVEN_HOSTNAME", "GRAVEN_LOG_LEVEL"} {
		t.Setenv(name, "") // and back afterwards
	}
	t.Setenv("AWS_PROFILE", "own")
	a, cmd, notes := commandNamed(t, "volume serve")
	a.Config = filepath.Join(t.TempDir(), "volume.env")
	e2e.WriteFile(t, a.Config, "# the hosts' API\r\n; another\r\n\r\nGRAVEN_HOSTNAME = \"h 1\"\r\nGRAVEN_LOG_LEVEL=warn\r\nAWS_REGION=r1\r\nAWS_PROFILE=other\r\n")
	if err := a.ApplySettings(cmd, []string{"GRAVEN_LOG_LEVEL=debug"}); err != nil {
		t.Fatal(err)
	}
	flag := func(name string) string { return cmd.Flags().Lookup(name).Value.String() }
	if got := strings.Join([]string{flag("hostname"), flag("log-level"), os.Getenv("AWS_REGION"), os.Getenv("AWS_PROFILE"), notes.String()}, "|"); got != "h 1|debug|r1|own|" {
		t.Errorf("it sets %q", got)
	}
	e2e.WriteFile(t, a.Config, "hostname: h2\n")
	a2, cmd, _ := commandNamed(t, "volume serve")
	a2.Config = a.Config
	if err := a2.ApplySettings(cmd, nil); err == nil || !strings.Contains(err.Error(), "does not end with .env") {
		t.Errorf("YAML with such a name: got %v, want the cause", err)
	}
	if page, err := os.ReadFile("../../docs/operate/manual.md"); err != nil || bytes.Contains(page, []byte("env $(cat")) {
		t.Errorf("manual.md has a shell read such a file: %v", err)
	}
}

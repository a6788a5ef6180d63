package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/test/e2e"
)

// commandNamed is one of a program of its own.
func commandNamed(t *testing.T, name string) (*ui.App, *cobra.Command, *bytes.Buffer) {
	t.Helper()
	var notes bytes.Buffer
	a := &ui.App{Streams: ui.Streams{Err: &notes}}
	cmd, _, err := newRootCommand(a).Find(strings.Fields(name))
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.ParseFlags(nil); err != nil {
		t.Fatal(err)
	}
	return a, cmd, &notes
}

// sampleOf is a value for a flag that is not its default: as people type it, and how
// the flag shows it.
func sampleOf(f *pflag.Flag) (text, shown string) {
	switch f.Value.Type() {
	case "bool":
		return "yes", "true"
	case "int", "int32", "int64", "float64", "percent":
		return "7", "7"
	case "duration":
		return "1d", "24h0m0s"
	case "SIZE":
		return "3MiB", "3MiB"
	case "NUMBER":
		return "3", "3"
	case "PORTS":
		return "127.0.0.1:7-8", "127.0.0.1:7-8"
	case "stringSlice":
		return "a, b", "[a,b]"
	case "stringArray":
		return "k=A, l=b", "[k=A,l=b]"
	}
	return "010", "010"
}

// Every flag of the commands that run for long works by variable and by file.
func TestEveryFlagIsASetting(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"server", "agent", "dev", "volume serve"} {
		_, shape, _ := commandNamed(t, name)
		shape.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
			if f.Name == "help" || f.Name == "takeover" || name == "dev" && f.Name == "api" { // see TestDevListensWhereClientsLook
				return
			}
			text, shown := sampleOf(f)
			a, cmd, _ := commandNamed(t, name)
			if err := a.ApplySettings(cmd, []string{settings.Variable(f.Name) + "=" + text + "\r\n"}); err != nil {
				t.Errorf("%s: %v", settings.Variable(f.Name), err)
			} else if got := cmd.Flags().Lookup(f.Name).Value.String(); got != shown {
				t.Errorf("%s=%s has %s %s be %s, want %s", settings.Variable(f.Name), text, name, f.Name, got, shown)
			}
			a, cmd, _ = commandNamed(t, name)
			a.Config = filepath.Join(t.TempDir(), "file.yaml")
			e2e.WriteFile(t, a.Config, f.Name+": "+text+"\n")
			if err := a.ApplySettings(cmd, nil); err != nil {
				t.Errorf("%s in a file: %v", f.Name, err)
			} else if got := cmd.Flags().Lookup(f.Name).Value.String(); got != shown {
				t.Errorf("%s: %s has %s's be %s, want %s", f.Name, text, name, got, shown)
			}
		})
	}
}

func TestConfigFileHoweverItIsSaved(t *testing.T) {
	t.Parallel()
	const text = "# ours\nid: 010\nlabel:\n  host: h1\n  Row: 1.10\nttl: 2m\n"
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	wide := []byte{0xFF, 0xFE}
	for _, u := range utf16.Encode([]rune(windows)) {
		wide = binary.LittleEndian.AppendUint16(wide, u)
	}
	for name, b := range map[string][]byte{
		"plain": []byte(text), "mark": []byte("\uFEFF" + text), "windows": []byte(windows), "utf-16": wide,
		"json":         []byte(`{"id": "010", "label": {"host": "h1", "Row": "1.10"}, "ttl": "2m"}`),
		"other names":  []byte("ID: 010\n--ttl: 2m\nLabel: host=h1 Row=1.10\n"),
		"shared parts": []byte("id: &n 010\nlabel: [host=h1, {Row: 1.10}]\nttl: 2m\nadvertise: *n\n"),
	} {
		a, cmd, _ := commandNamed(t, "agent")
		a.Config = filepath.Join(t.TempDir(), "file.yaml")
		if err := os.WriteFile(a.Config, b, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := a.ApplySettings(cmd, nil); err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		given, _ := cmd.Flags().GetStringArray(ui.LabelName)
		labels, err := labels.Parse(given)
		if id := cmd.Flags().Lookup("id").Value.String(); err != nil || id != "010" || len(labels) != 2 || labels["host"] != "h1" || labels["Row"] != "1.10" {
			t.Errorf("%s: id %s, labels %v, %v", name, id, labels, err)
		}
	}
}

// TestAgentNamesTheSetting: what only package agent checks is reported with the name and the origin
// of the setting, not with that of a Go field.
func TestAgentNamesTheSetting(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"advertise: h1:http": "error: --advertise: \"h1:http\": port must be 1 to 65535, not \"http\" (--advertise is set by ",
		"label: {host: a/b}": "error: --label: \"host\"=\"a/b\": ",
		"rdma-addr: 0.0.0.0": "error: --rdma-addr",
		"ttl: 500ms":         "error: --ttl is 500ms: must be whole seconds from ",
	} {
		dir := t.TempDir()
		config := filepath.Join(dir, "agent.yaml")
		if err := os.WriteFile(config, []byte(line+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		args := []string{"agent", "--config", config, "--id", "d1", "--dir", dir, "--pool-size", "1MiB", "--api", "http://127.0.0.1:1"}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // an agent that starts goes on
		status := run(ctx, args, ui.Streams{Out: &out, Err: &out})
		cancel()
		if status != ui.ExitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%s: exit status %d, %s; want %q", line, status, out.String(), want)
		}
	}
}

// TestWordsHoweverTheyAreTyped: capital letters, and quotes around the items of a list.
func TestWordsHoweverTheyAreTyped(t *testing.T) {
	t.Parallel()
	a, cmd, _ := commandNamed(t, "agent")
	if err := cmd.ParseFlags([]string{"--media", "File", "--id", "D1"}); err != nil {
		t.Fatal(err)
	}
	env := []string{"GRAVEN_OUTPUT=JSON", "GRAVEN_LOG_LEVEL=WARNING", `GRAVEN_LABEL="host=H1", 'rack=r1' `}
	if err := a.ApplySettings(cmd, env); err != nil {
		t.Fatal(err)
	}
	for flag, want := range map[string]string{"media": "file", "output": "json", ui.LabelName: "[host=H1,rack=r1]", "id": "D1"} {
		if got := cmd.Flags().Lookup(flag).Value.String(); got != want {
			t.Errorf("--%s is %s, want %s", flag, got, want)
		}
	}
	if log, err := ui.NewLogger(io.Discard, "WARNING"); err != nil || log.Enabled(t.Context(), slog.LevelInfo) || !log.Enabled(t.Context(), slog.LevelWarn) {
		t.Errorf("log level WARNING: %v", err)
	}
	err := a.ApplySettings(cmd, []string{"GRAVEN_INSECURE=maybe"})
	if want := `GRAVEN_INSECURE is "maybe": must be yes or no`; err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
}

// TestQuotedItems: quotes around each address, as `docker run --env-file` passes them on.
func TestQuotedItems(t *testing.T) {
	t.Parallel()
	for _, text := range []string{`"http://a:1","http://b:1"`, "'http://a:1', 'http://b:1'", `"http://a:1",http://b:1`} {
		a, cmd, _ := commandNamed(t, "server")
		if err := a.ApplySettings(cmd, []string{"GRAVEN_ETCD_ENDPOINTS=" + text, "GRAVEN_API=" + text}); err != nil {
			t.Fatal(err)
		}
		if got := cmd.Flags().Lookup("etcd-endpoints").Value.String(); got != "[http://a:1,http://b:1]" {
			t.Errorf("GRAVEN_ETCD_ENDPOINTS=%s: %s", text, got)
		}
		if got, err := ui.ParseEndpoints(a.Endpoints); err != nil || !slices.Equal(got, []string{"http://a:1", "http://b:1"}) {
			t.Errorf("GRAVEN_API=%s: %q, %v", text, got, err)
		}
	}
}

// People type a space after a comma.
func TestListFlagWithSpaces(t *testing.T) {
	t.Parallel()
	a := &ui.App{Streams: ui.Streams{Err: t.Output()}}
	cmd, args, err := newRootCommand(a).Find([]string{"server", "--etcd-endpoints", " http://a:1, http://b:2", "--etcd-endpoints", "http://c:3"})
	if err == nil {
		err = cmd.ParseFlags(args)
	}
	if err == nil {
		err = a.ApplySettings(cmd, nil)
	}
	got, _ := cmd.Flags().GetStringSlice("etcd-endpoints")
	if want := []string{"http://a:1", "http://b:2", "http://c:3"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v; want %q", got, err, want)
	}
}

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/test/e2e"
)

// The settings files of the package have every setting, and each default that they show is accepted.
func TestPackageFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	e2e.Must(t, "package-files", dir)
	for _, name := range []string{"man/graven-volume-serve.1.gz", "man/graven-log-append.1.gz", "completion/graven.bash", "completion/_graven"} {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Size() == 0 {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, command := range []string{"server", "agent"} {
		text, err := os.ReadFile(filepath.Join(dir, "etc", command+".yaml"))
		if err != nil {
			t.Fatal(err)
		}
		var lines []string // with all settings that have a value
		for line := range strings.Lines(string(text)) {
			line = strings.TrimPrefix(strings.TrimSpace(line), "# ")
			if name, value, ok := strings.Cut(line, ": "); ok && !strings.ContainsAny(name, " `") && value != "" {
				lines = append(lines, line)
			}
		}
		given, err := settings.Parse([]byte(strings.Join(lines, "\n")), command, nil)
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, strings.Join(lines, "\n"))
		}
		root := newRootCommand(&ui.App{})
		cmd, _, err := root.Find([]string{command})
		if err != nil {
			t.Fatal(err)
		}
		checkSettings(t, cmd, string(text), given)
	}
}

func checkSettings(t *testing.T, cmd *cobra.Command, text string, given map[string]settings.Value) {
	t.Helper()
	cmd.NonInheritedFlags().VisitAll(func(f *pflag.Flag) {
		if ui.IsSetting(f) && f.Name != "check-rdma" && !strings.Contains(text, "\n# "+f.Name+":") && !strings.Contains(text, "\n"+f.Name+":") {
			t.Errorf("%s.yaml lacks %s", cmd.Name(), f.Name)
		}
		if v, ok := given[f.Name]; ok {
			if err := ui.ApplySetting(v, cmd.Flags(), f); err != nil {
				t.Errorf("%s.yaml: %v", cmd.Name(), err)
			}
		}
	})
}

// By default, systemd stops a whole unit when the kernel kills one of its processes for its memory, and signals all of them at once.
func TestAgentUnitOutlivesItsGateways(t *testing.T) {
	t.Parallel()
	unit, err := os.ReadFile("../../deploy/systemd/graven-agent.service")
	if err != nil {
		t.Fatal(err)
	}
	for _, setting := range []string{"OOMPolicy=continue", "KillMode=mixed"} {
		if !strings.Contains(string(unit), "\n"+setting+"\n") {
			t.Errorf("the unit lacks %s", setting)
		}
	}
}

// The agent's unit hides no devices: RDMA cards are found without a setting. Each of these makes systemd deny all others,
// ProtectClock= before version 253.
func TestAgentUnitOpensDevices(t *testing.T) {
	t.Parallel()
	unit, err := os.ReadFile("../../deploy/systemd/graven-agent.service")
	if err != nil {
		t.Fatal(err)
	}
	for _, setting := range []string{"ProtectClock", "PrivateDevices", "DevicePolicy", "DeviceAllow"} {
		if strings.Contains(string(unit), "\n"+setting+"=") {
			t.Errorf("the unit has %s=", setting)
		}
	}
}

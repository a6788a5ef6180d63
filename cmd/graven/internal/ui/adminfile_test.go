package ui

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/internal/settings"
)

func TestAdminFileAppliesUnlessTheUserChooses(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "admin.yaml")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		command, flag, variable string
		applies                 bool
	}{
		{"status", "--local-time", "", true},
		{"serve", "--local-time", "GRAVEN_VIA=tcp", true},
		{"agent", "--local-time", "", false},
		{"dev", "--local-time", "", false},
		{"status", "--api=http://127.0.0.1:1", "", false},
		{"status", "--local-time", "GRAVEN_API=http://127.0.0.1:1", false},
		{"status", "--local-time", "GRAVEN_TOKEN=t", false},
		{"status", "--config=other.env", "", false},
	} {
		root, cmd := &cobra.Command{Use: "graven"}, &cobra.Command{Use: c.command}
		new(App).InitRoot(root)
		root.AddCommand(cmd)
		if err := cmd.ParseFlags([]string{c.flag}); err != nil {
			t.Fatal(err)
		}
		from, err := settings.Locate([]string{c.variable}, "")
		if err != nil {
			t.Fatal(err)
		}
		if from, _ := withAdminFile(from, cmd, file); (from.File == file) != c.applies {
			t.Errorf("%+v: the file is %q", c, from.File)
		}
	}
}

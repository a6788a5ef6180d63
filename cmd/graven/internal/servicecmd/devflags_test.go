package servicecmd

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

func TestDevListensWhereClientsLook(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"": ui.DefaultAPI, "127.0.0.1:7171": "127.0.0.1:7171", "https://localhost:7171/": "localhost:7171",
		"http://10.0.0.9:7070": ui.DefaultAPI, "http://127.0.0.1:1,http://127.0.0.1:2": ui.DefaultAPI,
	} {
		a, root := &ui.App{Streams: ui.Streams{Err: t.Output()}}, &cobra.Command{Use: "graven"}
		a.InitRoot(root)
		cmd := NewDev(a)
		root.AddCommand(cmd)
		if err := cmd.ParseFlags(nil); err != nil {
			t.Fatal(err)
		}
		if err := a.ApplySettings(cmd, []string{"GRAVEN_API=" + text}); err != nil {
			t.Fatal(err)
		}
		fl := devFlags{api: ui.DefaultAPI}
		if fl.listenWhereClientsLook(a); fl.api != want {
			t.Errorf("GRAVEN_API=%s: dev listens on %s, want %s", text, fl.api, want)
		}
	}
}

// What the help suggests for a cluster's data is not a folder that many machines keep in
// memory, unless it says so.
func TestDevSuggestsNoFolderInMemory(t *testing.T) {
	t.Parallel()
	for line := range strings.Lines(NewDev(&ui.App{}).Example) {
		if strings.Contains(line, "/tmp") || strings.Contains(line, "/dev/shm") && !strings.Contains(line, "volatile") {
			t.Error(line)
		}
	}
}

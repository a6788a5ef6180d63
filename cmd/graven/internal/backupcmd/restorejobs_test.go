package backupcmd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

func TestRestoreWarnsIfItCannotHoldItsBackups(t *testing.T) {
	t.Parallel()
	hold := cmdtest.Command(func(a *ui.App) *cobra.Command {
		cmd := &cobra.Command{Use: "hold"}
		r := &restoreOfMany{call: newCall(a, cmd, ""), planned: &plan{}}
		cmd.Run = func(cmd *cobra.Command, _ []string) { r.hold(cmd.Context(), true) }
		return cmd
	})
	flags, share := clusterFlags(t, nil, nil), filepath.Join(t.TempDir(), "share")
	wantWarning := func(when string, want bool) {
		_, said, _ := hold.Output(t, slices.Concat([]string{"hold", "--target", "t"}, flags)...)
		if strings.Contains(said, "warning") != want {
			t.Errorf("%s, the command has said %q", when, said)
		}
	}
	wantWarning("without the target's file", false)

	if err := os.Mkdir(share, 0o700); err != nil {
		t.Fatal(err)
	}
	cmdtest.Command(NewTarget).Must(t, slices.Concat([]string{"target", "init", "t", share}, flags)...)
	wantWarning("with the target", false)

	if err := os.RemoveAll(share); err != nil {
		t.Fatal(err)
	}
	wantWarning("without the target's folder", true)
}

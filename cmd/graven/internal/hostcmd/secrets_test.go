package hostcmd

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/hosttest"
	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/volumes/targetfile"
)

func TestCommandsHandOutSecrets(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for a host's services")
	}
	t.Parallel()
	h, dir := newHost(t, hosttest.NewNetwork(), 1), targetfile.Folder(t.TempDir())
	keys := cmdtest.Command(func(a *ui.App) *cobra.Command {
		return NewMasterKey(a, func() (*machine.Machine, error) { return h.Machine, nil })
	})
	h.cluster.Must(t, append([]string{"cluster", "init"}, h.flags...)...)
	key, _ := targetfile.NewKey()
	if err := dir.Write(&targetfile.File{Name: "far", URL: "/b", StoreID: "1", Identity: key.String()}); err != nil {
		t.Fatal(err)
	}
	has := func(want bool) {
		t.Helper()
		listed := strings.Contains(h.cluster.Must(t, "cluster", "target", "ls", "-o", "json"), `"far"`)
		target, master := h.Has(targetfile.Default.Path("far")), h.Has(masterkey.DefaultFolder.Path("default"))
		if listed != want || target != want || master != want {
			t.Errorf("listed %v, target %v, master key %v", listed, target, master)
		}
	}
	h.cluster.Must(t, "cluster", "target", "add", dir.Path("far"))
	h.cluster.Must(t, "cluster", "target", "add", "far")
	keys.Must(t, "master-key", "create")
	_, _, again := keys.Output(t, "master-key", "create")
	_, _, unconfirmed := h.cluster.Output(t, "cluster", "target", "rm", "far")
	if has(true); again == 0 || unconfirmed == 0 {
		t.Errorf("exit statuses %d and %d", again, unconfirmed)
	}
	h.cluster.Must(t, "cluster", "target", "rm", "far", "--yes")
	keys.Must(t, "master-key", "destroy", "default", "--yes")
	has(false)
}

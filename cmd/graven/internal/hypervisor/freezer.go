package hypervisor

import (
	"errors"
	"net"
	"os"
	"syscall"

	"github.com/coreos/go-systemd/v22/activation"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/volume/gateway/freeze"
)

// NewFreezer returns the command `graven freezer`.
func NewFreezer(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "freezer",
		Short: "Freeze and thaw this host's guests for snapshots",
		Long: `Run the hooks that freeze and thaw this host's guests, when their gateways ask
for it. The freezer runs as root; systemd starts it on demand, as the service
graven-freezer. It first thaws the guests that an earlier freezer has left.
See docs/volumes/freeze.md.`,
		Example: "  graven freezer --hooks /etc/graven/freeze.d",
		Args:    ui.Exactly(),
	}
	var f freeze.Freezer
	cmd.Flags().StringVar(&f.Hooks, "hooks", freeze.DefaultHooks, "`FOLDER` with the hooks")
	cmd.Flags().StringVar(&f.State, "notes", "/run/graven_freezer", "`FOLDER` for the notes about frozen guests")
	path := cmd.Flags().String("freeze-socket", freeze.DefaultSocket, "`PATH` to listen at, unless systemd does")
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if f.Logger, err = ui.NewLogger(a.LogTo(), "info"); err != nil {
			return err
		}
		ln, err := listen(*path)
		if err != nil {
			return err
		}
		return f.Serve(cmd.Context(), ln)
	}
	return cmd
}

// listen takes systemd's socket, or else replaces that of a freezer that has died.
func listen(path string) (net.Listener, error) {
	if given, _ := activation.Listeners(); len(given) > 0 && given[0] != nil { // it never fails
		return given[0], nil
	}
	conn, err := net.Dial("unix", path)
	if err == nil {
		return nil, errors.Join(fault.Invalidf("another freezer listens at %s", path), conn.Close())
	}
	info, _ := os.Lstat(path) // nil if there is no file
	if info != nil && info.Mode()&os.ModeSocket != 0 && errors.Is(err, syscall.ECONNREFUSED) {
		_ = os.Remove(path) // Listen reports a failure
	}
	return net.Listen("unix", path)
}

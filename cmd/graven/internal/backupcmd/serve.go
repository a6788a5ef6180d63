package backupcmd

import (
	"fmt"
	"os"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/manage"
)

// serveHeap is the heap from which Go collects more often: the cached regions, and one that is being fetched.
const serveHeap = 160 << 20

func newServe(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "serve VOLUME[@SNAPSHOT]",
		Short: "Offer a backup as a read-only disk, to copy files out",
		Long: `Offer a backup, or the volume's newest backup, as a read-only disk until
interrupted. Clients use NBD on a unix socket. The command needs the target's
file, but no cluster, and fetches only the parts of the disk that are read.`,
		Example: `  graven backup serve v1@monday
  graven backup serve v1 --targets /media/safe --socket /tmp/v1.sock`,
		Args: ui.Exactly("VOLUME[@SNAPSHOT]"),
	}
	c := newCall(a, cmd, theOnlyTarget)
	socket := cmd.Flags().String("socket", "",
		"`PATH` of the unix socket (default VOLUME@backup.sock in a folder for sockets)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		local, n, err := c.begin(cmd.Context(), args)
		if err != nil {
			return err
		}
		if local == nil {
			return fault.Invalidf("this needs the file %s on this host: copy it there", c.Targets().Path(c.target))
		}
		if a.OwnsProcess && os.Getenv("GOMEMLIMIT") == "" {
			debug.SetMemoryLimit(serveHeap)
		}
		return local.ServeBackup(cmd.Context(), c.target, n, *socket, c.sayServed)
	}
	return cmd
}

func (c *call) sayServed(s manage.ServedBackup) error {
	b, uri := &s.Backup, words.Shell(s.URI)
	return c.ShowValue(map[string]any{"backup": b, "socket": s.Socket, "uri": s.URI}, func(t *ui.Table) {
		t.Row(fmt.Sprintf("backup %s@%s of %s, taken %s, is ready at %s",
			ui.Printable(b.Volume), b.Snapshot, words.Size(b.SizeBytes), t.Stamp(b.TakenAt), s.Socket))
		t.Row("")
		t.Row("kernel", "qemu-nbd --read-only --format raw --connect /dev/nbd0 "+uri)
		t.Row("copy", "nbdcopy "+uri+" disk.raw")
		t.Row("")
		t.Row("Ctrl-C ends it.")
	})
}

package volumecmd

import (
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/manage/jobclient"
)

func newMove(a *ui.App) *cobra.Command {
	var store string
	copyRate := ui.Size(96 << 20)
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "move NAME",
		Short: "Move a volume to another store, while it is used",
		Long: `Move all data of a volume to another store: from a folder or S3 to the daemons'
disks, or in the other direction. Guests keep running, and the snapshots move,
too. The command waits until the volume's objects have been removed from the
former store.

The volume's gateway copies the data, so it must reach both stores. If the
command is interrupted, the gateway continues. A volume that no gateway serves
is opened for this; a gateway that starts meanwhile takes the move over.

To cancel a move, move the volume back. A clone shares objects with its origin,
so flatten the clone before you move either volume.

If the store itself has moved there, with all volumes in it, the command only
records its new place, as ` + "`graven volume set`" + ` does.`,
		Example: `  graven volume move v1 --store cluster://  # to the daemons' disks
  graven volume move v1 --store s3://volumes?endpoint=https://s3.example.com
  graven volume move v1 --store /mnt/nfs/volumes`,
		Args: ui.Exactly("NAME"),
	}
	f := cmd.Flags()
	f.StringVar(&store, "store", "", "`FOLDER` or S3 URL to move the volume to, or cluster:// for the daemons' disks")
	f.Var(&copyRate, "copy-rate", "how fast data are copied if no gateway serves the volume, in bytes a second")
	transport.Register(f, verbs.Auto)
	var job jobFlags
	job.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if store == "" {
			return fault.Invalidf("--store is missing: say to where the volume shall move, such as --store cluster://")
		}
		if err := checkRate("--copy-rate", copyRate); err != nil {
			return err
		}
		if job.noWait {
			url, err := jobclient.StoreURL(store)
			if err != nil {
				return fault.Invalidf("--store: %s", err)
			}
			return job.leave(cmd.Context(), a, openapi.JobRequest{Kind: openapi.JobMove, Volume: args[0], Store: url, BytesPerSecond: int64(copyRate)})
		}
		o, err := a.VolumeOptions(transport)
		if err != nil {
			return err
		}
		o.CopyRate = int64(copyRate)
		m, err := a.VolumesWith(o)
		if err != nil {
			return err
		}
		r, err := m.WithJobs().Move(cmd.Context(), args[0], store)
		if err != nil {
			return err
		}
		return a.ShowValue(map[string]any{"volume": r.Volume, "store": r.Store}, func(t *ui.Table) {
			t.Row("volume", r.Volume)
			t.Row("store", r.Store.URL)
		})
	}
	return cmd
}

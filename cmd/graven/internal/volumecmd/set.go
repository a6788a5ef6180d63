package volumecmd

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/volume/manage"
)

func newSet(a *ui.App) *cobra.Command {
	var store string
	var block blockSize
	var copies ui.CopyCount
	var fl ui.OwnerFlags
	cmd := &cobra.Command{
		Use:   "set NAME",
		Short: "Change a volume's block size, its copies, its store's place, or its owner",
		Long: `Change a volume's record.

--store is another address or path of its store, after the store was moved there
with all its objects. The command checks that it is the same store. A gateway
that serves the volume uses the new place from its next start on. To copy a
store, stop the gateway first. To have a gateway copy a volume to another store,
use ` + "`graven volume move`" + `.

--block-size is the logical block size of the disk that ` + "`graven volume attach`" + `
makes. Detach the volume and stop its gateway first. The data stays as it is.
A partition table is only found with the block size for which it was made.

--copies is how many copies the volume has on the daemons' disks. A copy is
added or removed in the background, while the volume is used.

--owner and --group are the client and the groups that may serve, change and
delete the volume. Only its owner and admins may change them.`,
		Example: `  graven volume set v1 --store s3://volumes?endpoint=https://s3.new.example.com
  graven volume set v1 --store /mnt/new/volumes
  graven volume set v1 --block-size 512
  graven volume set v1 --copies 3
  graven volume set v1 --group gateways  # all members may serve it
  graven volume set v1 --owner vm-h2`,
		Args: ui.Exactly("NAME"),
	}
	cmd.Flags().StringVar(&store, "store", "", "`FOLDER` or S3 URL to which the store has moved")
	cmd.Flags().Var(&block, "block-size", "logical block size of the disk when it is attached, 512 or 4096")
	cmd.Flags().Var(&copies, "copies", "copies on the daemons' disks, 2 or 3")
	fl.Register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		owner, err := fl.Request(cmd.Flags())
		if err != nil {
			return err
		}
		if store == "" && owner == nil && block == 0 && copies == 0 {
			return fault.Invalidf("--copies, --block-size, --store, --owner or --group is missing: say what to change")
		}
		m, err := a.Volumes(ui.TransportFlags{})
		if err != nil {
			return err
		}
		r, err := m.Set(cmd.Context(), args[0], manage.SetOptions{Store: store, BlockSize: int32(block), Copies: int32(copies), Owner: owner})
		if err != nil {
			return err
		}
		v := &r.Record
		result := map[string]any{
			"volume": v.Name, "store": v.Stores[0], "owner": v.Log.Owner, "groups": v.Log.Groups, "block_size_bytes": cmp.Or(v.BlockSizeBytes, apicall.FormerBlockSize),
		}
		if v.WantedCopies != 0 {
			result["wanted_copies"] = v.WantedCopies
		}
		return a.ShowValue(result, func(t *ui.Table) {
			t.Row("volume", v.Name)
			if block != 0 {
				t.Row("block size", v.BlockSizeBytes)
			}
			t.Row("store", v.Stores[0].URL)
			if copies != 0 {
				t.Row("copies", v.WantedCopies)
			}
			if v.Log.Owner != "" {
				t.Row("owner", ui.OwnerText(&v.Log))
			}
		})
	}
	return cmd
}

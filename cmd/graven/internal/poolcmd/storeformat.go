package poolcmd

import (
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/copies"
)

// NewStore returns the command `graven store`.
func NewStore(a *ui.App) *cobra.Command {
	return ui.Group("store", "Prepare and drain store disks, and list the volumes in a store", "",
		newStoreDrain(a), newStoreUndrain(a), newStoreForget(a), newStoreFormat(a), newStoreLs(a), newStoreRelease(a), newStoreRemove(a))
}

func newStoreRelease(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:   "release DIR",
		Short: "Release a lost daemon's store disk for use by another agent",
		Long: `Release the store disk of a lost daemon, so that another agent can use it. The
copies of volumes stay on the disk, and gateways find them when the new agent
has started with --store-dir.

Use the disk itself: an older image of the disk lacks the newer writes.`,
		Example: `  graven store release /mnt/disk1`,
		Args:    ui.Exactly("DIR"),
		RunE: func(_ *cobra.Command, args []string) error {
			dir, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}
			id, err := copies.Release(dir)
			if err != nil {
				return err
			}
			return showDisk(a, storeDisk{DiskID: id, Dir: dir})
		},
	}
}

// showDisk shows a disk that an agent can use now.
func showDisk(a *ui.App, d storeDisk) error {
	return a.ShowValue(d, func(t *ui.Table) {
		t.Row("disk", d.DiskID+" in "+d.Dir)
		t.Row("use it with", "graven agent --store-dir "+words.Shell(d.Dir))
	})
}

func newStoreFormat(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:   "format DIR",
		Short: "Prepare an empty folder as a store disk",
		Long: `Prepare an empty folder as a store disk, in which an agent with --store-dir
keeps copies of volumes. Mount a dedicated file system at the folder. The agent
then notices when that file system is not mounted, and does not write to the
underlying disk.

Run the command as the agent's user. It never changes a folder that is not
empty.`,
		Example: `  graven store format /var/lib/graven/store
  sudo -u graven graven store format /mnt/disk1`,
		Args: ui.Exactly("DIR"),
		RunE: func(_ *cobra.Command, args []string) error {
			dir, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}
			id, err := copies.Format(dir)
			if err != nil {
				return err
			}
			return showDisk(a, storeDisk{DiskID: id, Dir: dir})
		},
	}
}

// storeDisk is the output of `store format` and `store release`.
type storeDisk struct {
	DiskID string `json:"disk_id"`
	Dir    string `json:"dir"`
}

package main

import (
	"errors"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/volume/copies"
)

func newStoreCommand(a *ui.App) *cobra.Command {
	return ui.Group("store", "Prepare store disks, and list the volumes in a store", "", newStoreFormat(a), newStoreLs(a), newStoreRelease(a), newStoreRemove(a))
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
		t.Row("use it with", "graven agent --store-dir "+ui.ShellWord(d.Dir))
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

// storeDiskFlags are the flags of an agent's disk for copies of volumes.
type storeDiskFlags struct {
	dir, listen, advertise string
	size                   ui.Size
}

func (fl *storeDiskFlags) register(f *pflag.FlagSet) {
	f.StringVar(&fl.dir, "store-dir", "", "`FOLDER` for copies of volumes (default none)")
	f.Var(&fl.size, "store-size", "maximum space for copies of volumes (default the size of the file system)")
	f.StringVar(&fl.listen, "store-listen", "", "`HOST:PORT` to serve copies of volumes on (default the host of --listen, port "+agent.DefaultStorePort+")")
	f.StringVar(&fl.advertise, "store-advertise", "", "`HOST` or HOST:PORT at which gateways reach the copies of volumes (default that of --advertise)")
}

func (fl *storeDiskFlags) set(o *agent.Options) {
	o.StoreDir, o.StoreSize, o.StoreListen, o.StoreAdvertise = fl.dir, int64(fl.size), fl.listen, fl.advertise
}

// storeDisk checks the agent's disk for copies of volumes.
func (d *doctor) storeDisk(dir string, fl *storeDiskFlags) {
	const check = "store disk"
	if agent.CreatesStore(dir, fl.dir) {
		d.ok(check, "the agent will create %s", fl.dir)
		return
	}
	switch err := copies.Examine(fl.dir, copies.Options{Size: uint64(fl.size)}); {
	case errors.Is(err, copies.ErrInUse):
		d.ok(check, "%s is in use by a running agent", fl.dir)
	case err != nil:
		d.fail(check, err, "")
	default:
		d.ok(check, "%s", fl.dir)
	}
}

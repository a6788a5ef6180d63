package main

import (
	"errors"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/volume/copies"
)

func newStoreCommand(a *app) *cobra.Command {
	return group("store", "Prepare store disks, and list the volumes in a store", "", newStoreFormat(a), newStoreLs(a), newStoreRelease(a), newStoreRemove(a))
}

func newStoreRelease(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "release DIR",
		Short: "Let another agent have the disk of a lost one, with its copies",
		Long: `Let another agent have the disk of a lost one. The copies of volumes stay on it,
and gateways find them there when that agent has started with --store-dir.

Use the disk itself: an older image of it lacks what was written since.`,
		Example: `  graven store release /mnt/disk1`,
		Args:    exactly("DIR"),
		RunE: func(_ *cobra.Command, args []string) error {
			dir, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}
			id, err := copies.Release(dir)
			if err != nil {
				return err
			}
			return a.showDisk(storeDisk{DiskID: id, Dir: dir})
		},
	}
}

// showDisk shows a disk that an agent can use now.
func (a *app) showDisk(d storeDisk) error {
	return a.showValue(d, func(t *table) {
		t.row("disk", d.DiskID+" in "+d.Dir)
		t.row("use it with", "graven agent --store-dir "+shellWord(d.Dir))
	})
}

func newStoreFormat(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "format DIR",
		Short: "Make an empty folder a disk for copies of volumes",
		Long: `Make an empty folder a disk for copies of volumes. An agent uses it with
--store-dir. The folder should be on a file system of its own, which is mounted
there. Then the agent notices when it is not mounted, and writes nothing to the
disk below.

Run it as the user that runs the agent. A folder with something in it is never
changed.`,
		Example: `  graven store format /var/lib/graven/store
  sudo -u graven graven store format /mnt/disk1`,
		Args: exactly("DIR"),
		RunE: func(_ *cobra.Command, args []string) error {
			dir, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}
			id, err := copies.Format(dir)
			if err != nil {
				return err
			}
			return a.showDisk(storeDisk{DiskID: id, Dir: dir})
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
	size                   size
}

func (fl *storeDiskFlags) register(f *pflag.FlagSet) {
	f.StringVar(&fl.dir, "store-dir", "", "`FOLDER` for copies of volumes (default none)")
	f.Var(&fl.size, "store-size", "what the copies of volumes may take (default what the file system has)")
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

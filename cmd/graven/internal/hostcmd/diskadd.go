package hostcmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
)

func (a app) newDiskAdd() *cobra.Command {
	return a.onDisk(&cobra.Command{
		Use:   "add FOLDER",
		Short: "Keep copies of volumes on another disk of this host",
		Long: `Make the disk that is mounted at FOLDER a store disk of this host. The folder
must be empty, or be a store disk, such as that of a lost host: its copies stay.
For a device, the command prints how to format and mount it.

The command restarts the agent, which moves the gateways of published volumes.
Repeat the command if it was interrupted. It also cancels the disk's removal.`,
		Example: `  graven cluster disk add /srv/disk2`,
	}, (*diskChange).add)
}

func (c *diskChange) add(ctx context.Context, path string) error {
	d, err := c.local.ExamineDisk(path)
	if err != nil {
		return err
	}
	isServed := d.InUse && checkServes(&c.daemon, d.Dir) == nil
	if d.InUse && !d.Listed && !isServed {
		return fault.WithHint(fmt.Errorf("another process has the store disk %s open", d.Dir), "stop that agent, and repeat the command")
	}
	if err := c.checkNoTwin(ctx, d); err != nil {
		return err
	}
	if err := c.local.AddDisk(ctx, d); err != nil {
		return err
	}
	if !isServed || !d.Listed {
		if err := c.restartAgent(ctx, d.Dir); err != nil {
			return err
		}
	}
	if d.Shares != "" {
		ui.Note(c.Err, "warning: %s is on the file system of the store disk %s, whose free space now counts twice; is its disk mounted?", d.Dir, d.Shares)
	}
	disk := diskIn(&c.daemon, d.Dir)
	if disk.Volatile {
		ui.Note(c.Err, "warning: %s is on %s, so it loses its copies then; is its disk mounted?", d.Dir, disk.Place)
	}
	if disk.Draining {
		return c.setDraining(ctx, disk, false)
	}
	return nil
}

// checkNoTwin refuses an image of a disk that works elsewhere.
func (c *diskChange) checkNoTwin(ctx context.Context, d machine.Disk) error {
	list, err := ui.AllItems[openapi.DaemonList](func(from *string, limit *int32) (openapi.Response, error) {
		return c.client.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{Continue: from, Limit: limit})
	})
	for _, other := range list.Items {
		for _, disk := range apicall.DisksOf(&other) {
			isElsewhere := other.DaemonID != c.daemon.DaemonID || disk.Dir != d.Dir
			if disk.DiskID == d.ID && isElsewhere && disk.Error == "" && other.State != openapi.DaemonDown {
				return fault.WithHint(fmt.Errorf("%s has the store disk that daemon %s uses in %s", d.Dir, other.DaemonID, ui.Printable(disk.Dir)),
					"if you have just moved the disk, repeat the command in a minute; an image of a disk can't be added")
			}
		}
	}
	return err
}

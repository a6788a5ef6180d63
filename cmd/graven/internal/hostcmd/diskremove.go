package hostcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

func (a app) newDiskRemove() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "remove FOLDER",
		Aliases: []string{"rm"},
		Short:   "Move all copies off a disk of this host, and stop using it",
		Long: `Move all copies off a store disk of this host, restart the agent without the
disk, and remove it from the cluster's list. You can then unmount it. The
command waits until other disks have the copies, and says why if no disk can
take them.

Repeat the command if it was interrupted, or keep the disk with
` + "`graven cluster disk add`.",
		Example: `  graven cluster disk remove /srv/disk1`,
	}
	var timeout time.Duration
	ui.TimeoutFlag(cmd.Flags(), &timeout)
	return a.onDisk(cmd, func(c *diskChange, ctx context.Context, path string) error {
		ctx, cancel := ui.WithTimeout(ctx, timeout)
		defer cancel()
		dir, err := c.folderOf(path)
		if dir == "" {
			return err
		}
		return c.remove(ctx, dir)
	})
}

// folderOf returns a disk's folder as the settings or the cluster name it, or "" for a disk that is removed already.
func (c *diskChange) folderOf(path string) (string, error) {
	dirs, err := c.local.StoreDirs()
	if err != nil {
		return "", err
	}
	for _, disk := range apicall.DisksOf(&c.daemon) {
		if !slices.Contains(dirs, disk.Dir) {
			dirs = append(dirs, disk.Dir)
		}
	}
	if slices.Contains(dirs, path) { // without a look at a disk that may hang
		return path, nil
	}
	if i := slices.IndexFunc(dirs, func(dir string) bool { return machine.SameFolder(dir, path) }); i >= 0 {
		return dirs[i], nil
	}
	if machine.IsStoreDisk(path) {
		ui.Note(c.Err, "note: this host does not use %s any more", path)
		return "", nil
	}
	return "", fault.WithHint(fault.Invalidf("%s is no store disk of this host, which has %s", path, cmp.Or(ui.Printable(words.List(dirs)), "none")), "name the disk's folder, on the disk's host")
}

func (c *diskChange) remove(ctx context.Context, dir string) error {
	if err := c.drain(ctx, dir); err != nil {
		return err
	}
	if err := c.local.RemoveDisk(ctx, dir); err != nil {
		return err
	}
	if err := c.restartAgent(ctx); err != nil {
		return err
	}
	disk := diskIn(&c.daemon, dir)
	if disk == nil {
		return nil
	}
	if disk.UnlistedCount > 0 {
		ui.Note(c.Err, "note: the disk keeps copies that no volume lists; see `graven store ls %s` before you erase it", words.Shell(dir))
	}
	_, err := apicall.Checked(c.client.ForgetDiskWithResponse(ctx, c.daemon.DaemonID, max(1, disk.Number)))
	if openapi.IsProblem(err, openapi.ProblemNotFound) { // an answer was lost
		return nil
	}
	return err
}

// drain waits until no volume has a copy on a disk. A disk that works must also have deleted the copies that have moved.
func (c *diskChange) drain(ctx context.Context, dir string) error {
	disk := diskIn(&c.daemon, dir)
	if disk == nil {
		return nil
	}
	if err := c.setDraining(ctx, disk, true); err != nil {
		return err
	}
	_, err := c.AwaitDrain(ctx, c.client, ui.Drain{
		DaemonID: c.daemon.DaemonID, Name: "store disk " + dir,
		Hint: "repeat the command to go on, or keep the disk with `graven cluster disk add " + words.Shell(dir) + "`",
		State: func(d *openapi.Daemon) ui.DrainState {
			switch now := diskIn(d, dir); {
			case now == nil:
				return ui.DrainState{Empty: true}
			case now.VolumeCount > 0 || !now.Draining:
				return ui.DrainState{HasCopies: true, Undrained: !now.Draining, Left: fmt.Sprintf("%s: the copies of %s have to move to disks with room", dir, words.Count(uint64(now.VolumeCount), "volume"))}
			default:
				return ui.DrainState{Empty: now.CopyCount <= now.UnlistedCount || checkServes(d, dir) != nil, Left: dir + ": the agent deletes the copies that have moved"}
			}
		},
	})
	return err
}

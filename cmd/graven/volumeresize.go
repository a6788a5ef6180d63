package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

func newVolumeResize(a *app) *cobra.Command {
	var shrink, yes bool
	var vm guestFlags
	fl := serveFlags{replaceAfter: defaultReplaceAfter}
	cmd := &cobra.Command{
		Use:   "resize NAME SIZE",
		Short: "Grow or shrink a volume",
		Long: `Grow a volume, even while it is in use. The new space reads as zeroes. Then
enlarge the partition and the file system in the guest.

Clients that connect from then on see the new size. To tell a running guest, run
the command on its host, with --qmp or --domain; a guest that libvirt has
started with Graven's hook is found without them. Its disk must have a
reconnect-delay, because QEMU learns a size only when it connects. An attached
disk gets the new size if you run this command or ` + "`graven volume attach`" + ` on its
host.

With --shrink, the disk can become smaller: all data beyond the new end is lost,
except in snapshots. Shrink the file system first, and stop the guest and the
volume's gateway.

A volume that no gateway serves is opened for this, so its store must be
reachable from this host.`,
		Example: `  graven volume resize v1 20GiB
  graven volume resize v1 20GiB --qmp /run/vm1.qmp
  graven volume resize v1 20GiB --domain vm1
  graven volume resize v1 10GiB --shrink
  graven volume resize v1 10GiB --shrink --yes  # in a script`,
		Args: exactly("NAME", "SIZE"),
	}
	cmd.Flags().BoolVar(&shrink, "shrink", false, "allow a smaller size")
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask")
	vm.register(cmd.Flags())
	fl.way.register(cmd.Flags(), verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		to, err := parseVolumeSize(args[1])
		if err != nil {
			return err
		}
		c, err := a.snapshotsOf(ctx, fl, args[0])
		if err != nil {
			return err
		}
		if err := c.mayResize(to, shrink); err != nil {
			return err
		}
		if int64(to) < c.volume.SizeBytes && !yes {
			if err := c.confirmShrink(ctx, to); err != nil {
				return err
			}
		}
		if err := c.resizeFor(ctx, &vm, to); err != nil {
			return err
		}
		return a.showValue(map[string]any{"volume": c.volume.Name, "size_bytes": to}, func(t *table) {
			t.row("volume", c.volume.Name)
			t.row("size", humanSize(to))
		})
	}
	return cmd
}

// parseVolumeSize reads the size of a disk from an argument.
func parseVolumeSize(text string) (size, error) {
	bytes, err := parseSize(text)
	if err != nil {
		return 0, usagef("the size is %q: %s", text, err)
	}
	if bytes < 4096 && fmt.Sprint(bytes) == text {
		return 0, usagef("the size %s has no unit: write %sGiB, for example", text, text)
	}
	return size(bytes), checkVolumeSize("the size", size(bytes))
}

// checkVolumeSize says what is wrong with the size of a disk, which the user knows as what.
func checkVolumeSize(what string, bytes size) error {
	if bytes < 4096 || bytes%4096 != 0 || bytes > 16<<40 {
		return usagef("%s is %s: must be a multiple of 4KiB, from 4KiB to %s", what, &bytes, largestDisk())
	}
	return nil
}

func (c *snapshots) mayResize(to size, shrink bool) error {
	v, now := &c.volume, size(c.volume.SizeBytes)
	switch {
	case to < now && !shrink:
		return withHint(fmt.Errorf("volume %s has %s, and %s is smaller", v.Name, humanSize(now), humanSize(to)),
			"name the new size of the whole disk; to make it smaller and lose what lies beyond, add --shrink")
	case to < now && v.Log.Writer != nil && v.Log.Writer.Name == commandName:
		return inCommand(v)
	case to < now && v.State == openapi.VolumeServed && v.Log.Writer != nil:
		return withHint(fmt.Errorf("volume %s is served by %s since %s, and can't shrink meanwhile", v.Name, writerText(v.Log.Writer), stamp(v.Log.Writer.Since)),
			"shrink the file system in the guest, stop the guest, then that gateway")
	case to < now:
		return mayRewrite(v, "")
	}
	return nil
}

func (c *snapshots) confirmShrink(ctx context.Context, to size) error {
	if !isTerminal(c.in) {
		return usagef("shrinking a volume needs a confirmation: run the command at a terminal, or with --yes")
	}
	note(c.err, "This shrinks the disk %s from %s to %s. What lies beyond is lost, except in snapshots.", c.volume.Name, humanSize(c.volume.SizeBytes), humanSize(to))
	return c.confirmTo(ctx, "shrink it", "changed", "volume's name", c.volume.Name)
}

// resizeFor resizes the disk, and tells its guest if there is a way to that. The guest is told again if the disk has the size already.
func (c *snapshots) resizeFor(ctx context.Context, vm *guestFlags, to size) error {
	guest, err := vm.find(ctx, &c.volume)
	switch {
	case err != nil:
		return err
	case guest != nil:
		defer guest.close()
		if err := c.resize(ctx, to, true); err != nil {
			return err
		}
		return guest.grow(ctx, to)
	case int64(to) == c.volume.SizeBytes:
		note(c.err, "Volume %s has %s already. Nothing was changed.", c.volume.Name, humanSize(to))
		return nil
	}
	if err := c.resize(ctx, to, false); err != nil {
		return err
	}
	attached, err := c.growAttached(ctx, c.volume.Name, c.volume.VolumeID)
	if !attached && c.volume.State == openapi.VolumeServed {
		note(c.err, "Clients that connect from now on see the new size. To tell a running guest, repeat the command on its host with --qmp or --domain: QEMU learns a size only when it connects.")
	}
	return err
}

func (c *snapshots) resize(ctx context.Context, to size, reconnect bool) error {
	if c.volume.State == openapi.VolumeServed {
		_, err := checked(c.api.ResizeVolumeWithResponse(ctx, c.volume.VolumeID, openapi.ResizeVolumeRequest{SizeBytes: int64(to), Reconnect: reconnect}))
		if !openapi.IsProblem(err, openapi.ProblemNotServed) {
			return c.explain(olderServer(err), "")
		}
		c.volume.State = openapi.VolumeIdle
	}
	c.rewrites = int64(to) < c.volume.SizeBytes
	return c.open(ctx, "", func(v *volume.Volume) error {
		if size(v.Size()) > to && int64(to) > c.volume.SizeBytes { // the control plane did not know its size
			return errors.New("the disk is larger than its record says: repeat the command")
		}
		return v.Resize(ctx, uint64(to))
	})
}

// largestDisk is the limit on a volume's size, as users write it.
func largestDisk() string { return new(size(format.MaxSize)).String() }

package volumecmd

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/attach"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/frontend/kernel"
)

func newAttach(a *ui.App) *cobra.Command {
	var o attach.Options
	var foreground bool
	cmd := &cobra.Command{
		Use:   "attach NAME",
		Short: "Attach a volume to this host as a block device",
		Long: `Attach a volume to this host as a block device, and print the device. File
systems on the device survive a crash, an upgrade or a replacement of the
gateway: their requests wait for the next gateway. Run the command as root.

The command starts the services graven-volume@NAME and graven-disk@NAME. If
you have started the gateway by hand, it starts a process in the background
instead, which keeps the disk.

If the volume is already attached, the command updates the device to the
volume's size, and prints the device again.`,
		Example: `  graven volume attach v1
  mkfs.ext4 "$(graven volume attach v1)"
  graven volume attach v1 --driver nbd
  graven volume attach v1 --socket /run/user/1000/graven/v1.sock`,
		Args: ui.Exactly("NAME"),
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.Drivers, "driver", []string{kernel.Ublk, kernel.NBD}, "the kernel's `DRIVERS` to try, in this order, also at the next boot; before Linux 6.16, only nbd can grow a disk that is attached")
	f.StringVar(&o.Socket, "socket", "", "`PATH` of the socket of a gateway that you have started")
	f.BoolVar(&foreground, "foreground", false, "keep the disk in this process, as a service does; the disk outlasts it")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := attach.CheckDrivers(o.Drivers); err != nil {
			return err
		}
		o.Chosen = f.Changed("driver")
		t, err := attach.New(args[0], o, a.Err)
		if err != nil {
			return err
		}
		show := func(r kernel.Record) error {
			return a.ShowValue(attach.Attached{Volume: args[0], Device: r.Device, Link: t.Link(), Driver: r.Driver, Size: r.Size}, func(t *ui.Table) { t.Row(r.Device) })
		}
		if foreground {
			log, err := ui.NewLogger(a.LogTo(), "info")
			if err != nil {
				return err
			}
			return t.Keep(cmd.Context(), log, func(r kernel.Record) { _ = show(r) }) // the disk works without a reader
		}
		r, err := t.Attach(cmd.Context())
		if err != nil {
			return err
		}
		return show(r)
	}
	return cmd
}

func newDetach(a *ui.App) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "detach NAME",
		Short: "Detach a volume's block device from this host",
		Long: `Remove the block device that ` + "`graven volume attach`" + ` has created, and stop the
services that were started for it. Unmount the disk first. It is no error if the
volume is not attached, unless the cluster has no volume of that name.`,
		Example: `  graven volume detach v1
  graven volume detach v1 --force  # its gateway will not come back`,
		Args: ui.Exactly("NAME"),
	}
	cmd.Flags().BoolVar(&force, "force", false, "detach even if the disk is in use: its requests fail, and unwritten data is lost")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t, err := attach.New(args[0], attach.Options{}, a.Err)
		if err != nil {
			return err
		}
		device, err := t.Detach(cmd.Context(), force)
		if err != nil {
			return err
		}
		if device == "" {
			if err := checkNotMistyped(cmd.Context(), a, args[0]); err != nil {
				return err
			}
			ui.Note(a.Err, "Volume %s is not attached to this host. Nothing was changed.", args[0])
		}
		return a.ShowValue(map[string]any{"volume": args[0], "detached": device}, func(t *ui.Table) {
			if device != "" {
				t.Row("detached", device)
			}
		})
	}
	return cmd
}

// checkNotMistyped fails only if the API says that it has no such volume, because a detach must work without the API.
func checkNotMistyped(ctx context.Context, a *ui.App, name string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	api, err := a.Client()
	if err == nil {
		_, err = apicall.FindVolume(ctx, api, name)
	}
	if !openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil
	}
	return err
}

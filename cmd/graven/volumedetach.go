package main

import (
	"context"
	"os"
	"syscall"

	"github.com/spf13/cobra"
)

func newVolumeDetach(a *app) *cobra.Command {
	t := attachment{app: a}
	var force bool
	cmd := &cobra.Command{
		Use:   "detach NAME",
		Short: "Detach a volume's block device from this host",
		Long: `Remove the block device that ` + "`graven volume attach`" + ` has created, and stop the
services that were started for it. Unmount the disk first. It is no error if the
volume is not attached.`,
		Example: `  graven volume detach v1
  graven volume detach v1 --force  # its gateway will not come back`,
		Args: exactly("NAME"),
	}
	cmd.Flags().BoolVar(&force, "force", false, "detach even if the disk is in use: its requests fail, and unwritten data is lost")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := t.is(args[0]); err != nil {
			return err
		}
		return t.change(cmd.Context(), func(ctx context.Context) error {
			r, err := t.disk.Record()
			if err == nil && !force {
				err = withHint(r.CheckUnused(ctx), "end that first; if it hangs, add --force")
			}
			if err == nil {
				err = t.remove(ctx)
			}
			if err == nil {
				err = t.forgetDrivers(ctx)
			}
			if err != nil {
				return err
			}
			if r.Device == "" {
				note(a.err, "Volume %s is not attached to this host. Nothing was changed.", t.name)
			}
			return a.showValue(map[string]any{"volume": t.name, "detached": r.Device}, func(t *table) {
				if r.Device != "" {
					t.row("detached", r.Device)
				}
			})
		})
	}
	return cmd
}

// remove takes the disk away, and ends what was started for it.
func (t *attachment) remove(ctx context.Context) error {
	r, err := t.disk.Record()
	if err != nil {
		return err
	}
	return t.disk.Remove(ctx, func(pid int) error {
		if t.byUnits(r) {
			if err := runSystemctl(ctx, "stop", "graven-disk@"+t.name+".service"); err != nil || !r.OwnsGateway {
				return err
			}
			return systemctl(ctx, "stop", t.name)
		}
		if p, err := os.FindProcess(pid); pid != 0 && err == nil {
			_ = p.Signal(syscall.SIGTERM) // it may have ended
		}
		return nil
	})
}

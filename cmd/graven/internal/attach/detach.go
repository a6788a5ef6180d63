package attach

import (
	"context"
	"os"
	"syscall"

	"github.com/gravenio/graven/cluster/systemctl"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
)

// atOnce is for a detach by a service that stops its guests while the host shuts down. systemd would stop the disk's
// services only after that service, which waits for the detach.
const atOnce = "--job-mode=ignore-dependencies"

// Detach removes the disk, and stops the services that were started for it. Without force, it
// refuses a disk that is in use. It returns the former device, or "" if there was none.
func (t *Attachment) Detach(ctx context.Context, force bool) (device string, err error) {
	err = t.change(ctx, func(ctx context.Context) error {
		r, err := t.disk.Record()
		if device = r.Device; err == nil && !force {
			err = fault.WithHint(r.CheckUnused(ctx), "end that first; if it hangs, add --force")
		}
		if err == nil {
			err = t.remove(ctx)
		}
		if err == nil {
			err = t.forgetDrivers(ctx)
		}
		return err
	})
	return device, err
}

// remove removes the block device, and stops the processes that were started for it.
func (t *Attachment) remove(ctx context.Context) error {
	r, err := t.disk.Record()
	if err != nil {
		return err
	}
	return t.disk.Remove(ctx, func(pid int) error {
		if t.byUnits(r) {
			err := systemctl.Run(ctx, "stop", "graven-disk@"+t.name+".service", atOnce)
			if err != nil || !r.OwnsGateway {
				return err
			}
			return ui.Systemctl(ctx, "stop", t.name, atOnce)
		}
		if p, err := os.FindProcess(pid); pid != 0 && err == nil {
			_ = p.Signal(syscall.SIGTERM) // it may have ended
		}
		return nil
	})
}

package hostcmd

import (
	"context"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
)

// hostFlags are the flags of the commands that set up a host, which may have the data of a former one.
type hostFlags struct {
	setupFlags
	keepData bool
}

func (fl *hostFlags) register(f *pflag.FlagSet) {
	fl.setupFlags.register(f)
	f.BoolVar(&fl.keepData, "keep-data", false, "use the pool and the store disks that this host already has, with their data")
}

func (fl *hostFlags) setup(ctx context.Context, a *ui.App) (manager.Setup, error) {
	s, err := fl.setupFlags.setup(ctx, a)
	s.Agent.KeepData = fl.keepData
	return s, err
}

// endSuccession gives up the daemon that the host's daemon replaces, unless that could lose data.
func (a app) endSuccession(ctx context.Context, h *manager.Host) error {
	replaced, formerPool, err := h.Inherited()
	if formerPool != "" {
		ui.Note(a.Err, "note: this cluster can't use the former pool; delete %s when you have checked your volumes", formerPool)
	}
	if err != nil || replaced == "" {
		return err
	}
	r := removal{app: a, host: h, lost: true, target: manager.Listed{Name: "the former host", Daemon: replaced}}
	if r.client, err = a.api(h); err != nil {
		return err
	}
	if err := r.removeDaemon(ctx); ctx.Err() != nil {
		return fault.WithHint(err, "repeat the command to go on")
	} else if err != nil {
		ui.Note(a.Err, "warning: this host has a new pool, and its former daemon can't be given up yet: %s", err)
		ui.Note(a.Err, "note: first let all other hosts join, then follow that advice, and run `graven daemon rm %s --lost`", replaced)
	}
	return nil
}

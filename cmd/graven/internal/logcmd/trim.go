package logcmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/logopen"
)

func newLogTrim(a *ui.App) *cobra.Command {
	var to uint64
	var all bool
	var timeout time.Duration
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "trim NAME",
		Short: "Remove the oldest records of a log, to make room",
		Long: `Remove the oldest records of a log. The log must not have a live writer: a
writer trims its log itself.`,
		Example: `  graven log trim l1 --to 1048576
  graven log trim l1 --all`,
		Args: ui.Exactly("NAME"),
	}
	f := cmd.Flags()
	f.Uint64Var(&to, "to", 0, "remove all records below this `LSN`, at which a record must begin")
	f.BoolVar(&all, "all", false, "remove all records")
	ui.TimeoutFlag(f, &timeout)
	transport.Register(f, verbs.TCP)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if all == cmd.Flags().Changed("to") {
			return fault.Invalidf("say what to remove: --to LSN, or --all")
		}
		ctx, cancel := ui.WithTimeout(cmd.Context(), timeout)
		defer cancel()
		api, err := a.Client()
		if err != nil {
			return err
		}
		daemons, err := a.Daemons(transport)
		if err != nil {
			return err
		}
		w, err := a.OpenLog(ctx, logopen.For(api, daemons, "log trim", replog.OpenRequest{Log: args[0]}, replog.Options{}))
		if err != nil {
			return err
		}
		if all {
			to = w.Commit()
		}
		if err := w.Trim(to); err != nil {
			return errors.Join(fmt.Errorf("trim log %s to LSN %d: %w", args[0], to, err), w.Close())
		}
		logopen.Settle(ctx, w)
		free := w.Free()
		err = w.Close()
		if errors.Is(err, replog.ErrTrimLost) {
			return fault.WithHint(err, "`graven log show %s` names the replicas that don't work; repeat the command when they do", args[0])
		}
		if err != nil {
			ui.Note(a.Err, "note: %v; the writer's lease will expire", err)
		}
		return a.ShowValue(map[string]any{"name": args[0], "trim_lsn": to, "free_bytes": free}, func(t *ui.Table) {
			t.Row("trim LSN", to)
			t.Row("free", words.Size(free))
		})
	}
	return cmd
}

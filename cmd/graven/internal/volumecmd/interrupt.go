package volumecmd

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
)

// afterInterruption says, by command, what to do when that was interrupted and has no better advice; read-only.
var afterInterruption = map[string]string{
	"volume create":            "repeat the command unless `graven volume ls` lists the volume",
	"volume clone":             "repeat the command unless `graven volume ls` lists the volume",
	"volume rollback":          "repeat the command: the disk is either as before or rolled back",
	"volume import":            "repeat the command",
	"volume export":            "the export is incomplete, and --out has made no file: repeat the command",
	"volume check":             "not all was read, and nothing was changed: repeat the command",
	"volume move":              "the volume is usable: repeat the command to complete the move",
	"volume rm":                "repeat the command if `graven volume ls` still lists the volume: a deletion that has begun can't be undone",
	"volume resize":            "repeat the command, with the whole size instead of +SIZE: the disk has the old size or the new one, and what lies beyond a smaller one may be lost already",
	"volume recover":           "repeat the command, without --new-log if it has replaced the log already",
	"volume adopt":             "repeat the command",
	"volume upgrade":           "repeat the command",
	"volume snapshot create":   "the snapshot may have been taken: repeat the command, which says so",
	"volume snapshot rm":       "repeat the command for the snapshots that `graven volume snapshot ls` still lists",
	"volume snapshot rollback": "repeat the command: the disk is either as before or rolled back",
}

// adviseOnSignals makes the long commands of a group end in order, and say what to do, even when their terminal or the reader of their output has gone.
func adviseOnSignals(cmd *cobra.Command) *cobra.Command {
	for _, sub := range cmd.Commands() {
		adviseOnSignals(sub)
	}
	advice, run := afterInterruption[cmd.CommandPath()], cmd.RunE
	if advice == "" {
		return cmd
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, stop := untilHangUp(cmd.Context())
		defer stop()
		cmd.SetContext(ctx)
		err := run(cmd, args)
		if ctx.Err() == nil || fault.HasHint(err) {
			return err
		}
		if err != nil && errors.Is(fault.Unmarked(err), context.Canceled) {
			err = context.Cause(ctx)
		}
		return fault.WithHint(err, "%s", advice)
	}
	return cmd
}

// untilHangUp returns a context that SIGHUP ends, except under nohup. From now on, a write to a closed pipe is an error, and does not kill the process.
func untilHangUp(parent context.Context) (context.Context, func()) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ctx, cancel := context.WithCancelCause(parent)
	hangUp := make(chan os.Signal, 1)
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(hangUp, syscall.SIGHUP)
	}
	go func() {
		select {
		case <-hangUp:
			cancel(ui.ErrSignal)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { signal.Stop(hangUp); cancel(nil) }
}

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
)

// commandName is the name of the log's writer while a command has the volume open.
const commandName = "volume command"

// afterInterruption says, by command, what to do when that was interrupted and has no better advice; read-only.
var afterInterruption = map[string]string{
	"volume create":            "repeat the command unless `graven volume ls` lists the volume",
	"volume import":            "repeat the command",
	"volume export":            "the export is incomplete, and --out has made no file: repeat the command",
	"volume check":             "not all was read, and nothing was changed: repeat the command",
	"volume move":              "the volume is usable: repeat the command to complete the move",
	"volume rm":                "repeat the command if `graven volume ls` still lists the volume: a deletion that has begun can't be undone",
	"volume resize":            "repeat the command: the disk has the old size or the new one, and what lies beyond a smaller one may be lost already",
	"volume recover":           "repeat the command, without --new-log if it has replaced the log already",
	"volume adopt":             "repeat the command",
	"volume upgrade":           "repeat the command",
	"volume snapshot create":   "the snapshot may have been taken: repeat the command, which says so",
	"volume snapshot rm":       "repeat the command for the snapshots that `graven volume snapshot ls` still lists",
	"volume snapshot rollback": "repeat the command: the disk is either as before or rolled back",
}

// adviseOnSignals has the long commands of a group end in order also when their terminal or the reader of their output has gone, and say what to do then.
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
		if _, advised := errors.AsType[*hintError](err); ctx.Err() == nil || advised {
			return err
		}
		if errors.Is(err, context.Canceled) {
			err = context.Cause(ctx)
		}
		return withHint(err, "%s", advice)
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
			cancel(errSignal)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { signal.Stop(hangUp); cancel(nil) }
}

// wasKilledHere reports whether the volume's log has the lease of a command on this host that no longer runs.
func wasKilledHere(v *openapi.Volume) bool {
	w := v.Log.Writer
	if w == nil || w.Name != commandName || v.State != openapi.VolumeServed {
		return false
	}
	socket, err := socketOf("", v.Name)
	if err != nil {
		return false
	}
	r, err := readLockFile(socket)
	return err == nil && r.WriterID == w.WriterID && errors.Is(syscall.Kill(int(w.PID), 0), syscall.ESRCH)
}

// findAfterKilled is findVolume for a command that does not open the volume. It waits for the end of the lease of one that was killed.
func (a *app) findAfterKilled(ctx context.Context, api *openapi.ClientWithResponses, name string) (openapi.Volume, error) {
	line := waitLine{app: a}
	for {
		v, err := findVolume(ctx, api, name)
		if err != nil || !wasKilledHere(&v) {
			return v, line.ended(err)
		}
		line.progress("waiting for the end of the lease of a command that was killed")
		if err := sleep(ctx, movePoll); err != nil {
			return v, line.ended(err)
		}
	}
}

const awaitCommand = "repeat this command when the other command has ended; if it was killed, its lease expires within seconds"

// inCommand returns the error for a volume that another command has open.
func inCommand(v *openapi.Volume) error {
	w := v.Log.Writer
	return withHint(fmt.Errorf("volume %s is in use by another command, process %d on %s, since %s", v.Name, w.PID, w.Host, stamp(w.Since)), awaitCommand)
}

func isCommandsLog(err error) bool {
	p, ok := errors.AsType[*openapi.ProblemError](err)
	return ok && p.Problem.Type == openapi.ProblemLogInUse && p.Problem.Writer != nil && p.Problem.Writer.Name == commandName
}

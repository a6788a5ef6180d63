package logcmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/core"
	"github.com/gravenio/graven/replog/logopen"
)

// recoverFlags are the flags of `log recover`.
type recoverFlags struct {
	acceptLoss bool
	yes        bool
	takeover   bool
	timeout    time.Duration
	transport  ui.TransportFlags
}

func newLogRecover(a *ui.App) *cobra.Command {
	var fl recoverFlags
	cmd := &cobra.Command{
		Use:   "recover NAME",
		Short: "Recover a log and bring its replicas up to date",
		Long: `Recover a log: open it, which fences earlier writers and finds all acknowledged
records, wait until its replicas are up to date, report the result, and close
it.

A log opens only if fewer replicas than its ack quorum are unavailable, lost or
damaged: only then do the remaining replicas have all acknowledged records. If
more replicas are permanently lost, --accept-data-loss continues with the best
replica that answers. It first shows which data may be lost, and asks for the
log's name.

Records that only the other replicas had are then lost, even if these replicas
return, and an earlier writer can no longer commit anything. The journal
records the loss, and the lost replicas are replaced on other daemons.`,
		Example: `  graven log recover l1
  graven log recover l1 --timeout 30s -o json | jq .commit_lsn
  graven log recover l1 --accept-data-loss  # shows what is lost, and asks`,
		Args: ui.Exactly("NAME"),
	}
	f := cmd.Flags()
	f.BoolVar(&fl.acceptLoss, "accept-data-loss", false, "if too many replicas are lost, give up the records that only they had")
	f.BoolVar(&fl.yes, "yes", false, "don't ask before giving up data")
	f.BoolVar(&fl.takeover, "takeover", false, "fence a live writer of the log and take its place")
	ui.TimeoutFlag(f, &fl.timeout)
	fl.transport.Register(f, verbs.TCP)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := fl.check(a); err != nil {
			return err
		}
		return recoverLog(cmd.Context(), a, args[0], fl)
	}
	return cmd
}

func (fl *recoverFlags) check(a *ui.App) error {
	switch {
	case fl.yes && !fl.acceptLoss:
		return fault.Invalidf("--yes answers the question of --accept-data-loss, which is not set")
	case fl.acceptLoss && !fl.yes && !ui.IsTerminal(a.In):
		return fault.Invalidf("--accept-data-loss asks for the log's name, but standard input is not a terminal: confirm with --yes")
	}
	return nil
}

// recovery is one run of `log recover`.
type recovery struct {
	*ui.App
	recoverFlags
	api   *openapi.ClientWithResponses
	log   string // its name
	names names
	notes *replicaNotes
}

// How long the command waits for replicas after it has opened the log.
const (
	// recoverBound is for replicas that are being rebuilt. The next writer completes the replicas
	// that need longer.
	recoverBound = time.Minute
	// unavailableBound is for unavailable replicas: a daemon that has just been restarted has a new
	// address, which arrives with a renewal of the lease.
	unavailableBound = 5 * time.Second
)

func recoverLog(ctx context.Context, a *ui.App, name string, fl recoverFlags) error {
	ctx, cancel := ui.WithTimeout(ctx, fl.timeout)
	defer cancel()
	api, err := a.Client()
	if err != nil {
		return err
	}
	l, err := apicall.Answer[openapi.Log](api.GetLogWithResponse(ctx, name))
	if err != nil {
		return err
	}
	if l.Volume != "" {
		return fault.WithHint(fmt.Errorf("log %s belongs to volume %s, whose gateway recovers it when it opens the volume", l.Name, l.Volume),
			"run `graven volume serve %s`; if too many replicas are permanently lost, `graven volume recover %s`", l.Volume, l.Volume)
	}
	r := &recovery{App: a, recoverFlags: fl, api: api, log: l.Name}
	r.names.addLog(&l)
	r.notes = &replicaNotes{out: a.Err, names: &r.names}
	return r.run(ctx)
}

func (r *recovery) run(ctx context.Context) error {
	w, err := r.open(ctx)
	if err != nil {
		return err
	}
	if r.acceptLoss && w.Loss() == nil {
		ui.Note(r.Err, "no data was lost")
	} else if r.acceptLoss {
		ui.Note(r.Err, "the loss is recorded in the journal")
	}
	err = r.wait(ctx, w)
	r.names.lookUp(ctx, r.api, r.log)
	result := r.result(w)
	r.notes.mute()
	r.CloseLog(w)
	if err != nil {
		err = fmt.Errorf("log %s is recovered up to LSN %d, but: %s", r.log, result.CommitLSN, r.names.explain(err.Error()))
	} else if down := result.Unavailable(); len(down) > 0 {
		ui.Note(r.Err, "note: the log works without the replicas on %s: restart the agents, or replace a replica with `graven log replace %s --from %s`",
			words.List(down), r.log, down[0])
	}
	return errors.Join(err, r.ShowValue(result, result.rows))
}

// open opens the log. It waits for replicas, for the user's answer if data would be lost, and for
// the replacement of lost replicas.
func (r *recovery) open(ctx context.Context) (*replog.Writer, error) {
	daemons, err := r.Daemons(r.transport)
	if err != nil {
		return nil, err
	}
	o := logopen.For(r.api, daemons, "log recover", replog.OpenRequest{Log: r.log, Takeover: r.takeover}, replog.Options{Log: slog.New(r.notes)})
	if r.acceptLoss {
		o.AcceptLoss = func(quiet func(), refuse context.CancelCauseFunc) func(context.Context, core.Loss) bool {
			return (&lossQuestion{recovery: r, refuse: refuse, before: quiet}).ask
		}
	}
	w, err := r.OpenLog(ctx, o)
	if logopen.LacksReplicas(err) && !r.acceptLoss {
		return nil, fault.WithHint(err, "restart those daemons; if too many are permanently lost, --accept-data-loss continues with the best replica "+
			"that answers, and gives up the records that only the others had")
	}
	return w, err
}

// wait waits until no replica is being brought up to date or replaced. After a loss, it also waits
// for the replacement of unavailable replicas, unless the control plane finds no place for them.
func (r *recovery) wait(ctx context.Context, w *replog.Writer) error {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	began, said := time.Now(), false
	for {
		why, err := r.unsettled(w, time.Since(began))
		if why == "" || err != nil {
			return err
		}
		if !said && time.Since(began) > logopen.NoteDelay {
			said = true
			ui.Note(r.Err, "note: the log is recovered; waiting, because %s (--timeout limits this)", r.names.explain(why))
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("%w: %s", context.Cause(ctx), why)
		}
	}
}

// unsettled returns what to wait for, as text, or "". after is how long the command has waited.
func (r *recovery) unsettled(w *replog.Writer, after time.Duration) (why string, err error) {
	if err := w.Err(); err != nil {
		return "", err
	}
	if c, ok := w.Replacing(); ok {
		return fmt.Sprintf("replica %s replaces replica %s", c.Learner, c.Replaces), nil
	}
	for _, s := range w.Status() {
		switch {
		case !s.Settled && after < recoverBound:
			return fmt.Sprintf("replica %s is %s, %s behind", s.ID, s.Stage, words.Size(s.Lag)), nil
		case s.Stage == stageUnavailable && w.Loss() != nil && !r.notes.refused():
			return fmt.Sprintf("replica %s will be replaced", s.ID), nil
		case s.Stage == stageUnavailable && after < unavailableBound:
			return fmt.Sprintf("replica %s is unavailable", s.ID), nil
		}
	}
	return "", nil
}

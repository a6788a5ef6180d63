package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
)

func newDaemonDrain(a *app) *cobra.Command {
	var wait bool
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "drain DAEMON",
		Short: "Move all replicas and copies off a daemon",
		Long: `Drain a daemon: it gets no new replicas or copies of volumes, and its existing
replicas and copies move to other daemons, a few at a time. Logs and volumes
stay available. The daemon keeps draining until ` + "`graven daemon undrain`" + `, even if
this command has ended.

--wait waits until the daemon has no replicas, no space to free, and no copies
that volumes need.`,
		Example: `  graven daemon drain d2 --wait
  graven operator ls --daemon d2`,
		Args: exactly("DAEMON"),
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the daemon is empty")
	timeoutFlag(cmd.Flags(), &timeout)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, cancel, err := withTimeout(cmd.Context(), timeout)
		if err != nil {
			return err
		}
		defer cancel()
		api, err := a.client()
		if err != nil {
			return err
		}
		rsp, err := checked(api.DrainDaemonWithResponse(ctx, args[0], nil))
		if err != nil {
			return err
		}
		if wait {
			w := drainWait{waitLine: waitLine{app: a}, api: api, daemon: args[0]}
			return w.run(ctx)
		}
		return a.showDaemon(rsp.Body)
	}
	return cmd
}

func newDaemonUndrain(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "undrain DAEMON",
		Short:   "Let a daemon get replicas again",
		Example: `  graven daemon undrain d2`,
		Args:    exactly("DAEMON"),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := a.client()
			if err != nil {
				return err
			}
			rsp, err := checked(api.UndrainDaemonWithResponse(cmd.Context(), args[0], nil))
			if err != nil {
				return err
			}
			return a.showDaemon(rsp.Body)
		},
	}
}

func (a *app) showDaemon(body []byte) error {
	d, err := decoded[openapi.Daemon](body)
	if err != nil {
		return err
	}
	return a.show(body, func(t *table) { daemonDetails(t, &d) })
}

// undrained is how many answers in a row must show that a daemon does not drain: a server may be
// behind.
const undrained = 4

// drainWait follows a daemon until it is empty.
type drainWait struct {
	waitLine
	api    *openapi.ClientWithResponses
	daemon string

	up int // answers in a row that showed it as not draining
}

// run shows the daemon when no space is reserved on it, and no volume has a copy there. It goes on after errors of the API, since
// the control plane works without this command.
func (w *drainWait) run(ctx context.Context) error {
	for {
		rsp, err := checked(w.api.GetDaemonWithResponse(ctx, w.daemon))
		switch {
		case ctx.Err() != nil:
			return w.interrupted(ctx)
		case openapi.IsProblem(err, openapi.ProblemNotFound):
			return w.ended(fmt.Errorf("daemon %s was removed while it drained", w.daemon))
		case err != nil:
			w.progress(fmt.Sprintf("can't get the progress: %v; retrying", err))
		default:
			if done, err := w.look(ctx, rsp.Body); done || err != nil {
				return err
			}
		}
		select {
		case <-time.After(replacePoll):
		case <-ctx.Done():
			return w.interrupted(ctx)
		}
	}
}

func (w *drainWait) look(ctx context.Context, body []byte) (done bool, err error) {
	d, err := decoded[openapi.Daemon](body)
	switch {
	case err != nil:
		return false, w.ended(err)
	case d.State == openapi.DaemonUp:
		if w.up++; w.up < undrained { // the server may be behind
			return false, nil
		}
		return false, w.ended(fmt.Errorf("daemon %s was undrained", w.daemon))
	case d.ReservedBytes == 0 && volumesOn(&d) == 0:
		return true, errors.Join(w.ended(nil), w.app.show(body, func(t *table) { daemonDetails(t, &d) }))
	}
	w.up = 0
	w.progress(w.left(ctx, &d))
	return false, nil
}

// volumesOn returns how many volumes have a copy on the daemon's disk.
func volumesOn(d *openapi.Daemon) int32 {
	if d.Store == nil {
		return 0
	}
	return d.Store.VolumeCount
}

// left says what still has to move.
func (w *drainWait) left(ctx context.Context, d *openapi.Daemon) string {
	text := fmt.Sprintf("%s: %s left; %s", w.daemon, humanSize(d.ReservedBytes), w.operators(ctx))
	switch n := volumesOn(d); {
	case n == 1:
		text += "; the copy of a volume has to move" + w.noDisk(ctx)
	case n > 1:
		text += fmt.Sprintf("; the copies of %d volumes have to move", n) + w.noDisk(ctx)
	}
	return text
}

// noDisk says why copies can't move if there are not two other daemons that can have them.
func (w *drainWait) noDisk(ctx context.Context) string {
	body, err := fetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return w.api.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{State: optional(openapi.DaemonUp), Limit: limit, Continue: from})
	})
	if err != nil {
		return ""
	}
	list, err := decoded[openapi.DaemonList](body)
	n := 0
	for _, d := range list.Items {
		if d.Store != nil && d.Store.Error == "" {
			n++
		}
	}
	if err != nil || n >= 2 {
		return ""
	}
	return fmt.Sprintf(", which needs two other daemons with a store disk, and there are %d: start one on another host with --store-dir", n)
}

// operators counts the tasks, and says what those that wait are waiting for.
func (w *drainWait) operators(ctx context.Context) string {
	limit := int32(pageSize)
	rsp, err := checked(w.api.ListOperatorsWithResponse(ctx, &openapi.ListOperatorsParams{Daemon: &w.daemon, Limit: &limit}))
	if err != nil || rsp.JSON200 == nil {
		return "its tasks are unknown"
	}
	running, planned, waits := 0, 0, ""
	for _, o := range rsp.JSON200.Items {
		switch o.State {
		case openapi.OperatorRunning:
			running++
		case openapi.OperatorPlanned:
			if planned++; waits == "" && o.WaitsFor != "" {
				waits = ", for " + o.WaitsFor
			}
		}
	}
	return fmt.Sprintf("%d tasks run, %d wait%s", running, planned, waits)
}

func (w *drainWait) interrupted(ctx context.Context) error {
	why := "interrupted"
	if cause := context.Cause(ctx); !errors.Is(cause, errSignal) {
		why = cause.Error()
	}
	return w.ended(withHint(fmt.Errorf("%s while waiting; daemon %s keeps draining", why, w.daemon),
		"follow it with `graven operator ls --daemon %s`, stop it with `graven daemon undrain %s`", w.daemon, w.daemon))
}

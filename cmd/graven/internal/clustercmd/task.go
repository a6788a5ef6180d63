package clustercmd

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/openapi"
)

// NewOperator returns the command `graven operator`.
func NewOperator(a *ui.App) *cobra.Command {
	return ui.Group("operator", "Show and control the tasks of the control plane",
		`Show and control tasks: work that the control plane schedules on its own, such
as replacing, recovering and scrubbing replicas. In the API they are called
operators.`,
		newTaskLs(a), newTaskShow(a), newTaskCancel(a),
		newTaskPause(a), newTaskResume(a), newTaskLimits(a))
}

func newTaskLs(a *ui.App) *cobra.Command {
	var state, kind, daemon, log string
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List tasks that wait, run, or have ended recently",
		Example: `  graven operator ls
  graven operator ls --state failed
  graven operator ls --daemon d2`,
		Args: ui.Exactly(),
	}
	f := cmd.Flags()
	f.StringVar(&state, "state", "", "only tasks in this `STATE`: planned, running, done, failed or cancelled")
	f.StringVar(&kind, "kind", "", "only tasks of this `KIND`: replace, drain, recover, remove-replica, scrub or move-copy")
	f.StringVar(&daemon, "daemon", "", "only tasks that involve this `DAEMON`")
	f.StringVar(&log, "log", "", "only tasks of this log: its `NAME` or ID")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := ui.OneOf("state", state, openapi.OperatorPlanned, openapi.OperatorRunning, openapi.OperatorDone, openapi.OperatorFailed, openapi.OperatorCancelled); err != nil {
			return err
		}
		if err := ui.OneOf("kind", kind, openapi.PurposeReplace, openapi.PurposeDrain, openapi.PurposeRecover, openapi.PurposeRemoveReplica, openapi.PurposeScrub, openapi.PurposeMoveCopy); err != nil {
			return err
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
			return api.ListOperatorsWithResponse(cmd.Context(), &openapi.ListOperatorsParams{
				State: ui.Optional(openapi.OperatorState(state)), Kind: ui.Optional(openapi.OperatorPurpose(kind)),
				Daemon: ui.Optional(daemon), Log: ui.Optional(log), Limit: limit, Continue: from,
			})
		})
		if err != nil {
			return err
		}
		list, err := apicall.Decoded[openapi.OperatorList](body)
		if err != nil {
			return err
		}
		return a.Show(body, func(t *ui.Table) { taskRows(t, list.Items) })
	}
	return cmd
}

func taskRows(t *ui.Table, ops []openapi.OperatorStatus) {
	t.Row("TASK", "STATE", "REASON", "LOG", "DAEMON", "TO", "TRIES", "NOTE")
	for _, o := range ops {
		t.Row(o.OperatorID, o.State, o.Reason, cmp.Or(o.LogName, o.LogID, o.Volume), apicall.DiskName(o.DaemonID, o.FromDisk), apicall.DiskName(o.To, o.ToDisk), o.Attempts, taskNote(&o))
	}
}

// taskNote returns what a task waits for, or its error.
func taskNote(o *openapi.OperatorStatus) string {
	switch {
	case o.State == openapi.OperatorPlanned && o.WaitsFor != "":
		return "waits for " + o.WaitsFor
	case o.State == openapi.OperatorDone:
		return ""
	}
	return o.Error
}

// taskLine formats a task as one line.
func taskLine(o *openapi.OperatorStatus) string {
	text := fmt.Sprintf("task %s %s (%s)", o.OperatorID, o.State, o.Reason)
	for _, f := range [][2]string{{" of log ", cmp.Or(o.LogName, o.LogID)}, {" of volume ", o.Volume}, {" on ", o.DaemonID}, {" to ", o.To}, {": ", taskNote(o)}} {
		if f[1] != "" {
			text += f[0] + f[1]
		}
	}
	return text
}

func taskEnded(o *openapi.OperatorStatus) bool {
	return o.State != openapi.OperatorPlanned && o.State != openapi.OperatorRunning
}

func newTaskShow(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:     "show TASK",
		Short:   "Show one task",
		Example: `  graven operator show scrub-d1`,
		Args:    ui.Exactly("TASK"),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := a.Client()
			if err != nil {
				return err
			}
			rsp, err := apicall.Checked(api.GetOperatorWithResponse(cmd.Context(), args[0]))
			if err != nil {
				return taskHint(err)
			}
			o, err := apicall.Decoded[openapi.OperatorStatus](rsp.Body)
			if err != nil {
				return err
			}
			return a.Show(rsp.Body, func(t *ui.Table) { taskDetails(t, &o) })
		},
	}
}

func taskDetails(t *ui.Table, o *openapi.OperatorStatus) {
	t.Row("task", o.OperatorID)
	t.Row("kind", o.Kind)
	t.Row("state", o.State)
	t.Row("reason", o.Reason)
	for _, f := range [][2]string{
		{"log", o.LogName},
		{"log ID", o.LogID},
		{"volume", o.Volume},
		{"copy", o.CopyID},
		{"replica", o.ReplicaID},
		{"daemon", o.DaemonID},
		{"new replica", o.LearnerID},
		{"to", o.To},
		{"waits for", o.WaitsFor},
		{"error", o.Error},
	} {
		if f[1] != "" {
			t.Row(f[0], f[1])
		}
	}
	t.Row("tries", o.Attempts)
	t.Row("created", t.Stamp(o.CreatedAt))
	if !o.StartedAt.IsZero() {
		t.Row("started", t.Stamp(o.StartedAt))
	}
	if !o.EndedAt.IsZero() {
		t.Row("ended", t.Stamp(o.EndedAt))
	}
}

// taskHint adds what to do when a task does not exist or can't be cancelled.
func taskHint(err error) error {
	switch {
	case openapi.IsProblem(err, openapi.ProblemNotFound):
		return fault.WithHint(err, "list the tasks with `graven operator ls`; those that ended hours ago are no longer listed")
	case openapi.IsProblem(err, openapi.ProblemConflict):
		return fault.WithHint(err, "check its state with `graven operator ls`")
	}
	return err
}

func newTaskCancel(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:   "cancel TASK",
		Short: "Cancel a task that waits or runs",
		Long: `Cancel a task. If it replaces a replica, the new one is removed and the old one
stays, unless the replacement is already complete. The same task is not planned
again for an hour. To stop it for longer, undrain the daemon or pause all
tasks.`,
		Example: `  graven operator cancel drain-5d3c2f4e-8f5a-4b7e-9a55-0d7f5b0c9a11`,
		Args:    ui.Exactly("TASK"),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := a.Client()
			if err != nil {
				return err
			}
			if _, err := apicall.Checked(api.CancelOperatorWithResponse(cmd.Context(), args[0])); err != nil {
				return taskHint(err)
			}
			return a.ShowValue(map[string]any{"operator_id": args[0], "cancelled": true}, func(t *ui.Table) { t.Row("cancelled", args[0]) })
		},
	}
}

func newTaskPause(a *ui.App) *cobra.Command {
	return newTaskSwitch(a, "pause", "Start no new tasks", `Start no new tasks until `+"`graven operator resume`"+`. Running tasks continue; you
can cancel them. Replicas of deleted logs are still removed, and replacements
that a user or a writer requests are still made.`,
		func(ctx context.Context, api *openapi.ClientWithResponses) (openapi.Response, error) {
			return api.PauseOperatorsWithResponse(ctx)
		})
}

func newTaskResume(a *ui.App) *cobra.Command {
	return newTaskSwitch(a, "resume", "Start tasks again", "",
		func(ctx context.Context, api *openapi.ClientWithResponses) (openapi.Response, error) {
			return api.ResumeOperatorsWithResponse(ctx)
		})
}

func newTaskSwitch(a *ui.App, use, short, long string, call func(context.Context, *openapi.ClientWithResponses) (openapi.Response, error)) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Long: long,
		Example: "  graven operator " + use,
		Args:    ui.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := a.Client()
			if err != nil {
				return err
			}
			rsp, err := apicall.Checked(call(cmd.Context(), api))
			if err != nil {
				return err
			}
			return showTaskSettings(a, rsp.GetBody())
		},
	}
}

// defaultImbalance applies while the API leaves max_imbalance_percent out.
const defaultImbalance = 5

// limitFlags are the limits on the command line.
type limitFlags struct {
	set                         *pflag.FlagSet
	grace, stuck, scrub         time.Duration
	perDaemon, cluster, maxDown int32
	imbalance, fill             int32
}

func newTaskLimits(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "limits",
		Short: "Show or change the limits for tasks",
		Long: `Show the limits, or change those that you set. They apply to the whole cluster
at once, but not to running tasks.`,
		Example: `  graven operator limits
  graven operator limits --grace 5m --per-daemon 4`,
		Args: ui.Exactly(),
	}
	f := limitFlags{set: cmd.Flags()}
	ui.DurationVar(f.set, &f.grace, "grace", 0, "how long a daemon must be down, or a replica unusable, before it is replaced")
	ui.DurationVar(f.set, &f.stuck, "stuck-after", 0, "how long a task may make no progress before it fails; a scrub also fails when the next one is due")
	f.set.Int32Var(&f.perDaemon, "per-daemon", 0, "maximum number of tasks that involve one daemon")
	f.set.Int32Var(&f.cluster, "cluster", 0, "maximum number of tasks in the cluster")
	f.set.Int32Var(&f.maxDown, "max-down", 0, "safety limit: start no tasks while more than this `PERCENT` of daemons are down")
	f.set.Int32Var(&f.imbalance, "max-imbalance", 0, "move copies and replicas when the fill of a disk or a pool differs from the mean by more than this `PERCENT`; 100 for never")
	f.set.Int32Var(&f.fill, "max-fill", 0,
		"rebuilds, moves and jobs fill a store disk up to this `PERCENT`, and leave the rest to guests")
	ui.DurationVar(f.set, &f.scrub, "scrub-every", 0, "interval between scrubs of each daemon's pool; 0 for never")
	ui.AllowNegative(f.set, "grace", "stuck-after", "scrub-every")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := f.check(); err != nil {
			return err
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		rsp, err := apicall.Checked(api.GetOperatorSettingsWithResponse(cmd.Context()))
		if err != nil {
			return err
		}
		now, err := apicall.Decoded[openapi.OperatorSettings](rsp.Body)
		if err != nil {
			return err
		}
		if !f.named() {
			return showTaskSettings(a, rsp.Body)
		}
		set, err := apicall.Checked(api.SetOperatorLimitsWithResponse(cmd.Context(), unchangedSince(rsp), f.apply(now.Limits)))
		if openapi.IsProblem(err, openapi.ProblemPreconditionFailed) {
			return fault.WithHint(err, "another client has changed the settings in the meantime: check them with `graven operator limits`, and repeat the command")
		}
		if err != nil {
			return err
		}
		return showTaskSettings(a, set.Body)
	}
	return cmd
}

// unchangedSince makes the change conditional: the request has all limits, so it must not overwrite
// another client's change.
func unchangedSince(rsp *openapi.GetOperatorSettingsResponse) *openapi.SetOperatorLimitsParams {
	if rsp.Headers200 == nil {
		return nil
	}
	return &openapi.SetOperatorLimitsParams{IfMatch: &rsp.Headers200.ETag}
}

// check refuses values that the API does not accept.
func (f *limitFlags) check() error {
	if f.set.Changed("max-imbalance") && (f.imbalance < 1 || f.imbalance > 100) {
		return fault.Invalidf("--max-imbalance is %d: must be 1 to 100; 100 turns balancing off", f.imbalance)
	}
	if f.set.Changed("max-fill") && (f.fill < 1 || f.fill > 100) {
		return fault.Invalidf("--max-fill is %d: must be 1 to 100, such as 95", f.fill)
	}
	for _, d := range []struct {
		flag  string
		value time.Duration
		least time.Duration
	}{{"grace", f.grace, time.Second}, {"stuck-after", f.stuck, time.Second}, {"scrub-every", f.scrub, 0}} {
		if f.set.Changed(d.flag) && (d.value < d.least || d.value%time.Second != 0) {
			return fault.Invalidf("--%s is %v: must be whole seconds, at least %d, such as 90s or 10m", d.flag, d.value, int(d.least.Seconds()))
		}
	}
	return nil
}

// named reports whether the command line sets a limit.
func (f *limitFlags) named() bool {
	for flag := range f.setters(nil) {
		if f.set.Changed(flag) {
			return true
		}
	}
	return false
}

// apply changes the limits that the command line sets.
func (f *limitFlags) apply(l openapi.OperatorLimits) openapi.OperatorLimits {
	l.MaxImbalancePercent, l.MaxFillPercent = 0, 0 // the server keeps them
	for flag, set := range f.setters(&l) {
		if f.set.Changed(flag) {
			set()
		}
	}
	return l
}

func (f *limitFlags) setters(l *openapi.OperatorLimits) map[string]func() {
	return map[string]func(){
		"grace":         func() { l.GraceSeconds = int64(f.grace / time.Second) },
		"stuck-after":   func() { l.TimeoutSeconds = int64(f.stuck / time.Second) },
		"per-daemon":    func() { l.PerDaemon = f.perDaemon },
		"cluster":       func() { l.Cluster = f.cluster },
		"max-down":      func() { l.MaxDownPercent = f.maxDown },
		"max-imbalance": func() { l.MaxImbalancePercent = f.imbalance },
		"max-fill":      func() { l.MaxFillPercent = f.fill },
		"scrub-every":   func() { l.ScrubEverySeconds = int64(f.scrub / time.Second) },
	}
}

func showTaskSettings(a *ui.App, body []byte) error {
	s, err := apicall.Decoded[openapi.OperatorSettings](body)
	if err != nil {
		return err
	}
	return a.Show(body, func(t *ui.Table) {
		t.Row("paused", s.Paused)
		t.Row("grace", everySeconds(s.Limits.GraceSeconds))
		t.Row("stuck after", everySeconds(s.Limits.TimeoutSeconds))
		t.Row("per daemon", s.Limits.PerDaemon)
		t.Row("cluster", s.Limits.Cluster)
		t.Row("max down", strconv.Itoa(int(s.Limits.MaxDownPercent))+"%")
		t.Row("scrub every", everySeconds(s.Limits.ScrubEverySeconds))
		t.Row("max imbalance", fmt.Sprintf("%d%%", cmp.Or(s.Limits.MaxImbalancePercent, defaultImbalance)))
		t.Row("max fill", fmt.Sprintf("%d%%", cmp.Or(s.Limits.MaxFillPercent, headroom.DefaultMaxFill)))
	})
}

func everySeconds(n int64) string {
	if n == 0 {
		return "never"
	}
	return (time.Duration(n) * time.Second).String()
}

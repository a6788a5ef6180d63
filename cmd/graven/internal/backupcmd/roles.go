package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

const (
	thePolicysTarget = "that of the volume's policy"
	stopsService     = "if the gateway is a service, `systemctl stop graven-volume@%s` stops it"
)

// NewDemote returns the command `graven volume demote`.
func NewDemote(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "demote [NAME]...",
		Short: "Make a guest a standby, so that the other site can take over",
		Long: `Lock gateways out of the disks of a guest, and write their final backups. Stop
the guest and its gateways first. Then promote the guest on the other site; no
write is lost. A volume's name stands for its whole guest. The command can be
repeated.

If both sites were written, use --discard on the site that gives way. Snapshots
keep its disks, and the volumes then follow the other site.`,
		Example: "  graven volume demote v1\n  graven volume demote v1 --discard\n  graven volume demote --all",
		Args:    cobra.ArbitraryArgs,
	}
	c, r := newCall(a, cmd, thePolicysTarget), openapi.JobRequest{Kind: openapi.JobDemote}
	cmd.Flags().BoolVar(&r.Discard, "discard", false, "follow the other site although it lacks writes of this one")
	c.noWaitFlag(cmd)
	f := &planFlags{FlagSet: cmd.Flags()}
	f.BoolVar(&f.apart, "apart", false, "demote each volume on its own, and not with the rest of its guest")
	c.changeRoles(cmd, &r, f, "standby")
	return cmd
}

// NewPromote returns the command `graven volume promote`.
func NewPromote(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "promote [NAME]...",
		Short: "Make standbys primaries, so that gateways can serve them",
		Long: `Import the other site's final backups, and make the disks of a guest primaries.
The command fails unless the guest on the other site was demoted. A volume's
name stands for its whole guest. --dry-run prints the plan.

If the other site is lost, add --force for a failover. It imports the guest's
newest moment if the target answers within ten seconds, and says how old the
disks are. To test a failover, use ` + "`graven volume drill`" + `.

If several sites have written the guest, --force needs --of-cluster with the
site whose disks it keeps. Without --force, --of-cluster this ends the splits
of primaries, whose guests keep running, and leaves standbys alone.`,
		Example: `  graven volume promote v1
  graven volume promote v1 --force
  graven volume promote --all --force --dry-run`,
		Args: cobra.ArbitraryArgs,
	}
	c, r := newCall(a, cmd, thePolicysTarget), openapi.JobRequest{Kind: openapi.JobPromote}
	cmd.Flags().BoolVar(&r.Force, "force", false, "fail over, and do without the other site's newest writes")
	cmd.Flags().BoolVar(&r.AsIs, "as-is", false, "with --force: keep the disks as they are, and don't try the target")
	cmd.Flags().StringVar(&r.OfCluster, "of-cluster", "",
		"in a split: keep the disks of the cluster whose `ID` begins like this, or of \"this\" one")
	c.noWaitFlag(cmd)
	f := &planFlags{FlagSet: cmd.Flags()}
	f.addConsent()
	c.changeRoles(cmd, &r, f, "primary")
	return cmd
}

// changeRoles completes a command that gives volumes a role.
func (c *call) changeRoles(cmd *cobra.Command, r *openapi.JobRequest, f *planFlags, role string) {
	readChoice := choiceFlags(cmd.Flags())
	f.addDryRun()
	f.addExcept()
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		choice, err := readChoice()
		r.OfCluster = strings.ToLower(strings.TrimSpace(r.OfCluster))
		want := &recovery.Request{
			Action: openapi.RecoveryAction(r.Kind), Of: string(choice), Volumes: args, Force: r.Force,
			Discard: r.Discard, OfCluster: r.OfCluster, Target: c.target,
		}
		if err := cmp.Or(err, wantNamesOrChoice(args, choice, "NAME"), f.into(want)); err != nil {
			return err
		}
		switch r.MaxStepBackSeconds = want.MaxStepBackSeconds; {
		case c.noWait && (want.Of != "" || want.Apart):
			return fault.Invalidf("--no-wait is for named volumes, and not for --apart, %s", choiceNames)
		case r.AsIs && !r.Force:
			return fault.Invalidf("--as-is needs --force")
		case f.Changed("of-cluster") && r.OfCluster == "":
			return fault.Invalidf("--of-cluster is empty: give the beginning of an ID that `graven backup ls` shows")
		}
		return (&changeOfRoles{call: c, request: *r, want: want, role: role}).run(cmd.Context(), f.dryRun)
	}
}

// changeOfRoles is one run of a promotion or a demotion.
type changeOfRoles struct {
	*call
	request openapi.JobRequest
	want    *recovery.Request
	role    string
	planned *plan
	made    []openapi.Backup
}

// run goes on after a guest that fails, because the other guests are needed, too.
func (r *changeOfRoles) run(ctx context.Context, dryRun bool) (err error) {
	if r.planned, err = r.plan(ctx, r.want); err != nil {
		return err
	}
	p := r.planned
	if len(p.items) == 0 {
		p.explain(r.App)
		return errors.New("the cluster has no such volume with a backup or a second site")
	}
	if dryRun {
		return cmp.Or(r.ShowValue(map[string]any{"items": p.items, "skipped": p.skipped}, p.table), r.outcome())
	}

	guests := p.guests()
	if len(guests) == 0 && !p.hasFailed() {
		ui.Note(r.Err, "note: all chosen volumes have that role already")
	}
	var first error
	for _, guest := range guests {
		err := r.change(ctx, guest)
		if ctx.Err() != nil {
			return fault.WithHint(context.Cause(ctx), "repeat the command to continue")
		}
		if first = cmp.Or(first, err); r.noWait {
			continue
		}
		for _, it := range guest {
			if err != nil && !r.hasRole(ctx, it) {
				it.fail(err)
			} else if r.request.Force && it.Snapshot != "" {
				r.noteImport(ctx, it)
			}
		}
	}
	if r.noWait && len(guests) > 0 {
		return cmp.Or(first, r.outcome())
	}
	if r.request.Kind == openapi.JobPromote && len(guests) > 0 {
		if err := r.addLateFailures(ctx); err != nil {
			return err
		}
	}
	if len(guests) == 1 && first != nil && r.want.Of == "" {
		return first
	}
	return r.show()
}

// change runs the job of one guest.
func (r *changeOfRoles) change(ctx context.Context, guest []*item) error {
	var standbys, primaries, targets []string
	for _, it := range guest {
		if it.Reason == recovery.TakesOver {
			primaries, targets = append(primaries, it.Volume), append(targets, it.Targets...)
		} else {
			standbys = append(standbys, it.Volume)
		}
	}
	if err := r.takeOver(ctx, primaries, targets); err != nil || len(standbys) == 0 {
		return err
	}

	c := &call{App: r.App, target: r.target, noWait: r.noWait}
	if c.target != "" { // a job for a mistyped target would lock the volume, and wait
		if _, err := c.withFile(ctx); err != nil {
			return err
		}
	}
	request := withVolumes(r.request, standbys)
	if request.Force && slices.ContainsFunc(r.planned.items, func(it *item) bool {
		return it.Group == guest[0].Group && (it.State == openapi.VerdictExists || it.Reason == recovery.TakesOver)
	}) {
		request.AsIs = true // the plan has made sure that the standbys fit the guest's primaries
	}
	made, err := c.job(apiclient.Optional(ctx, "as_is"), request)
	if r.made = append(r.made, made...); openapi.IsProblem(err, openapi.ProblemLogInUse) {
		err = fault.WithHint(err, stopsService, standbys[0])
	}
	return err
}

// takeOver ends the other sites' timelines. It goes on after a target that fails, which may be lost with its site.
func (r *changeOfRoles) takeOver(ctx context.Context, primaries, targets []string) (first error) {
	for _, target := range slices.Compact(slices.Sorted(slices.Values(targets))) {
		c := &call{App: r.App, target: target, noWait: r.noWait}
		_, err := c.withFile(ctx) // or else the jobs would wait for an agent
		if err == nil {
			var made []openapi.Backup
			made, err = c.backUp(ctx, primaries, true)
			r.made = append(r.made, made...)
		}
		first = cmp.Or(first, err)
	}
	return first
}

func withVolumes(r openapi.JobRequest, names []string) openapi.JobRequest {
	if r.Volumes = names; len(names) == 1 {
		r.Volume, r.Volumes = names[0], nil
	}
	return r
}

// hasRole is for a job that has failed. A promotion can fail only for a disk that turns out to have left its guest.
func (r *changeOfRoles) hasRole(ctx context.Context, it *item) bool {
	if r.request.Kind != openapi.JobPromote || it.Reason == recovery.TakesOver {
		return false
	}
	has := r.protectionOf(ctx, it)
	return has != nil && !has.Standby
}

// noteImport corrects the moment of a failover's plan, which has not read the target, if the job has found a later one.
func (r *changeOfRoles) noteImport(ctx context.Context, it *item) {
	has := r.protectionOf(ctx, it)
	if has == nil || has.Primary == nil || has.Primary.Snapshot == it.Snapshot || it.Reason == recovery.TakesOver {
		return
	}
	it.Snapshot, it.TakenAt, it.StepBackSeconds = has.Primary.Snapshot, nil, 0
	it.Reason, it.Detail = "newest", "it has imported its guest's newest moment"
}

// protectionOf returns nil if the volume can't be looked up.
func (r *changeOfRoles) protectionOf(ctx context.Context, it *item) *openapi.Protection {
	if m, err := r.manager(); err == nil {
		if v, err := m.Find(ctx, it.Volume); err == nil {
			return v.Protection
		}
	}
	return nil
}

// addLateFailures plans again after a promotion. Its jobs have imported the last backups, and only these name the disks
// that a guest has got last, and the names that its disks have had last.
func (r *changeOfRoles) addLateFailures(ctx context.Context) error {
	want := *r.want
	want.Force, want.OfCluster = true, "" // so it reads no target
	again, err := r.plan(ctx, &want)
	if err != nil {
		return err
	}
	known := map[string]*item{}
	for _, it := range r.planned.items {
		known[it.Series] = it
	}
	for _, it := range again.items {
		switch first := known[it.Series]; {
		case first == nil && it.Reason == recovery.NoStandby:
			r.planned.items = append(r.planned.items, it)
		case first != nil && it.Reason == recovery.NameTaken:
			*first = *it
		}
	}
	return nil
}

func (r *changeOfRoles) outcome() error {
	left := r.planned.explain(r.App)
	hasOtherCause := func(it *item) bool { return it.Error != "" && it.Reason != recovery.NameTaken }
	switch {
	case len(left) == 0:
		return nil
	case !slices.ContainsFunc(r.planned.items, hasOtherCause): // these volumes may be primaries by now
		return fault.WithHint(fmt.Errorf("a guest would find the wrong disk as %s", words.List(left)),
			"rename the volumes, and repeat the command")
	}
	hint := "remove the causes, and repeat the command"
	isServed := func(it *item) bool { return strings.HasPrefix(it.Detail, "it is in use") }
	if i := slices.IndexFunc(r.planned.items, isServed); i >= 0 {
		hint += "; " + fmt.Sprintf(stopsService, r.planned.items[i].Volume)
	}
	return fault.WithHint(fmt.Errorf("the role of %s was not changed", words.List(left)), "%s", hint)
}

func (r *changeOfRoles) show() error {
	names, failure := []string{}, r.outcome()
	for _, it := range r.planned.items {
		if it.isPlanned() || (it.State == openapi.VerdictExists && r.want.Of == "") {
			names = append(names, it.Volume)
		}
	}
	if failure != nil && len(names) == 0 {
		return failure
	}
	result := map[string]any{
		"volumes": names, "role": r.role, "items": append([]openapi.Backup{}, r.made...),
		"plan": slices.Concat(r.planned.items, r.planned.skipped),
	}
	return cmp.Or(r.ShowValue(result, func(t *ui.Table) {
		t.Row("volume", strings.Join(names, ", "))
		t.Row("role", r.role)
		for _, b := range r.made {
			t.Row("backup", b.Volume+"@"+b.Snapshot)
		}
	}), failure)
}

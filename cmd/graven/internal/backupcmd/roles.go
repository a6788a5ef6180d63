package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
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

const thePolicysTarget = "that of the volume's policy"

// NewDemote returns the command `graven volume demote`.
func NewDemote(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "demote [NAME]",
		Short: "Make a volume a standby, so that the other site can take over",
		Long: `Lock gateways out of a volume, and write its final backup. Stop the guest and
the gateway first. Then promote the volume on the other site; no write is lost.
The command can be repeated.

If both sites were written, use --discard on the site that gives way. A snapshot
keeps its disk, and the volume then follows the other site.`,
		Example: "  graven volume demote v1\n  graven volume demote v1 --discard\n  graven volume demote --all",
		Args:    ui.Exactly("[NAME]"),
	}
	c, r := newCall(a, cmd, thePolicysTarget), openapi.JobRequest{Kind: openapi.JobDemote}
	cmd.Flags().BoolVar(&r.Discard, "discard", false, "follow the other site although it lacks writes of this one")
	c.noWaitFlag(cmd)
	c.changeRoles(cmd, &r, &planFlags{FlagSet: cmd.Flags()}, "standby")
	return cmd
}

// NewPromote returns the command `graven volume promote`.
func NewPromote(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "promote [NAME]...",
		Short: "Make standbys primaries, so that gateways can serve them",
		Long: `Import the other site's final backup, and make the volume the primary. The
command fails unless the volume on the other site was demoted.

If the other site is lost, add --force, which needs no target. The disk stays as
the standby has it, and the command says how old it is. Several volumes are
rolled back to their newest common snapshot, so name a guest's disks together.
--all, --of-together and --of-owner do that for each group. A disk that has left
its group holds no other disk back, and a large step back needs --max-step-back.
--dry-run prints the plan.

A volume that was promoted by force before may have the disk of a forgotten
drill, so it fails until you end the drill, or add --of-cluster this.`,
		Example: `  graven volume promote v1
  graven volume promote data wal --force
  graven volume promote --all --force --dry-run`,
		Args: cobra.ArbitraryArgs,
	}
	c, r := newCall(a, cmd, thePolicysTarget), openapi.JobRequest{Kind: openapi.JobPromote}
	cmd.Flags().BoolVar(&r.Force, "force", false, "do without the other site's newest writes")
	cmd.Flags().StringVar(&r.OfCluster, "of-cluster", "",
		"with the `ID` \"this\": keep the disks that were promoted by force before, although they may be a drill's")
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
		want := &recovery.Request{
			Action: openapi.RecoveryAction(r.Kind), Of: string(choice), Volumes: args, Force: r.Force,
			Discard: r.Discard, OfCluster: r.OfCluster,
		}
		if err := cmp.Or(err, wantNamesOrChoice(args, choice, "NAME"), f.into(want)); err != nil {
			return err
		}
		if r.MaxStepBackSeconds = want.MaxStepBackSeconds; !r.Force {
			want.Target = c.target
		}

		// The job of named volumes plans for itself, but can't ask the user before a step back.
		asksPlan := f.dryRun || want.Apart || want.MaxStepBackSeconds > 0 || len(want.Except) > 0
		if choice != "" || asksPlan || r.Force {
			return c.changePlanned(cmd.Context(), *r, want, f.dryRun, role)
		}
		if err := c.checkNamed(cmd.Context(), want); err != nil {
			return err
		}
		made, err := c.changeRole(cmd.Context(), *r, args)
		if err != nil || c.noWait {
			return err
		}
		return c.showRole(args, role, made, &plan{})
	}
}

// checkNamed prints the warnings of the plan for named volumes, and refuses what their job would not see: a job knows
// only its own volumes and one target. The job's errors stay the answer for all else, such as an unknown name.
func (c *call) checkNamed(ctx context.Context, want *recovery.Request) error {
	p, err := c.plan(ctx, want)
	refusal, isRefused := errors.AsType[*openapi.ProblemError](err)
	switch _, isInvalid := errors.AsType[*recovery.RequestError](err); {
	case isInvalid:
	case isRefused && refusal.Problem.Status == http.StatusForbidden: // the caller may still create the job
		ui.Note(c.Err, "warning: only the job checks the volumes, because no plan was made: %v", err)
	case err != nil:
		return err
	case slices.ContainsFunc(p.items, func(it *item) bool { return recovery.OnlyPlansRefuse(&it.Verdict) }):
		return c.outcomeOfRoles(p)
	}
	return nil
}

// changePlanned goes on after a guest that fails, because the other guests are needed, too.
func (c *call) changePlanned(
	ctx context.Context, r openapi.JobRequest, want *recovery.Request, dryRun bool, role string,
) error {
	if c.noWait && (want.Of != "" || want.Apart || len(want.Except) > 0) {
		return fault.Invalidf("--no-wait is for named volumes, and not for --apart, --except, %s", choiceNames)
	}
	p, err := c.plan(ctx, want)
	if err != nil {
		return err
	}
	if len(p.items) == 0 {
		p.explain(c.App)
		return errors.New("the cluster has no such volume with a backup or a second site")
	}
	isRefused := slices.ContainsFunc(p.items, func(it *item) bool { return it.Error != "" })
	isOneJob := want.Of == "" && !want.Apart
	if dryRun {
		err := c.ShowValue(map[string]any{"items": p.items, "skipped": p.skipped}, p.table)
		return cmp.Or(err, c.outcomeOfRoles(p))
	} else if isOneJob && isRefused {
		return fault.Mark(c.outcomeOfRoles(p), fault.ErrInvalid)
	}

	batches := batchesOf(p, r.Kind)
	if isOneJob { // also with the primaries, whose alarms a forced promotion clears
		batches = [][]*item{p.items}
	} else if len(batches) == 0 && !isRefused {
		ui.Note(c.Err, "note: all chosen volumes have that role already")
	}
	var changed []string
	var made []openapi.Backup
	for i := 0; i < len(batches); i++ {
		batch := batches[i]
		if !isOneJob && !batch[0].isPlanned() { // spareGuest has failed it
			continue
		}
		var names []string
		for _, it := range batch {
			names = append(names, it.Volume)
		}
		some, err := (&call{App: c.App, target: c.target, noWait: c.noWait}).changeRole(ctx, r, names)
		switch {
		case ctx.Err() != nil:
			return fault.WithHint(context.Cause(ctx), "repeat the command to continue")
		case isOneJob && (err != nil || c.noWait):
			return err
		case err == nil:
			changed, made = append(changed, names...), append(made, some...)
			continue
		}
		if parts := c.splitAgain(ctx, want, batch); len(parts) > 1 {
			batches = append(batches, parts...)
			continue
		}
		for _, it := range batch {
			it.fail(err)
		}
		spareGuest(p, batch[0], changed)
	}
	if r.Kind == openapi.JobPromote && !r.Force && len(changed) > 0 {
		if err := c.addLateFailures(ctx, p, want); err != nil {
			return err
		}
	}
	failure := c.outcomeOfRoles(p)
	if failure != nil && len(changed) == 0 {
		return failure
	}
	return cmp.Or(failure, c.showRole(changed, role, made, p))
}

// splitAgain returns the jobs for the volumes of a planned promotion that has failed. That job has imported the final
// backups, and only these may say that a disk was deleted, and so has none.
func (c *call) splitAgain(ctx context.Context, want *recovery.Request, batch []*item) [][]*item {
	if len(batch) < 2 || want.Force {
		return nil
	}
	m, err := c.manager()
	if err != nil {
		return nil
	}
	again, err := m.PlanRecovery(ctx, *want)
	if err != nil { // the job's error counts
		return nil
	}
	for _, it := range batch {
		i := slices.IndexFunc(again.Items, func(v openapi.Verdict) bool { return v.Volume == it.Volume })
		if i < 0 || again.Items[i].State != openapi.VerdictPlanned {
			return nil
		}
		it.Group = again.Items[i].Group
	}
	return batchesOf(&plan{items: batch}, openapi.JobPromote)
}

// addLateFailures plans again after a planned switch. Its jobs have imported the final backups, and only these name
// the disks that a guest has got last, and the names that its disks have had last.
func (c *call) addLateFailures(ctx context.Context, p *plan, want *recovery.Request) error {
	again, err := c.plan(ctx, want)
	if err != nil {
		return err
	}
	known := map[string]bool{}
	for _, it := range p.items {
		known[it.Series] = true
	}
	for _, it := range again.items {
		switch {
		case it.Error != "" && !known[it.Series]:
			p.items = append(p.items, it)
		case it.Reason == recovery.NameTaken:
			if i := slices.IndexFunc(p.items, func(first *item) bool { return first.Volume == it.Volume }); i >= 0 {
				p.items[i] = it
			}
		}
	}
	return nil
}

// spareGuest fails the other disks of a guest while none of them has changed its role, so that one site can run it.
func spareGuest(p *plan, failed *item, changed []string) {
	guest := slices.DeleteFunc(slices.Clone(p.items), func(it *item) bool {
		return failed.Group == "" || it.Group != failed.Group || !it.isPlanned()
	})
	if slices.ContainsFunc(guest, func(it *item) bool { return slices.Contains(changed, it.Volume) }) {
		return
	}
	for _, it := range guest {
		it.fail(fmt.Errorf("it was left alone, because %s of its group has failed", failed.Volume))
	}
}

// batchesOf returns the volumes of each job. A demotion takes only one volume.
func batchesOf(p *plan, kind openapi.JobKind) (batches [][]*item) {
	index := map[string]int{}
	for _, it := range p.items {
		if !it.isPlanned() {
			continue
		}
		key := cmp.Or(it.Group, it.Volume)
		if kind == openapi.JobDemote {
			key = it.Volume
		}
		if _, has := index[key]; !has {
			index[key], batches = len(batches), append(batches, nil)
		}
		batches[index[key]] = append(batches[index[key]], it)
	}
	return batches
}

func (c *call) outcomeOfRoles(p *plan) error {
	left := p.explain(c.App)
	hasOtherCause := func(it *item) bool { return it.Error != "" && it.Reason != recovery.NameTaken }
	switch {
	case len(left) == 0:
		return nil
	case !slices.ContainsFunc(p.items, hasOtherCause): // these volumes may be primaries by now
		return fault.WithHint(fmt.Errorf("a guest would find the wrong disk as %s", words.List(left)),
			"rename the volumes, and repeat the command")
	}
	return fault.WithHint(fmt.Errorf("the role of %s was not changed", words.List(left)),
		"remove the causes, and repeat the command")
}

func (c *call) changeRole(ctx context.Context, r openapi.JobRequest, names []string) ([]openapi.Backup, error) {
	if r.Volumes = names; len(names) == 1 {
		r.Volume, r.Volumes = names[0], nil
	}
	if r.Force {
		c.target = ""
	} else if c.target != "" { // a job for a mistyped target would lock the volume, and wait
		if _, err := c.withFile(ctx); err != nil {
			return nil, err
		}
	}
	made, err := c.job(apiclient.Optional(ctx, "of_cluster"), r)
	if openapi.IsProblem(err, openapi.ProblemLogInUse) {
		err = fault.WithHint(err, "if the gateway is a service, `systemctl stop graven-volume@%s` stops it", names[0])
	}
	return made, err
}

func (c *call) showRole(names []string, role string, made []openapi.Backup, p *plan) error {
	result := map[string]any{
		"volumes": append([]string{}, names...), "role": role, "items": append([]openapi.Backup{}, made...),
		"plan": append([]*item{}, slices.Concat(p.items, p.skipped)...),
	}
	return c.ShowValue(result, func(t *ui.Table) {
		t.Row("volume", strings.Join(names, ", "))
		t.Row("role", role)
		for _, b := range made {
			t.Row("backup", b.Volume+"@"+b.Snapshot)
		}
	})
}

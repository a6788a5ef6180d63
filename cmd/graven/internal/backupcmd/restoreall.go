package backupcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// restoreOfMany keeps nothing between two runs: the plan tells how far an earlier run has come.
type restoreOfMany struct {
	*call
	api  *openapi.ClientWithResponses
	want recovery.Request
	// request has what all jobs have in common.
	request openapi.JobRequest
	dryRun  bool
	// accepted, unless nil, is called after all checks.
	accepted func(context.Context) error
	planned  *plan
}

func (r *restoreOfMany) run(ctx context.Context) (err error) {
	if r.api, err = r.Client(); err != nil {
		return err
	}
	if _, _, err := r.begin(ctx, nil); err != nil {
		return err
	}
	if r.want.Action == openapi.RecoveryRestore {
		r.want.Target = r.target
	}
	if r.planned, err = r.plan(ctx, &r.want); err != nil {
		return err
	}
	if len(r.planned.items) == 0 && r.want.Action == openapi.RecoveryFollow {
		ui.Note(r.Err, "note: target %s has no recent backup of such a volume yet", r.target)
	} else if len(r.planned.items) == 0 {
		r.planned.explain(r.App)
		return fault.WithHint(fmt.Errorf("target %s has no backup of such a volume", r.target),
			"`graven backup ls --target %s` lists those that you may use; --of-together takes the name of "+
				"--together, and --of-owner that of --owner or --group", r.target)
	}

	if err := r.checkPolicies(ctx); err != nil {
		return err
	}
	lack := r.checkRoom(ctx) // a dry run still prints the plan, which shows what to leave out
	if !r.dryRun {
		if lack != nil {
			return lack
		}
		if err := r.follow(ctx); err != nil {
			return err
		}
	}
	shown := map[string]any{"items": r.planned.items, "skipped": r.planned.skipped}
	return cmp.Or(r.ShowValue(shown, r.planned.table), lack, r.outcome())
}

// follow does what the plan says.
func (r *restoreOfMany) follow(ctx context.Context) error {
	if r.accepted != nil {
		if err := r.accepted(ctx); err != nil {
			return err
		}
	}
	if err := r.addPolicies(ctx); err != nil {
		return err
	}
	r.hold(ctx, true)
	return r.runJobs(ctx)
}

// namesPolicies reports whether a flag replaces the policies of the new volumes.
func (r *restoreOfMany) namesPolicies() bool {
	return len(r.request.Policies) > 0 || slices.Contains(r.request.Without, "policy")
}

// checkPolicies refuses a flag with which each job would fail, so that a dry run shows it, too.
func (r *restoreOfMany) checkPolicies(ctx context.Context) error {
	for _, name := range r.request.Policies {
		isIt := func(p openapi.Policy) bool { return p.Name == name }
		if r.request.Standby && slices.ContainsFunc(r.planned.policies, isIt) {
			continue
		}
		_, err := apicall.Checked(r.api.GetPolicyWithResponse(ctx, name))
		if openapi.IsProblem(err, openapi.ProblemNotFound) { // the jobs report any other error
			return fault.WithHint(err, "`graven policy set %s` creates it; without --policy, the volumes get their "+
				"former policies", name)
		}
	}
	return nil
}

// addPolicies creates the policies that the new volumes inherit. A standby inherits them at its promotion, even if a
// flag names its policies.
func (r *restoreOfMany) addPolicies(ctx context.Context) error {
	if (len(r.request.Policies) > 0 && !r.request.Standby) || slices.Contains(r.request.Without, "policy") {
		return nil
	}
	api := r.api
	for _, p := range r.planned.policies {
		switch _, err := apicall.Checked(api.SetPolicyWithResponse(ctx, p.Name, apicall.SettingsOf(p))); {
		case openapi.IsProblem(err, openapi.ProblemForbidden):
			ui.Note(r.Err, "warning: the cluster lacks policy %s, and only an admin can create it", p.Name)
		case err != nil:
			return fault.AddHint(fmt.Errorf("create policy %s: %w", p.Name, err),
				"create it yourself, or restore with --policy none")
		default:
			ui.Note(r.Err, "note: created policy %s from the backups", p.Name)
		}
	}
	return nil
}

func (r *restoreOfMany) outcome() error {
	failed := r.planned.explain(r.App)
	if len(failed) == 0 {
		return nil
	}
	all := words.Count(uint64(len(r.planned.items)), "volume")
	return fault.WithHint(fmt.Errorf("%d of %s can't be restored whole", len(failed), all),
		"remove the causes; then %s", r.howToRepeat())
}

// howToRepeat pins the time of a restore in place, because policies back up a group that is only partly restored.
func (r *restoreOfMany) howToRepeat() string {
	if r.want.InPlace {
		return "repeat the command with --at " + r.want.At.UTC().Format(time.RFC3339) +
			", which restores all chosen volumes again"
	}
	return "repeat the command, which leaves the restored volumes alone"
}

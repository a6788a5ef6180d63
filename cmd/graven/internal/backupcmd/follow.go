package backupcmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
)

func newFollow(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "follow POLICY",
		Short: "Give each volume of another site a standby, now and later",
		Long: `Create a standby with this policy for each chosen volume that has a recent
backup in the policy's target. From then on, the cluster itself gives each new
volume of the other site a standby. A standby also keeps its primary's policies,
which the command creates. Only admins may run the command; repeat it to
continue it. --stop ends that, and leaves the present standbys alone.`,
		Example: `  graven backup follow mirror --all
  graven backup follow mirror --of-owner shop
  graven backup follow mirror --stop`,
		Args: ui.Exactly("POLICY"),
	}
	a.TargetsFlag(cmd.Flags())
	readChoice := choiceFlags(cmd.Flags())
	stop := cmd.Flags().Bool("stop", false, "create no more standbys")
	f := &planFlags{FlagSet: cmd.Flags()}
	f.addDryRun()
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		choice, err := readChoice()
		if err == nil && *stop == (choice != "") {
			err = fault.Invalidf("choose volumes with %s, or else use --stop", choiceNames)
		}
		if err == nil && *stop && f.dryRun {
			err = fault.Invalidf("--stop has no plan: leave --dry-run out")
		}
		if err != nil {
			return err
		}
		return (&call{App: a}).follow(cmd.Context(), args[0], choice, f.dryRun)
	}
	return cmd
}

// policyToChange refuses a policy from a restored etcd. Any change would confirm its counts, which may be outdated.
func policyToChange(ctx context.Context, client *openapi.ClientWithResponses, name string) (schedule.Policy, error) {
	p, err := apicall.Answer[struct {
		schedule.Policy
		IsPaused bool `json:"retention_paused"`
	}](client.GetPolicyWithResponse(ctx, name))
	switch {
	case openapi.IsProblem(err, openapi.ProblemNotFound):
		err = fault.WithHint(err, "create it as at the other site, with `graven policy set`")
	case p.IsPaused:
		err = fmt.Errorf("etcd was restored, and a change of policy %s would resume its deletions", name)
		err = fault.WithHint(err, "check its counts, run `graven policy set %s`, and repeat this command", name)
	}
	return p.Policy, err
}

func (c *call) follow(ctx context.Context, policy string, choice schedule.Choice, dryRun bool) error {
	client, err := c.Client()
	if err != nil {
		return err
	}
	api := client
	p, err := policyToChange(ctx, client, policy)
	if err != nil {
		return err
	}
	if was := p.Follow; was != "" && choice != "" && choice != was && choice != schedule.AllVolumes {
		err := fault.Invalidf("policy %s follows %q already, and a policy has only one choice", policy, was)
		return fault.WithHint(err, "use --all or a second policy, or first run `graven backup follow %s --stop`",
			policy)
	}
	p.Follow = choice
	slots, err := schedule.New(p)
	if err != nil {
		return fault.Invalidf("policy %s has no target: run `graven policy set %[1]s --backup TARGET`", policy)
	}
	save := func(ctx context.Context) error {
		_, err := apicall.Checked(api.SetPolicyWithResponse(ctx, policy, apicall.SettingsOf(p)))
		return err
	}
	if choice == "" {
		if err := save(ctx); err != nil {
			return err
		}
		return c.ShowValue(p, func(t *ui.Table) { t.Row("stopped", policy) })
	}

	status, err := apicall.Answer[openapi.Status](client.GetStatusWithResponse(ctx))
	if err != nil {
		return err
	}
	c.target = p.Backup
	r := &restoreOfMany{
		call: c, accepted: save, dryRun: dryRun,
		want: recovery.Request{Action: openapi.RecoveryFollow, Policy: policy, Of: string(choice)},
		request: openapi.JobRequest{
			Kind: openapi.JobRestore, Standby: true, Policies: []string{policy},
			Replicas: spec.ReplicasOfStandby(status.Daemons.Up + status.Daemons.Down),
		},
	}
	if err = r.run(ctx); err != nil && r.planned != nil && ctx.Err() == nil {
		return fault.AddHint(err, fmt.Sprintf("for flags that this command lacks, first create such standbys with "+
			"`graven backup restore --standby --target %s --newer-than %v`", p.Backup, 2*slots.Patience()))
	}
	return err
}

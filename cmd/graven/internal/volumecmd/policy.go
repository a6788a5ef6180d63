package volumecmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// NewPolicy returns the command `graven policy`.
func NewPolicy(a *ui.App) *cobra.Command {
	return ui.Group("policy", "Take snapshots and backups on a schedule",
		`A policy takes a snapshot of each of its volumes at an interval, backs it up if
it names a target, and deletes its own old snapshots and backups.
`+"`graven volume set NAME --policy POLICY`"+` gives it to a volume.`,
		newPolicySet(a), newPolicyLs(a), newPolicyRm(a))
}

func newPolicySet(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "set POLICY",
		Short: "Create or change a policy",
		Long: `Create or change a policy; only admins may. A setting that you don't name stays
as it is.

Each count keeps the newest snapshot of that many periods. Only periods that
have a snapshot count, so nothing expires during an outage. The counts also
apply to the policy's backups, of which --keep-snapshots lets more stay than of
snapshots. A lower count deletes snapshots at once.

A missed run is made up once. Each volume has its turn up to ten minutes after
the time, so that not all start at once.`,
		Example: `  graven policy set nightly --every 1d --at 02:00 --zone Europe/Berlin \
      --keep-daily 7 --keep-weekly 4
  graven policy set nightly --backup offsite --keep-snapshots 2 --verify 30d
  graven policy set nightly --default --freeze
  graven policy set hourly --every 1h --keep-last 24`,
		Args: ui.Exactly("POLICY"),
	}
	addPolicyFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, name := cmd.Context(), args[0]
		if !schedule.IsName(name) || limits.IsNone(name) {
			return fault.Invalidf("the policy is called %q: its name %s, and must not mean none", name,
				schedule.NameRule)
		}
		api, err := policyAPI(a)
		if err != nil {
			return err
		}
		p, err := apicall.Answer[schedule.Policy](api.GetPolicyWithResponse(ctx, name))
		if err != nil && !openapi.IsProblem(err, openapi.ProblemNotFound) {
			return err
		}
		p.Name = name
		if err := readPolicyFlags(cmd.Flags(), &p); err != nil {
			return err
		}
		set, err := apicall.Answer[openapi.Policy](api.SetPolicyWithResponse(ctx, name, apicall.SettingsOf(p)))
		if err != nil {
			return err
		}
		noteMissingTarget(ctx, a, api, set.Backup)
		return a.ShowValue(set, func(t *ui.Table) { policyRows(t, set) })
	}
	return cmd
}

func policyAPI(a *ui.App) (*openapi.ClientWithResponses, error) {
	api, err := a.Client()
	if err != nil {
		return nil, err
	}
	return api, nil
}

func noteMissingTarget(ctx context.Context, a *ui.App, api *openapi.ClientWithResponses, name string) {
	list, _ := apicall.Answer[openapi.TargetList](api.ListTargetsWithResponse(ctx)) // the policy is set anyway
	if slices.ContainsFunc(list.Items, func(t openapi.Target) bool { return t.Name == name && len(t.Daemons) == 0 }) {
		ui.Note(a.Err, "note: no agent has the target %s yet; backups begin when an agent has its file, "+
			"and its folder if it has one", name)
	}
}

func newPolicyLs(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:     "ls",
		Short:   "List the policies",
		Example: "  graven policy ls",
		Args:    ui.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := policyAPI(a)
			if err != nil {
				return err
			}
			list, err := apicall.Answer[openapi.PolicyList](api.ListPoliciesWithResponse(cmd.Context()))
			if err != nil {
				return err
			}
			return a.ShowValue(list, func(t *ui.Table) { policyRows(t, list.Items...) })
		},
	}
}

func policyRows(t *ui.Table, policies ...openapi.Policy) {
	t.Row("POLICY", "EVERY", "AT", "KEEPS", "BACKUP", "VOLUMES", "ALSO")
	for _, p := range policies {
		var keeps []string
		for i, n := range []int32{p.KeepLast, p.KeepHourly, p.KeepDaily, p.KeepWeekly, p.KeepMonthly} {
			if n > 0 {
				keeps = append(keeps, fmt.Sprint(n, " ", keepPeriods()[i]))
			}
		}
		if p.KeepSnapshots > 0 {
			keeps = append(keeps, "but only "+words.Count(uint64(p.KeepSnapshots), "snapshot"))
		}
		if p.RetentionPaused {
			keeps = append(keeps, "and all others until it is set again")
		}
		backup := cmp.Or(p.Backup, "-")
		if p.RefreshSeconds > 0 {
			backup += ", refreshed after " + intervalText(p.RefreshSeconds)
		}
		if p.VerifySeconds > 0 {
			backup += ", verified every " + intervalText(p.VerifySeconds)
		}
		at := cmp.Or(p.At, "00:00") + " " + cmp.Or(p.Zone, "UTC")
		t.Row(p.Name, intervalText(p.EverySeconds), at, strings.Join(keeps, ", "), backup, p.Volumes, traitsOf(p))
	}
}

func traitsOf(p openapi.Policy) string {
	var all []string
	if p.Default {
		all = append(all, "default")
	}
	if p.Freeze {
		all = append(all, "freezes")
	}
	if p.Follow != "" {
		all = append(all, "follows "+ui.Printable(p.Follow))
	}
	return strings.Join(all, ", ")
}

// intervalText returns an interval in the largest unit that divides it.
func intervalText(seconds int64) string {
	for i, unit := range []int64{86400, 3600, 60} {
		if seconds%unit == 0 {
			return fmt.Sprintf("%d%c", seconds/unit, "dhm"[i])
		}
	}
	return fmt.Sprintf("%ds", seconds)
}

func newPolicyRm(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:     "rm POLICY",
		Short:   "Remove a policy that no volume has",
		Long:    "Remove a policy that no volume has. Its snapshots and backups stay.",
		Example: "  graven policy rm hourly",
		Args:    ui.Exactly("POLICY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := policyAPI(a)
			if err != nil {
				return err
			}
			err = ui.Remove(cmd.Context(), func(ctx context.Context) (*openapi.DeletePolicyResponse, error) {
				return api.DeletePolicyWithResponse(ctx, args[0])
			})
			if openapi.IsProblem(err, openapi.ProblemNotFound) {
				return fault.WithHint(err, "`graven policy ls` lists the policies")
			} else if err != nil {
				return err
			}
			return a.ShowRemoved("policy", args[0])
		},
	}
}

// protectionRows adds a volume's policies, its role and its newest backups.
func protectionRows(t *ui.Table, p *openapi.Protection) {
	if p == nil {
		return
	}
	if p.Standby {
		t.Row("role", "standby of target "+p.Target)
	}
	if p.Standby && p.Primary != nil && p.Primary.Name != "" {
		t.Row("name of primary", p.Primary.Name)
	}
	t.Row("policies", cmp.Or(strings.Join(p.Policies, ", "), "none"))
	if p.Together != "" {
		t.Row("together", p.Together)
	}
	if p.NextSnapshotAt != nil {
		t.Row("next snapshot", words.Time(*p.NextSnapshotAt))
	}
	for _, b := range p.Backups {
		if b.TakenAt != nil {
			t.Row("newest backup", fmt.Sprintf("%s in %s, of %s", b.Snapshot, b.Target, words.Time(*b.TakenAt)))
		}
		if b.VerifiedAt != nil {
			t.Row("backups verified", words.Time(*b.VerifiedAt)+" in "+b.Target)
		}
		if b.Damage != "" {
			t.Row("damaged backups", b.Target+": "+b.Damage)
		}
		if b.RetentionError != "" {
			t.Row("retention stopped", b.RetentionError)
		}
	}
	if p.Split != "" {
		t.Row("split", p.Split)
	}
	if p.ThawError != "" {
		t.Row("thaw fails", ui.Printable(p.ThawError))
	}
	if p.FreezeError != "" {
		t.Row("freeze fails", ui.Printable(p.FreezeError))
	}
}

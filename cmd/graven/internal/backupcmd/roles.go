package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/schedule"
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
	c.changeRoles(cmd, &r, "standby")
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
--all, --of-group and --of-owner do that for each group.`,
		Example: `  graven volume promote v1
  graven volume promote data wal --force
  graven volume promote --all --force`,
		Args: cobra.ArbitraryArgs,
	}
	c, r := newCall(a, cmd, thePolicysTarget), openapi.JobRequest{Kind: openapi.JobPromote}
	cmd.Flags().BoolVar(&r.Force, "force", false, "do without the other site's newest writes")
	c.noWaitFlag(cmd)
	c.changeRoles(cmd, &r, "primary")
	return cmd
}

// changeRoles completes a command that gives volumes a role.
func (c *call) changeRoles(cmd *cobra.Command, r *openapi.JobRequest, role string) {
	readChoice := choiceFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		choice, err := readChoice()
		if err := cmp.Or(err, wantNamesOrChoice(args, choice, "NAME")); err != nil {
			return err
		}
		if choice != "" {
			return c.changeChosen(cmd.Context(), *r, choice, role)
		}
		made, err := c.changeRole(cmd.Context(), *r, args)
		if err != nil || c.noWait {
			return err
		}
		return c.showRole(args, role, made)
	}
}

// changeChosen goes on after a volume that fails, because the other guests are needed, too.
func (c *call) changeChosen(ctx context.Context, r openapi.JobRequest, choice schedule.Choice, role string) error {
	if c.noWait {
		return fault.Invalidf("--no-wait is for named volumes, and not for %s", choiceNames)
	}
	api, err := c.Client()
	if err != nil {
		return err
	}
	volumes, err := listVolumes(ctx, api)
	if err != nil {
		return err
	}
	batches, chosen := batchesOf(volumes, choice, r.Kind == openapi.JobPromote)
	if chosen == 0 {
		return errors.New("the cluster has no such volume with a backup or a second site")
	}
	if len(batches) == 0 {
		ui.Note(c.Err, "note: all chosen volumes have that role already")
	}
	noteSuffixes(c.App, volumes, slices.Concat(batches...))
	var changed, left []string
	var made []openapi.Backup
	for _, names := range batches {
		some, err := (&call{App: c.App, target: c.target}).changeRole(ctx, r, names)
		if ctx.Err() != nil {
			return fault.WithHint(context.Cause(ctx), "repeat the command to continue")
		} else if err != nil {
			ui.Note(c.Err, "%s: %s", strings.Join(names, ", "), ui.Printable(err.Error()))
			left = append(left, names...)
			continue
		}
		changed, made = append(changed, names...), append(made, some...)
	}
	if len(left) == 0 {
		return c.showRole(changed, role, made)
	} else if len(changed) > 0 {
		_ = c.showRole(changed, role, made) // the failure matters more
	}
	return fault.WithHint(fmt.Errorf("the role of %s was not changed", words.List(left)),
		"remove the causes, and repeat the command")
}

// noteSuffixes names the standbys that could not get the names of their primaries.
func noteSuffixes(a *ui.App, volumes []openapi.Volume, chosen []string) {
	for i := range volumes {
		v := &volumes[i]
		suffix := fmt.Sprintf("-%.8s", cmp.Or(v.Protection, &openapi.Protection{}).Series)
		if name, ok := strings.CutSuffix(v.Name, suffix); ok && slices.Contains(chosen, v.Name) {
			ui.Note(a.Err, "warning: the other site's volume %s is called %s here, because its name was taken", name,
				v.Name)
		}
	}
}

// batchesOf returns the volumes of each job, and how many volumes with backups are chosen. A promotion takes the
// standbys of a group together. A demotion also repeats that of a standby, which may lack its final backup.
func batchesOf(volumes []openapi.Volume, choice schedule.Choice, promotes bool) (batches [][]string, chosen int) {
	ofGroup := map[string]int{}
	for i := range volumes {
		v, p := &volumes[i], cmp.Or(volumes[i].Protection, &openapi.Protection{})
		if !choice.Includes(p.Together, v.Log.Owner, v.Log.Groups) || (len(p.Backups) == 0 && !p.Standby) ||
			strings.HasPrefix(v.Name, schedule.DeletedClaimPrefix) {
			continue
		}
		if chosen++; promotes && !p.Standby {
			continue
		}
		// Volumes of different owners are one group only if they share a group of clients.
		keys := append([]string{"/" + v.Log.Owner}, v.Log.Groups...)
		at := len(batches)
		for _, key := range keys {
			if n, ok := ofGroup[p.Together+" "+key]; ok && promotes && p.Together != "" {
				at = n
			}
		}
		if at == len(batches) {
			batches = append(batches, nil)
		}
		batches[at] = append(batches[at], v.Name)
		for _, key := range keys {
			ofGroup[p.Together+" "+key] = at
		}
	}
	return batches, chosen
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
	made, err := c.job(ctx, r)
	if openapi.IsProblem(err, openapi.ProblemLogInUse) {
		err = fault.WithHint(err, "if the gateway is a service, `systemctl stop graven-volume@%s` stops it", names[0])
	}
	return made, err
}

func (c *call) showRole(names []string, role string, made []openapi.Backup) error {
	result := map[string]any{
		"volumes": append([]string{}, names...), "role": role, "items": append([]openapi.Backup{}, made...),
	}
	return c.ShowValue(result, func(t *ui.Table) {
		t.Row("volume", strings.Join(names, ", "))
		t.Row("role", role)
		for _, b := range made {
			t.Row("backup", b.Volume+"@"+b.Snapshot)
		}
	})
}

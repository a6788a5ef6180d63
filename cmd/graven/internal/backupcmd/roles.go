package backupcmd

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
)

const thePolicysTarget = "that of the volume's policy"

// NewDemote returns the command `graven volume demote`.
func NewDemote(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "demote NAME",
		Short: "Make a volume a standby, so that the other site can take over",
		Long: `Lock gateways out of a volume, and write its final backup. Stop the guest and
the gateway first. Then promote the volume on the other site; no write is lost.
The command can be repeated.

If both sites were written, use --discard on the site that gives way. A snapshot
keeps its disk, and the volume then follows the other site.`,
		Example: "  graven volume demote v1\n  graven volume demote v1 --discard",
		Args:    ui.Exactly("NAME"),
	}
	c, r := newCall(a, cmd, thePolicysTarget), openapi.JobRequest{Kind: openapi.JobDemote}
	cmd.Flags().BoolVar(&r.Discard, "discard", false, "follow the other site although it lacks writes of this one")
	c.noWaitFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return c.changeRole(cmd.Context(), r, args, "standby") }
	return cmd
}

// NewPromote returns the command `graven volume promote`.
func NewPromote(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "promote NAME...",
		Short: "Make standbys primaries, so that gateways can serve them",
		Long: `Import the other site's final backup, and make the volume the primary. The
command fails unless the volume on the other site was demoted.

If the other site is lost, add --force, which needs no target. The disk stays as
the standby has it, and the command says how old it is. Several volumes are
rolled back to their newest common snapshot, so name a guest's disks together.`,
		Example: "  graven volume promote v1\n  graven volume promote data wal --force",
		Args:    ui.OneOrMore("NAME"),
	}
	c, r := newCall(a, cmd, thePolicysTarget), openapi.JobRequest{Kind: openapi.JobPromote}
	cmd.Flags().BoolVar(&r.Force, "force", false, "do without the other site's newest writes")
	c.noWaitFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return c.changeRole(cmd.Context(), r, args, "primary") }
	return cmd
}

func (c *call) changeRole(ctx context.Context, r openapi.JobRequest, names []string, role string) error {
	if r.Volumes = names; len(names) == 1 {
		r.Volume, r.Volumes = names[0], nil
	}
	if r.Force {
		c.target = ""
	} else if c.target != "" { // a job for a mistyped target would lock the volume, and wait
		if _, err := c.withFile(ctx); err != nil {
			return err
		}
	}
	made, err := c.job(ctx, r)
	if openapi.IsProblem(err, openapi.ProblemLogInUse) {
		return fault.WithHint(err, "if the gateway is a service, `systemctl stop graven-volume@%s` stops it", names[0])
	}
	if err != nil || c.noWait {
		return err
	}
	result := map[string]any{"volumes": names, "role": role, "items": append([]openapi.Backup{}, made...)}
	return c.ShowValue(result, func(t *ui.Table) {
		t.Row("volume", strings.Join(names, ", "))
		t.Row("role", role)
		for _, b := range made {
			t.Row("backup", b.Volume+"@"+b.Snapshot)
		}
	})
}

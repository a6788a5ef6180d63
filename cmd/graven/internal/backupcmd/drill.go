package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// NewDrill returns the command `graven volume drill`.
func NewDrill(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "drill [NAME]...",
		Short: "Test a failover on clones of standbys",
		Long: `Clone the moment that a guest's standbys have imported last. The clone of NAME
is called NAME-drill, and has no policy. Serve the clones to a test guest, while
the standbys go on importing. --end deletes the clones with their snapshots.`,
		Example: "  graven volume drill v1\n  graven volume drill --all\n  graven volume drill --all --end",
		Args:    cobra.ArbitraryArgs,
	}
	readChoice, f := choiceFlags(cmd.Flags()), &planFlags{FlagSet: cmd.Flags()}
	end := f.Bool("end", false, "delete the clones of the drill")
	f.addDryRun()
	f.addExcept()
	f.addConsent()
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		choice, err := readChoice()
		want := &recovery.Request{Action: openapi.RecoveryDrill, Of: string(choice), Volumes: args, End: *end}
		if err := cmp.Or(err, wantNamesOrChoice(args, choice, "NAME"), f.into(want)); err != nil {
			return err
		}
		return (&call{App: a}).drill(cmd.Context(), want, f.dryRun)
	}
	return cmd
}

func (c *call) drill(ctx context.Context, want *recovery.Request, dryRun bool) error {
	p, err := c.plan(ctx, want)
	switch {
	case err != nil:
		return err
	case len(p.items) == 0 && want.End:
		ui.Note(c.Err, "note: the chosen volumes have no clones of a drill")
	case len(p.items) == 0:
		return errors.New("the cluster has no such standby")
	}
	for _, it := range p.items {
		if dryRun || !it.isPlanned() {
			continue
		}
		r, state := openapi.JobRequest{Kind: openapi.JobDelete, Volume: it.Volume, WithSnapshots: true}, deleted
		if !want.End {
			r = openapi.JobRequest{Kind: openapi.JobClone, Volume: it.Volume, DefaultPolicy: new(false)}
			r.From, state = &openapi.SnapshotOf{Volume: it.From, Snapshot: it.Snapshot}, "cloned"
		}
		if _, err := c.result(ctx, r); ctx.Err() != nil {
			return fault.WithHint(context.Cause(ctx), "end the drill with --end")
		} else if it.State = openapi.VerdictState(state); err != nil {
			it.fail(err)
		}
	}

	err = c.ShowValue(map[string]any{"items": p.items, "skipped": p.skipped}, p.table)
	if failed := p.explain(c.App); err == nil && len(failed) > 0 {
		return fmt.Errorf("the command has failed for %s", words.List(failed))
	}
	return err
}

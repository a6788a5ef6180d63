package poolcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/pmemlog"
)

func newPoolRemove(a *ui.App) *cobra.Command {
	var yes bool
	var durability string
	cmd := &cobra.Command{
		Use:   "remove PATH REPLICA",
		Short: "Delete a replica and its data from a pool",
		Long: `Delete a replica and its data from a pool. The command first shows what would
be deleted, and asks for the replica's ID.

Use this for quarantined replicas, which the control plane does not know and
does not remove (see ` + "`graven daemon show`" + `). To delete a log, use
` + "`graven log rm`" + `; to move a replica, ` + "`graven log replace`" + `. The pool keeps the
ID, so that the replica can't be created again without its data.`,
		Example: `  graven pool remove /var/lib/graven 4f1c0e6a-2b51-4f0e-8a57-0d2f0f6f8b11
  graven pool remove /var/lib/graven 4f1c --yes`,
		Args: ui.Exactly("PATH", "REPLICA"),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask")
	ui.DurabilityFlag(cmd.Flags(), &durability)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !yes && !ui.IsTerminal(a.In) {
			return fault.Invalidf("the command asks for the replica's ID, but standard input is not a terminal: confirm with --yes")
		}
		if err := ui.CheckPoolMedia(agent.MediaPmem, durability); err != nil {
			return err
		}
		r, kind, err := givenUpReplica(cmd.Context(), a, args[0], args[1])
		if err != nil {
			return err
		}
		if !yes {
			if err := a.Confirm(cmd.Context(), "replica's ID", r.Replica.String()); err != nil {
				return err
			}
		}
		path, err := poolPath(args[0])
		if err != nil {
			return err
		}
		p, err := openPool(path, kind, durability)
		if err != nil {
			return err
		}
		return removeReplica(a, path, p, r)
	}
	return cmd
}

// givenUpReplica finds the replica and shows what would be deleted. It unlocks the pool again, so
// that an agent can start while the user decides.
func givenUpReplica(ctx context.Context, a *ui.App, path, text string) (pmemlog.Region, pmemlog.Kind, error) {
	var r pmemlog.Region
	var kind pmemlog.Kind
	err := withPool(ctx, path, func(v *View) error {
		if v.Refused != nil {
			return fault.WithHint(fmt.Errorf("%s: can't delete from this pool: %w", v.Path, v.Refused), "check the pool with `graven pool check %s`", path)
		}
		kind = v.Identity.Kind
		var err error
		if r, err = v.findOne(ctx, text, wanted{}); err != nil {
			return err
		}
		view, err := v.Replica(ctx, r, pmemlog.Visit{})
		if err != nil {
			return err
		}
		ui.Note(a.Err, "%s", ui.Lines(givenUpText(v, &view)))
		return nil
	})
	return r, kind, err
}

func givenUpText(v *View, view *pmemlog.ReplicaView) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Replica %s of log %s in pool %s:\n", view.Replica, view.Log, v.Path)
	switch {
	case view.Scanned:
		fmt.Fprintf(&b, "  %s, LSN %d to %d, the last one of epoch %d\n",
			words.Count(view.Scan.Records, "record"), view.Slot.Trim.LSN, view.Scan.Chain.LSN, view.Scan.Last.Epoch)
	default:
		b.WriteString("  its records are unreadable\n")
	}
	for _, f := range view.Findings {
		if f.Severity == pmemlog.SeverityDamage {
			fmt.Fprintf(&b, "  %s: %s\n", f.Part, f.What)
		}
	}
	b.WriteString("This data will be deleted. If the log has no other replica, the log is lost.")
	return b.String()
}

// poolRemoved is the result of `pool remove`.
type poolRemoved struct {
	Path      string `json:"path"`
	ReplicaID string `json:"replica_id"`
	LogID     string `json:"log_id"`
	Freed     int64  `json:"freed_bytes"`
	Free      int64  `json:"free_bytes"`
}

// removeReplica deletes a replica from a pool, and closes the pool.
func removeReplica(a *ui.App, path string, p *pmemlog.Pool, r pmemlog.Region) error {
	err := p.Delete(r.Replica)
	res := poolRemoved{Path: path, ReplicaID: r.Replica.String(), LogID: r.Log.String(), Freed: r.Bytes, Free: p.Free().Free}
	if err := errors.Join(poolFailed(path, err), p.Close()); err != nil {
		return err
	}
	return a.ShowValue(res, func(t *ui.Table) {
		t.Row(fmt.Sprintf("removed replica %s: %s freed, %s free now", res.ReplicaID, words.Size(res.Freed), words.Size(res.Free)))
	})
}

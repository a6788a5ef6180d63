package hostcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/jobcmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
)

func (a app) newKeyRotate() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rotate OLD NEW",
		Short: "Give the volumes of a master key another master key",
		Long: `Give the volumes of the master key OLD the master key NEW, which must exist. A
job for each volume wraps the volume's key anew, also while a guest uses the
volume. No data is rewritten. The command lists the volumes that still need OLD;
repeat it after an interruption. After a rotation within OpenBao or Vault, give
the same name twice.`,
		Example: `  graven master-key rotate default 2027
  graven master-key rotate default team-a --volume v1`,
		Args: ui.Exactly("OLD", "NEW"),
	}
	only := cmd.Flags().StringSlice("volume", nil, "only the volume with this `NAME`; repeatable")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, from, to := cmd.Context(), args[0], args[1]
		old, err := a.findKey(ctx, from)
		if err := cmp.Or(masterkey.CheckName(from), masterkey.CheckName(to), err); err != nil {
			return err
		}

		next, err := a.findKey(ctx, to)
		if err != nil {
			return err
		}
		volumes, err := toRotate(old, next, *only, cmd.Flags().Changed("volume"))
		if err := cmp.Or(checkExists(from, old), checkExists(to, next), err); err != nil {
			return err
		}
		done, failed := a.rewrap(ctx, volumes, to)
		if old, err = a.findKey(ctx, from); err != nil {
			return cmp.Or(failed, err)
		}
		left := slices.DeleteFunc(old.Volumes, func(v string) bool { return slices.Contains(done, v) })
		return cmp.Or(failed, a.ShowValue(map[string]any{"rotated": done, "left": left}, func(t *ui.Table) {
			t.Row("rotated to "+to, strings.Join(done, ", "))
			t.Row("still need "+from, strings.Join(left, ", "))
		}))
	}
	return cmd
}

// checkExists accepts any key of a key service, whose unused keys the servers don't list.
func checkExists(name string, found openapi.MasterKey) error {
	if found.Name == "" && !strings.HasPrefix(name, masterkey.TransitPrefix) {
		return fault.WithHint(fmt.Errorf("there is no master key %s", name), "see `graven master-key ls`")
	}
	return nil
}

// toRotate returns the volumes of the old key, or those of them that --volume names. The flag may also name volumes
// that have been rotated.
func toRotate(old, next openapi.MasterKey, named []string, hasFlag bool) (volumes []string, _ error) {
	if !hasFlag {
		return old.Volumes, nil
	}
	for _, v := range named {
		if slices.Contains(old.Volumes, v) {
			volumes = append(volumes, v)
		} else if !slices.Contains(next.Volumes, v) {
			return nil, fault.Invalidf("--volume is %q: must be a volume that needs the old master key", v)
		}
	}
	return volumes, nil
}

// rewrap starts all jobs before it waits, so that a volume that can't be opened delays no other volume of its batch.
func (a app) rewrap(ctx context.Context, volumes []string, masterKey string) (done []string, first error) {
	const batch = 16 // far below the limit of unfinished jobs
	m, err := a.Volumes(ui.TransportFlags{})
	if err != nil {
		return nil, err
	}
	done = []string{}
	for some := range slices.Chunk(volumes, batch) {
		jobs, errs := make([]*openapi.Job, len(some)), make([]error, len(some))
		for i, name := range some {
			request := openapi.JobRequest{Kind: openapi.JobRewrap, Volume: name, MasterKey: masterKey}
			jobs[i], errs[i] = jobcmd.Start(ctx, a.App, request)
		}
		for i, err := range errs {
			if err == nil {
				_, err = jobcmd.Await(ctx, a.App, m, jobs[i].JobID)
			}
			if err == nil {
				done = append(done, some[i])
			} else if first == nil {
				first = fmt.Errorf("volume %s: %w", some[i], err)
			}
		}
	}
	return done, first
}

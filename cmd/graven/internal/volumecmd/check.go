package volumecmd

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

func newCheck(a *ui.App) *cobra.Command {
	var job jobFlags
	cmd := &cobra.Command{
		Use:   "check NAME",
		Short: "Read all of a volume's objects, and list the damaged ones",
		Long: `Read all of a volume's objects, including those of its snapshots, and list the
objects that are damaged or missing. The command can run while guests use the
volume, on any host that can reach the store. For a clone, it also reads the
objects that the clone shares with its origins.

On the cluster's own disks, it reads every complete copy. An object that is bad
in one copy is listed with that copy's daemon, and is then repaired from the
other copy, usually within a minute.

The command first opens the log of a volume without a gateway, and lists writes
that no replica has intact as log/LSN. If the last gateway has crashed, it also
opens the volume, which verifies and stores its newest writes. A clone that was
never opened gets its disk. Nothing else is changed.

The exit status is 1 if something is damaged or missing, even in only one copy.
It is also 1 if something could not be checked, such as a copy that is down.`,
		Example: `  graven volume check v1`,
		Args:    ui.Exactly("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if job.noWait {
				return job.leave(cmd.Context(), a, openapi.JobRequest{Kind: openapi.JobCheck, Volume: args[0]})
			}
			m, err := a.Volumes(ui.TransportFlags{})
			if err != nil {
				return err
			}
			r, err := m.WithJobs().Check(cmd.Context(), args[0])
			if r == nil {
				return err
			}
			result := map[string]any{
				"volume": r.Volume, "objects": r.Objects, "bytes": r.Bytes, "damaged": r.Damaged,
				"damaged_copies": r.DamagedCopies, "unchecked": r.Unchecked,
			}
			return cmp.Or(a.ShowValue(result, func(t *ui.Table) {
				t.Row("volume", r.Volume)
				t.Row("read", fmt.Sprintf("%s, %s", words.Count(uint64(r.Objects), "object"), words.Size(r.Bytes)))
				t.Row("damaged", len(r.Damaged))
				for _, what := range r.Unchecked {
					t.Row("not checked", what)
				}
				damageRows(t, r.Damaged, r.DamagedCopies)
			}), r.Err(), err)
		},
	}
	job.register(cmd.Flags())
	return cmd
}

// damageRows lists the objects that no copy has intact, and those that are bad in one copy.
func damageRows(t *ui.Table, damaged []manage.DamagedObject, inCopies []manage.DamagedCopy) {
	short := func(object string) string { return filepath.Base(filepath.Dir(object)) + "/" + filepath.Base(object) }
	if len(inCopies) > 0 {
		t.Row("bad in one copy", len(inCopies))
	}
	if len(damaged) > 0 {
		t.Row()
		t.Row("OBJECT", "BLOCKS", "DETAIL")
	}
	for _, d := range damaged {
		t.Row(short(d.Object), d.Blocks, d.Detail)
	}
	if len(inCopies) > 0 {
		_ = t.Flush()
		t.Row()
		t.Row("COPY ON", "OBJECT", "DETAIL")
	}
	for _, d := range inCopies {
		t.Row(d.DaemonID, short(d.Object), d.Detail)
	}
}

package backupcmd

import (
	"context"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/jobclient"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

const restored = "restored"

func newRestore(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore VOLUME[@SNAPSHOT]",
		Short: "Restore a backup to a new volume or to an image",
		Long: `Restore a backup, or the volume's newest backup. --to works in any cluster, also
in a new one. --out needs only the target's file.

The new volume has the options of the backup's volume, as far as this cluster
allows. A flag replaces an option, and its value none removes the option.

With --standby, no gateway may serve the new volume. Its policy then imports
each later backup, until ` + "`graven volume promote`" + ` makes it the primary.`,
		Example: `  graven backup restore v1 --target offsite --to v2
  graven backup restore v1@monday --out v1.raw
  graven backup restore v1 --to v1 --standby --policy mirror`,
		Args: ui.Exactly("VOLUME[@SNAPSHOT]"),
	}
	c, f := newCall(a, cmd, theOnlyTarget), cmd.Flags()
	r := openapi.JobRequest{Kind: openapi.JobRestore}
	out := f.String("out", "", "write a raw image to this new `FILE`; - for the standard output")
	f.StringVar(&r.Volume, "to", "", "`NAME` of the new volume")
	f.BoolVar(&r.Standby, "standby", false, "make the new volume a standby of the backup's volume")
	f.StringVar(&r.Store, "store", "", "folder or S3 `URL` for the new volume's data (default the cluster's)")
	f.Int32Var(&r.Replicas, "replicas", 0, "`NUMBER` of replicas of the new volume's log (default the backup's)")
	f.Int32Var(&r.Copies, "copies", 0, "`NUMBER` of the new volume's copies, 2 or 3 (default the backup's)")
	encrypt := ui.EncryptFlags(f)
	readSpec := ui.SpecFlags(f)
	c.noWaitFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if (r.Volume == "") == (*out == "") {
			return fault.Invalidf("name either a new volume with --to, or a file with --out")
		}
		wanted, err := readSpec()
		if err != nil {
			return err
		}
		var o manage.CreateOptions
		encrypt(&o)
		wanted.Replicas, wanted.Copies, wanted.Encrypt, wanted.MasterKey = r.Replicas, r.Copies, o.Encrypt, o.MasterKey
		spec.Into(&r, wanted)
		r.Without = removedOptions(f, &wanted)
		for _, name := range slices.Concat(spec.Names(wanted), r.Without, []string{"standby", "store", "no-wait"}) {
			if *out != "" && f.Changed(name) {
				return fault.Invalidf("--%s is for a new volume: leave it out, or use --to", name)
			}
		}
		local, n, err := c.begin(cmd.Context(), args)
		if err != nil {
			return err
		}
		if r.Backup = args[0]; *out != "" {
			return c.writeImage(cmd.Context(), local, n, *out)
		}
		return c.createVolume(cmd.Context(), r)
	}
	return cmd
}

// removedOptions returns the options whose flags say none.
func removedOptions(f *pflag.FlagSet, wanted *spec.Spec) (names []string) {
	for _, o := range spec.Options() {
		isCount := o.Name == "replicas" || o.Name == "copies" // their default, 0, means those of the backup
		if f.Changed(o.Name) && !o.IsSet(wanted) && !isCount {
			names = append(names, o.Name)
		}
	}
	return names
}

func (c *call) createVolume(ctx context.Context, r openapi.JobRequest) (err error) {
	if r.Store, err = jobclient.StoreURL(r.Store); err != nil {
		return err
	}
	from, err := c.job(apiclient.Optional(ctx, "without"), r) // a server of 0.10.0 lets a volume inherit nothing
	if openapi.IsProblem(err, openapi.ProblemNameTaken) {
		return fault.WithHint(err, "a restore makes a new volume, and %s exists: choose another name, or rename it; "+
			"after an interrupted restore, `graven job ls` shows whether that has made it", r.Volume)
	}
	if err == nil && r.Standby && len(r.Policies) == 0 {
		ui.Note(c.Err, "note: a standby follows only with a policy; if it has inherited none: "+
			"graven volume set %s --policy NAME", r.Volume)
	}
	return c.show(from, restored, err)
}

func (c *call) writeImage(ctx context.Context, local *manage.Manager, n manage.SnapshotName, path string) error {
	switch {
	case local == nil:
		return fault.Invalidf("--out needs the file %s on this host: copy it there, or restore with --to",
			c.Targets().Path(c.target))
	case path == "-" && ui.IsTerminal(c.Out):
		return fault.Invalidf("the standard output is a terminal: name a file with --out, or pipe it to a program")
	case path == "-":
		_, err := local.ExportBackup(ctx, c.target, n, c.Out)
		return err
	}
	var from *openapi.Backup
	err := ui.WriteWhole(path, func(f *os.File) (err error) {
		from, err = local.ExportBackup(ctx, c.target, n, f)
		return err
	})
	if err != nil {
		return err
	}
	return c.show([]openapi.Backup{*from}, restored, nil)
}

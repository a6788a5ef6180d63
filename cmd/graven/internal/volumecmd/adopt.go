package volumecmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/manage"
)

// adoptFlags are the flags of `volume adopt`.
type adoptFlags struct {
	store            string
	deleted          []string
	all, yes, accept bool
	size, capacity   ui.Size
	replicas         int32
	placement        ui.PlacementFlags
	transport        ui.TransportFlags
}

func newAdopt(a *ui.App) *cobra.Command {
	r := &adoptFlags{}
	cmd := &cobra.Command{
		Use:   "adopt [VOLUME[=NAME]...]",
		Short: "Adopt volumes that are in a store but unknown to the cluster",
		Long: `Adopt volumes that are in a store and that the cluster does not know: etcd was
lost, or restored from a backup that is older than they are. ` + "`graven store ls`" + `
lists them. The command needs the rights of an admin.

Each volume gets a new log, and its data is recovered from the store. Writes
that only the old log had are lost. Snapshots stay, and a volume's origins and
clones are adopted with it.

VOLUME is a name or an ID, of which the first 8 characters are enough. =NAME
gives the volume another name. A volume whose name is not in the store needs
=NAME, and is called volume-ID if it is adopted as an origin or a clone.

Stop the volumes' gateways first, and start all agents with store disks. In a
folder or a bucket, the command watches 35 seconds for gateways that
still run, and refuses the volumes of their cluster. If the command is
interrupted, repeat it.`,
		Example: `  graven volume adopt --all
  graven volume adopt db web --store s3://volumes
  graven volume adopt 4f1c0e6a=db --size 20GiB  # store lacks name and size`,
	}
	f := cmd.Flags()
	f.BoolVar(&r.all, "all", false, "adopt every volume whose name the store has")
	f.StringVar(&r.store, "store", apicall.ClusterStore, "`FOLDER` or S3 URL with the volumes, or cluster:// for the daemons' disks")
	f.Var(&r.size, "size", "size of the disk, for one volume whose size the store does not have")
	f.Int32Var(&r.replicas, "replicas", 0, "number of each log's replicas, 1 to 7 (default as before, or 3)")
	f.Var(&r.capacity, "capacity", "size of each log's ring (default as before, or 256MiB)")
	f.BoolVar(&r.accept, "accept-data-loss", false, "also adopt volumes that lack objects, or of which only one copy was found")
	f.StringArrayVar(&r.deleted, "deleted", nil, "`VOLUME` that was deleted and is kept only for its clones, if the store leaves that open (repeatable)")
	f.BoolVar(&r.yes, "yes", false, "don't ask")
	r.placement.Register(f)
	r.transport.Register(f, verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		picks, err := r.picks(cmd, a, args)
		if err != nil {
			return err
		}
		return r.run(cmd.Context(), a, picks)
	}
	return cmd
}

// picks checks the command line, and returns the volumes that it names.
func (r *adoptFlags) picks(cmd *cobra.Command, a *ui.App, args []string) (picks []manage.Pick, err error) {
	given := cmd.Flags().Changed
	switch {
	case len(args) == 0 && !r.all:
		return nil, fault.Invalidf("VOLUME or --all is missing: `graven store ls` lists the volumes")
	case given("size") && (len(args) != 1 || r.all):
		return nil, fault.Invalidf("--size is for one volume: name only that one")
	case given("replicas") && (r.replicas < 1 || r.replicas > 7):
		return nil, fault.Invalidf("--replicas is %d: must be 1 to 7", r.replicas)
	case given("capacity") && r.capacity < limits.MinLogCapacity:
		return nil, fault.Invalidf("--capacity is %s: must be 64MiB or more", words.Size(r.capacity))
	case !r.yes && !ui.IsTerminal(a.In):
		return nil, fault.Invalidf("adopting volumes needs a confirmation: run the command at a terminal, or with --yes")
	case given("size"):
		err = limits.CheckVolumeSize("--size", int64(r.size))
	}
	for _, arg := range args {
		which, name, renamed := strings.Cut(arg, "=")
		if which == "" || renamed && name == "" {
			return nil, fault.Invalidf("the argument %q is neither VOLUME nor VOLUME=NAME", arg)
		}
		picks = append(picks, manage.Pick{Volume: which, Name: name, Size: int64(r.size)})
	}
	return picks, cmp.Or(err, r.placement.Check())
}

func (r *adoptFlags) run(ctx context.Context, a *ui.App, picks []manage.Pick) error {
	m, err := a.Volumes(r.transport)
	if err != nil {
		return err
	}
	if err := a.CheckExcluded(ctx, r.placement.Exclude); err != nil {
		return err
	}
	o := manage.AdoptOptions{Volumes: picks, All: r.all, Deleted: r.deleted, AcceptDataLoss: r.accept, Replicas: r.replicas, LogCapacity: int64(r.capacity), Placement: r.placement.Placement()}
	o.Without = r.placement.Removed
	if !r.yes {
		o.Confirm = func(ctx context.Context, volumes []string) error {
			ui.Note(a.Err, "This adopts %s. Their former cluster can't use them afterwards.", words.List(volumes))
			return a.ConfirmTo(ctx, "go on", "adopted", "word adopt", "adopt")
		}
	}
	done, err := m.Adopt(ctx, r.store, o)
	if done == nil || err != nil && len(done.Adopted) == 0 {
		return err
	}
	if err := a.ShowValue(map[string]any{"items": done.Adopted}, func(t *ui.Table) { adoptedRows(t, done.Adopted) }); err != nil {
		return err
	}
	if len(done.Adopted) > 0 {
		ui.Note(a.Err, "\nCheck the guests' file systems before they are used: they may be as after a power cut.")
	}
	if err == nil && done.Left > 0 {
		return fmt.Errorf("%s not adopted, for the reasons above", words.Count(uint64(done.Left), "volume"))
	}
	return err
}

func adoptedRows(t *ui.Table, all []manage.AdoptedVolume) {
	if len(all) > 0 {
		t.Row("VOLUME", "VOLUME ID", "SIZE", "SNAPSHOTS", "MISSING OBJECTS")
	}
	for _, v := range all {
		t.Row(v.Volume, v.VolumeID, words.Size(v.SizeBytes), v.Snapshots, v.Missing)
	}
}

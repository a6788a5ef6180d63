package volumecmd

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

func newSet(a *ui.App) *cobra.Command {
	var store string
	cmd := &cobra.Command{
		Use:   "set NAME",
		Short: "Change a volume's limits, policies, redundancy, store or owner",
		Long: `Change a volume's record. The value none removes a limit, a rule or a list.

--iops and --bandwidth limit all of the volume's clients together, at once, also
while it is served. With --burst, a guest may save what it leaves unused for
that long, and spend it at full speed.

--policy replaces the volume's policies; see ` + "`graven policy`" + `. Give the disks
of one guest the same --together, so that their snapshots fit each other.

--store is another address or path of its store, after the store was moved there
with all its objects. The command checks that it is the same store. A gateway
that serves the volume uses the new place from its next start on. To copy a
store, stop the gateway first. To have a gateway copy a volume to another store,
use ` + "`graven volume move`" + `.

--block-size is the logical block size of the disk that ` + "`graven volume attach`" + `
makes. Detach the volume and stop its gateway first. The data stays as it is.
A partition table is only found with the block size for which it was made.

--compress has cold data compressed in the background, and --compress=off has it
expanded again. ` + "`graven volume compact`" + ` does either at once.

--copies is how many copies the volume has on the daemons' disks. A copy is
added or removed in the background, while the volume is used.

--replicas, --ack, --capacity and the placement rules move the volume to a new
log, also while it is served; the guest's requests wait for a moment. Rules that
you don't name stay. The copies follow --failure-domain and --label in the
background. These flags can't be combined with the others.

--owner and --group are the client and the groups that may serve, change and
delete the volume. Only its owner and admins may change them. --group replaces
all groups; --add-group and --remove-group keep the others.`,
		Example: `  graven volume set v1 --iops 2000 --bandwidth 100MiB --burst 10s
  graven volume set v1 --iops none
  graven volume set v1 --policy nightly --together vm1
  graven volume set v1 --store s3://volumes?endpoint=https://s3.new.example.com
  graven volume set v1 --store /mnt/new/volumes
  graven volume set v1 --block-size 512
  graven volume set v1 --compress
  graven volume set v1 --copies 3
  graven volume set v1 --replicas 3 --capacity 1GiB --failure-domain rack
  graven volume set v1 --add-group gateways  # all members may serve it
  graven volume set v1 --owner vm-h2`,
		Args: ui.Exactly("NAME"),
	}
	f := cmd.Flags()
	f.StringVar(&store, "store", "", "`FOLDER` or S3 URL to which the store has moved")
	exclude := f.StringSlice("exclude", nil, "do not use these `DAEMONS`, separated by commas")
	setFlags(f)
	readTexts, shared, readGroups := ui.OptionFlags(f, spec.Changeable()), sharedFlag(cmd), groupFlags(f)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o := manage.SetOptions{Store: store, Update: &openapi.UpdateVolumeRequest{Options: readTexts()}}
		change, wrongOption := spec.Update(*o.Update, openapi.PlacementRules{})
		groups, wrongGroups := readGroups()
		if err := cmp.Or(ui.OptionError(wrongOption), wrongGroups); err != nil {
			return err
		}
		o.Groups = groups
		changesLog := spec.ChangesLog(&change) || f.Changed("exclude")
		if len(o.Update.Options) == 0 && !changesLog && store == "" && groups == nil && shared() == nil {
			return fault.Invalidf("--replicas, --ack, --capacity, --policy, --together, --iops, --bandwidth, " +
				"--shared, --compress, --copies, --locality, --block-size, --store, --owner or --group is missing: " +
				"say what to change")
		}
		if changesLog && shared() != nil {
			return fault.Invalidf("--shared can't change together with the volume's log: run two commands")
		}

		if err := a.CheckExcluded(cmd.Context(), *exclude); err != nil {
			return err
		}
		m, err := a.Volumes(ui.TransportFlags{})
		if err == nil && f.Changed("exclude") {
			err = addExclusion(cmd.Context(), m, args[0], o.Update, *exclude)
		}
		if err != nil {
			return err
		}
		r, err := m.Set(cmd.Context(), args[0], o)
		if err == nil {
			err = share(cmd.Context(), m, &r.Record, shared())
		}
		if err != nil {
			return err
		}
		return showSet(a, &r.Record, &change, changesLog, groups != nil)
	}
	return cmd
}

// addExclusion adds daemons that the next placement leaves out. They are no option, because no volume keeps them.
func addExclusion(
	ctx context.Context, m *manage.Manager, name string, r *openapi.UpdateVolumeRequest, daemons []string,
) error {
	v, err := m.Find(ctx, name)
	if err != nil {
		return err
	}
	if *r, err = spec.Update(*r, v.Log.Placement); err != nil {
		return err
	}
	r.Placement = cmp.Or(r.Placement, &v.Log.Placement)
	r.Placement.Exclude = daemons
	return nil
}

func showSet(a *ui.App, v *openapi.Volume, o *openapi.UpdateVolumeRequest, changesLog, changesGroups bool) error {
	result := map[string]any{
		"volume": v.Name, "store": v.Stores[0], "owner": v.Log.Owner, "groups": v.Log.Groups,
		"block_size_bytes": v.BlockSizeBytes,
	}
	changesLimits := len(o.Limits) > 0
	if changesLimits {
		result["limits"] = v.Limits
	}
	if changesLog {
		result["log"] = v.Log
	}
	if v.Protection != nil {
		result["protection"] = v.Protection
	}
	if v.Clients != nil {
		result["shared"] = v.Clients.Shared
	}
	if v.Spec.Compress != nil {
		result["compress"] = *v.Spec.Compress
	}
	if v.WantedCopies != 0 {
		result["wanted_copies"], result["no_locality"] = v.WantedCopies, v.NoLocality
	}
	return a.ShowValue(result, func(t *ui.Table) {
		t.Row("volume", v.Name)
		if o.BlockSizeBytes != 0 {
			t.Row("block size", v.BlockSizeBytes)
		}
		t.Row("store", v.Stores[0].URL)
		if changesLog {
			t.Row("replicas", len(apicall.Members(&v.Log)))
			t.Row("ack quorum", v.Log.AckQuorum)
			t.Row("log capacity", words.Size(v.Log.CapacityBytes))
			specRows(t, &openapi.VolumeSpec{Placement: v.Log.Placement})
		}
		if o.Copies != 0 {
			t.Row("copies", v.WantedCopies)
		}
		if o.Compress != nil {
			compressionRows(t, v)
		}
		if o.Locality != nil {
			t.Row("locality", map[bool]string{true: "on", false: "off"}[*o.Locality])
		}
		if changesLimits {
			t.Row("limits", limitsText(v.Limits))
		}
		protectionRows(t, v.Protection)
		publicationRows(t, v)
		if v.Log.Owner != "" {
			t.Row("owner", ui.OwnerText(&v.Log))
		} else if changesGroups {
			t.Row("groups", strings.Join(v.Log.Groups, ", "))
		}
	})
}

package volumecmd

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

func newSet(a *ui.App) *cobra.Command {
	var store string
	var block blockSize
	var copies ui.CopyCount
	var locality onOff
	var fl ui.OwnerFlags
	cmd := &cobra.Command{
		Use:   "set NAME",
		Short: "Change a volume's limits, policies, redundancy, store or owner",
		Long: `Change a volume's record.

--iops and --bandwidth limit all of the volume's clients together, at once, also
while it is served; none removes a limit. With --burst, a guest may save what it
leaves unused for that long, and spend it at full speed.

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

--copies is how many copies the volume has on the daemons' disks. A copy is
added or removed in the background, while the volume is used.

--replicas, --ack, --capacity and the placement rules move the volume to a new
log, also while it is served; the guest's requests wait for a moment. Rules that
you don't name stay, and none or an empty value removes a rule. The copies
follow --failure-domain and --label in the background. These flags can't be
combined with the others.

--owner and --group are the client and the groups that may serve, change and
delete the volume. Only its owner and admins may change them. --group replaces
all groups; --add-group and --remove-group keep the others.`,
		Example: `  graven volume set v1 --iops 2000 --bandwidth 100MiB --burst 10s
  graven volume set v1 --iops none
  graven volume set v1 --policy nightly --together vm1
  graven volume set v1 --store s3://volumes?endpoint=https://s3.new.example.com
  graven volume set v1 --store /mnt/new/volumes
  graven volume set v1 --block-size 512
  graven volume set v1 --copies 3
  graven volume set v1 --replicas 3 --capacity 1GiB --failure-domain rack
  graven volume set v1 --add-group gateways  # all members may serve it
  graven volume set v1 --owner vm-h2`,
		Args: ui.Exactly("NAME"),
	}
	cmd.Flags().StringVar(&store, "store", "", "`FOLDER` or S3 URL to which the store has moved")
	cmd.Flags().Var(&block, "block-size", "logical block size of the disk when it is attached, 512 or 4096")
	cmd.Flags().Var(&copies, "copies", "copies on the daemons' disks, 2 or 3")
	cmd.Flags().Var(&locality, "locality", "whether a copy moves to the host on which the volume has been served for an hour")
	fl.Register(cmd.Flags())
	shared, readLimits, readGroups := sharedFlag(cmd), limitFlags(cmd.Flags()), groupFlags(cmd.Flags())
	readProtection, log := protectionFlags(cmd.Flags()), newLogFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		owner, err := fl.Request(cmd.Flags())
		rates, wrongLimits := readLimits()
		groups, wrongGroups := readGroups()
		logChange, wrongLog := log.change()
		if err := cmp.Or(err, wrongLimits, wrongGroups, wrongLog); err != nil {
			return err
		}
		o := manage.SetOptions{
			Store: store, BlockSize: int32(block), Copies: int32(copies), Locality: locality.on,
			Owner: owner, Groups: groups, Limits: rates, Protection: readProtection(), Log: logChange,
		}
		if o == (manage.SetOptions{}) && shared() == nil {
			return fault.Invalidf("--replicas, --ack, --capacity, --policy, --together, --iops, --bandwidth, " +
				"--shared, --copies, --locality, --block-size, --store, --owner or --group is missing: say what to change")
		}
		if logChange != (manage.LogChange{}) && shared() != nil {
			return fault.Invalidf("--shared can't change together with the volume's log: run two commands")
		}
		if owner != nil && (owner.Owner == "none" || slices.Contains(owner.Groups, "none")) {
			ui.Note(a.Err, "note: none was read as a name; --group= removes all groups")
		}
		m, err := a.Volumes(ui.TransportFlags{})
		if err != nil {
			return err
		}
		if err := log.keepOtherRules(cmd.Context(), m, args[0], o.Log.Placement); err != nil {
			return err
		}
		r, err := m.Set(cmd.Context(), args[0], o)
		if err == nil {
			err = share(cmd.Context(), m, &r.Record, shared())
		}
		if err != nil {
			return err
		}
		return showSet(a, &r.Record, &o)
	}
	return cmd
}

func showSet(a *ui.App, v *openapi.Volume, o *manage.SetOptions) error {
	result := map[string]any{
		"volume": v.Name, "store": v.Stores[0], "owner": v.Log.Owner, "groups": v.Log.Groups, "block_size_bytes": cmp.Or(v.BlockSizeBytes, apicall.FormerBlockSize),
	}
	changesLimits := o.Limits != manage.LimitsChange{}
	if changesLimits {
		result["limits"] = v.Limits
	}
	changesLog := o.Log != manage.LogChange{}
	if changesLog {
		result["log"] = v.Log
	}
	if v.Protection != nil {
		result["protection"] = v.Protection
	}
	if v.Clients != nil {
		result["shared"] = v.Clients.Shared
	}
	if v.WantedCopies != 0 {
		result["wanted_copies"], result["no_locality"] = v.WantedCopies, v.NoLocality
	}
	return a.ShowValue(result, func(t *ui.Table) {
		t.Row("volume", v.Name)
		if o.BlockSize != 0 {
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
		if o.Locality != nil {
			t.Row("locality", (&onOff{o.Locality}).String())
		}
		if changesLimits {
			t.Row("limits", limitsText(v.Limits))
		}
		protectionRows(t, v.Protection)
		publicationRows(t, v)
		if v.Log.Owner != "" {
			t.Row("owner", ui.OwnerText(&v.Log))
		} else if o.Groups != nil {
			t.Row("groups", strings.Join(v.Log.Groups, ", "))
		}
	})
}

// onOff is the value of a flag that turns something on or off.
type onOff struct {
	on *bool // nil if the flag is not set
}

func (f *onOff) Set(text string) error {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "on", "true", "yes":
		f.on = new(true)
	case "off", "false", "no":
		f.on = new(false)
	default:
		return errors.New("must be on or off")
	}
	return nil
}

func (f *onOff) String() string {
	switch {
	case f.on == nil:
		return ""
	case *f.on:
		return "on"
	}
	return "off"
}

func (*onOff) Type() string { return "on/off" }

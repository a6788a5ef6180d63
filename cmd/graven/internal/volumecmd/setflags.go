package volumecmd

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/volume/manage"
)

// setFlags declares the flags of `volume set` whose help differs from that in the table of options.
func setFlags(f *pflag.FlagSet) {
	ui.TextFlag(f, "block-size", "BYTES", "0", "logical block size of the disk when it is attached, 512 or 4096")
	ui.TextFlag(f, "copies", "NUMBER", "0", "copies on the daemons' disks, 2 or 3")
	ui.TextFlag(f, "locality", "on/off", "",
		"whether a copy moves to the host on which the volume has been served for an hour")
	ui.TextFlag(f, "capacity", "SIZE", "", "size of the log's ring, 64MiB or more; the gateway needs as much memory")
	f.Int32("replicas", 0, "number of the log's replicas, 1 to 7")
	f.Int32("ack", 0, "ack quorum, from a majority (the default with --replicas) to all replicas")
	f.StringArray(ui.LabelName, nil, "only daemons with this label, `KEY=VALUE`; repeatable, all must match")
	f.Bool("lock-limits", false, "let only admins change the limits; --lock-limits=false ends that")
	f.String("owner", "", "`CLIENT` that becomes the owner: the name in a certificate or token")
	f.StringSlice("group", nil, "all `GROUPS` whose members get the owner's rights, with commas")
}

// groupFlags adds --add-group and --remove-group, and returns the function that reads them.
func groupFlags(f *pflag.FlagSet) func() (*manage.GroupsChange, error) {
	var change manage.GroupsChange
	f.StringSliceVar(&change.Add, "add-group", nil, "`GROUP` that gets the owner's rights, too; repeatable")
	f.StringSliceVar(&change.Remove, "remove-group", nil, "`GROUP` that loses these rights; repeatable")
	return func() (*manage.GroupsChange, error) {
		change.Add = schedule.Names(strings.Join(change.Add, ",")) // as --group reads its list
		change.Remove = schedule.Names(strings.Join(change.Remove, ","))
		both := slices.IndexFunc(change.Add, func(name string) bool { return slices.Contains(change.Remove, name) })
		switch {
		case !f.Changed("add-group") && !f.Changed("remove-group"):
			return nil, nil
		case f.Changed("group"):
			return nil, fault.Invalidf("--group replaces all groups: leave it out with --add-group and --remove-group")
		case len(change.Add)+len(change.Remove) == 0:
			return nil, fault.Invalidf("--add-group or --remove-group is empty: name a group")
		case both >= 0:
			return nil, fault.Invalidf("--add-group and --remove-group both name %q: choose one", change.Add[both])
		}
		return &change, nil
	}
}

package volumecmd

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/volume/manage"
)

// limitFlags adds --iops, --bandwidth, --burst and --lock-limits, and returns the function that reads them.
func limitFlags(f *pflag.FlagSet) func() (manage.LimitsChange, error) {
	f.String("iops", "", "largest `NUMBER` of requests a second, or none")
	f.String("bandwidth", "", "largest `SIZE` that is read and written in a second, or none")
	f.String("burst", "", "`DURATION` for which a guest may save what it leaves unused, or none")
	locked := f.Bool("lock-limits", false, "let only admins change the limits; --lock-limits=false ends that")
	return func() (change manage.LimitsChange, _ error) {
		if f.Changed("lock-limits") {
			change.Locked = locked
		}
		for name := range strings.FieldsSeq(limits.RateNames) {
			if !f.Changed(name) {
				continue
			}
			text := f.Lookup(name).Value.String()
			if err := limits.Parse(&change, name, text); err != nil {
				return change, fault.Invalidf("--%s is %q: %v", name, text, err)
			}
		}
		return change, nil
	}
}

// groupFlags adds --add-group and --remove-group, and returns the function that reads them.
func groupFlags(f *pflag.FlagSet) func() (*manage.GroupsChange, error) {
	var change manage.GroupsChange
	f.StringSliceVar(&change.Add, "add-group", nil, "`GROUP` that gets the owner's rights, too; repeatable")
	f.StringSliceVar(&change.Remove, "remove-group", nil, "`GROUP` that loses these rights; repeatable")
	return func() (*manage.GroupsChange, error) {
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

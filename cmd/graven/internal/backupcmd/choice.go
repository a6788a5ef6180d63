package backupcmd

import (
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/schedule"
)

const choiceNames = "--all, --of-together or --of-owner"

// choiceFlags adds the flags that choose many volumes. The function that it returns reads them; without any, it
// returns "".
func choiceFlags(f *pflag.FlagSet) func() (schedule.Choice, error) {
	all := f.Bool("all", false, "choose all volumes")
	group := f.String("of-together", "", "choose the volumes that have --together `GROUP`")
	owner := f.String("of-owner", "", "choose the volumes of a client, or of a group of clients, with this `NAME`")
	return func() (schedule.Choice, error) {
		group, owner := strings.TrimSpace(*group), strings.TrimSpace(*owner)
		hasGroup := f.Changed("of-together")
		switch {
		case hasGroup && f.Changed("of-owner"):
			return "", fault.Invalidf("--of-together and --of-owner exclude each other")
		case hasGroup && group == "", f.Changed("of-owner") && owner == "":
			return "", fault.Invalidf("--of-together or --of-owner is empty: give a name")
		case group != "":
			return schedule.OfGroup(group), nil
		case owner != "":
			return schedule.OfOwner(owner), nil
		case *all:
			return schedule.AllVolumes, nil
		}
		return "", nil
	}
}

// wantNamesOrChoice refuses a command line that has both or neither.
func wantNamesOrChoice(args []string, choice schedule.Choice, what string) error {
	switch {
	case len(args) > 0 && choice != "":
		return fault.Invalidf("unexpected argument %q beside %s", args[0], choiceNames)
	case len(args) == 0 && choice == "":
		return fault.Invalidf("%s is missing: name it, or choose volumes with %s", what, choiceNames)
	}
	for _, arg := range args {
		if arg == "" {
			return fault.Invalidf("%s is empty", what)
		}
	}
	return nil
}

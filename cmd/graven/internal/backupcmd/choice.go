package backupcmd

import (
	"context"
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

const choiceNames = "--all, --of-group or --of-owner"

// choiceFlags adds the flags that choose many volumes. The function that it returns reads them; without any, it
// returns "".
func choiceFlags(f *pflag.FlagSet) func() (schedule.Choice, error) {
	all := f.Bool("all", false, "choose all volumes")
	group := f.String("of-group", "", "choose the volumes that have --together `GROUP`")
	owner := f.String("of-owner", "", "choose the volumes of a client, or of a group of clients, with this `NAME`")
	return func() (schedule.Choice, error) {
		group, owner := strings.TrimSpace(*group), strings.TrimSpace(*owner)
		switch {
		case f.Changed("of-group") && f.Changed("of-owner"):
			return "", fault.Invalidf("--of-group and --of-owner exclude each other")
		case f.Changed("of-group") && group == "", f.Changed("of-owner") && owner == "":
			return "", fault.Invalidf("--of-group or --of-owner is empty: give a name")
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

func listVolumes(ctx context.Context, api *openapi.ClientWithResponses) ([]openapi.Volume, error) {
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListVolumesWithResponse(ctx, &openapi.ListVolumesParams{Continue: from, Limit: limit})
	})
	if err != nil {
		return nil, err
	}
	list, err := apicall.Decoded[openapi.VolumeList](body)
	return list.Items, err
}

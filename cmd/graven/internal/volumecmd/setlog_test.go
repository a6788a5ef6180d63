package volumecmd

import (
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

func TestSetRemovesTheRulesThatItNames(t *testing.T) {
	t.Parallel()
	type rules = openapi.PlacementRules
	fast := openapi.Labels{"tier": "fast"}
	has := rules{FailureDomain: "zone", Media: "file", Transport: "tcp", Labels: fast}
	for flag, want := range map[string]rules{
		"--failure-domain=": {Media: "file", Transport: "tcp", Labels: fast},
		"--media=":          {FailureDomain: "zone", Transport: "tcp", Labels: fast},
		"--transport=":      {FailureDomain: "zone", Media: "file", Labels: fast},
		"--label=":          {FailureDomain: "zone", Media: "file", Transport: "tcp"},
	} {
		for _, arg := range []string{flag, flag + "none"} {
			f := pflag.NewFlagSet("set", pflag.ContinueOnError)
			setFlags(f)
			texts := ui.OptionFlags(f, spec.Changeable())
			if err := f.Parse([]string{arg}); err != nil {
				t.Fatal(err)
			}
			to, err := spec.Update(openapi.UpdateVolumeRequest{Options: texts()}, has)
			if err != nil {
				t.Errorf("%s: %v", arg, err)
				continue
			}
			got := *to.Placement
			if len(got.Labels) == 0 {
				got.Labels = nil
			}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %+v, want %+v", arg, got, want)
			}
		}
	}
}

func TestSetShowsTheRules(t *testing.T) {
	t.Parallel()
	rules := openapi.PlacementRules{FailureDomain: "zone", Labels: openapi.Labels{"tier": "fast"}}
	v := &openapi.Volume{Name: "v", Stores: []openapi.VolumeStore{{URL: "cluster://"}}}
	v.Log.Placement = rules
	var out strings.Builder
	app := &ui.App{Streams: ui.Streams{Out: &out}}
	err := showSet(app, v, &openapi.UpdateVolumeRequest{Placement: &rules}, true, false)
	got := strings.Join(strings.Fields(out.String()), " ")
	if want := "failure domain zone label tier=fast"; err != nil || !strings.Contains(got, want) {
		t.Errorf("got %q, %v; want %q in it", got, err, want)
	}
}

func TestGroupsAreAddedAndRemovedAsTheyAreSet(t *testing.T) {
	t.Parallel()
	for _, list := range []string{"a,b", "a b", "a, b"} {
		f := pflag.NewFlagSet("set", pflag.ContinueOnError)
		read := groupFlags(f)
		if err := f.Parse([]string{"--add-group", strings.ToUpper(list), "--remove-group", list}); err != nil {
			t.Fatal(err)
		}
		want := &manage.GroupsChange{Add: []string{"A", "B"}, Remove: []string{"a", "b"}}
		if got, err := read(); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %q, %v; want %q", list, got, err, want)
		}
	}
}

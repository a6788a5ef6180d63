package ui

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/spec"
)

// SpecFlags adds a flag for each option of a volume for which the command has no flag of its own. It returns the
// function that reads these flags.
func SpecFlags(f *pflag.FlagSet) func() (spec.Spec, error) {
	added := slices.DeleteFunc(spec.Options(), func(o spec.Option) bool { return f.Lookup(o.Name) != nil })
	for _, o := range added {
		switch o.Form() { //nolint:exhaustive // the other forms are single texts
		case spec.Switch:
			f.Bool(o.Name, false, o.Usage)
		case spec.List, spec.Labels:
			f.StringSlice(o.Name, nil, o.Usage)
		default:
			f.String(o.Name, "", o.Usage)
		}
	}
	return func() (s spec.Spec, _ error) {
		for _, o := range added {
			flag := f.Lookup(o.Name)
			if !flag.Changed {
				continue
			}
			text := flag.Value.String()
			if list, ok := flag.Value.(pflag.SliceValue); ok {
				text = strings.Join(list.GetSlice(), ",")
			}
			if err := o.Parse(&s, text); err != nil {
				return s, fault.Invalidf("--%s is %q: %v", o.Name, text, err)
			}
		}
		if f.Changed("policy") && len(s.Policies) == 0 && s.DefaultPolicy == nil {
			s.DefaultPolicy = new(false)
		}
		return s, nil
	}
}

package ui

import (
	"errors"
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/volumes/spec"
)

// OptionFlags adds a flag for each of some options of a volume. A command may have declared such a flag, to give it
// another help text or a default. The returned function has the texts of all these flags that the user has set.
func OptionFlags(f *pflag.FlagSet, options []spec.Option) func() spec.Texts {
	for _, o := range options {
		switch form := o.Form(); {
		case f.Lookup(o.Name) != nil:
		case form == spec.Switch, o.IsBare:
			f.Bool(o.Name, false, o.Usage)
		case form == spec.List, form == spec.Labels:
			f.StringSlice(o.Name, nil, o.Usage)
		default:
			f.String(o.Name, "", o.Usage)
		}
	}
	return func() spec.Texts {
		texts := spec.Texts{}
		for _, o := range options {
			flag := f.Lookup(o.Name)
			if !flag.Changed {
				continue
			}
			texts[o.Name] = flag.Value.String()
			if list, ok := flag.Value.(pflag.SliceValue); ok {
				texts[o.Name] = strings.Join(list.GetSlice(), ",")
			}
		}
		return texts
	}
}

// OptionError turns an error of package spec into a usage error that names the flag.
func OptionError(err error) error {
	if e, ok := errors.AsType[*spec.TextError](err); ok {
		return e.ForFlag()
	}
	return err
}

// text is the value of a flag whose text another package reads.
type text struct{ kind, text string }

// TextFlag declares the flag of an option. Help calls its value kind, and shows its default.
func TextFlag(f *pflag.FlagSet, name, kind, value, usage string) {
	f.Var(&text{kind, value}, name, usage)
}

func (t *text) Set(text string) error {
	t.text = text
	return nil
}

func (t *text) String() string { return t.text }

// Type implements [pflag.Value].
func (t *text) Type() string { return t.kind }

package ui

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/words"
)

// period is a duration in a flag. Unlike a time.Duration it may have days.
type period time.Duration

// DurationVar adds a flag for a duration.
func DurationVar(f *pflag.FlagSet, to *time.Duration, name string, value time.Duration, usage string) {
	*to = value
	f.Var((*period)(to), name, usage)
	if value == 0 {
		f.Lookup(name).DefValue = "" // so that help shows no default
	}
}

func (p *period) String() string { return time.Duration(*p).String() }

// Type is what help calls the value.
func (p *period) Type() string { return "duration" }

// Set parses a duration.
func (p *period) Set(text string) error {
	d, err := words.ParseDuration(text)
	if err != nil {
		return err
	}
	*p = period(d)
	return nil
}

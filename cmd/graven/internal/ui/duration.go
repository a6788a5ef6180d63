package ui

import (
	"io"
	"time"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
)

// period is a duration in a flag. Unlike a time.Duration it may have days.
type period time.Duration

// signedKey marks the durations whose commands deal with negative values themselves.
const signedKey = "graven_signed"

// DurationVar adds a flag for a duration. No command runs with a negative value of it.
func DurationVar(f *pflag.FlagSet, to *time.Duration, name string, value time.Duration, usage string) {
	*to = value
	f.Var((*period)(to), name, usage)
	if value == 0 {
		f.Lookup(name).DefValue = "" // so that help shows no default
	}
}

// AllowNegative leaves negative values of some durations to the command, which gives them a meaning or has its own
// range.
func AllowNegative(f *pflag.FlagSet, names ...string) {
	for _, name := range names {
		_ = f.SetAnnotation(name, signedKey, nil) // without the flag, there is nothing to allow
	}
}

// WarnOfZero is for a duration whose 0 means no limit. A script that computes 0 may have meant the strictest one.
func WarnOfZero(w io.Writer, f *pflag.FlagSet, name, effect string) {
	if p, ok := f.Lookup(name).Value.(*period); ok && *p == 0 && f.Changed(name) {
		Note(w, "warning: --%s is 0, so %s", name, effect)
	}
}

// checkSign refuses a negative duration, unless the command allows it.
func checkSign(f *pflag.Flag) error {
	_, isSigned := f.Annotations[signedKey]
	if p, ok := f.Value.(*period); ok && *p < 0 && f.Changed && !isSigned {
		return fault.Invalidf("--%s is %v: must not be negative", f.Name, p)
	}
	return nil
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

package ui

import (
	"errors"
	"io"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/words"
)

// Size is a flag's value in bytes, written as 4096, 4KiB, 256M, 10G or 0.5TiB.
type Size int64

// String writes the size so that Set reads the same number again.
func (s *Size) String() string { return words.FlagSize(*s) }

// Set reads a size.
func (s *Size) Set(text string) error {
	n, err := words.ParseSize(text)
	if err != nil {
		return err
	}
	*s = Size(n)
	return nil
}

// Type is what help calls the value.
func (s *Size) Type() string { return "SIZE" }

// decimal is a whole number in a flag. It reads 010 as ten, where pflag reads eight.
type decimal struct{ pflag.Value }

var (
	wholeType   = regexp.MustCompile(`^u?int[0-9]*$`)
	wholeNumber = regexp.MustCompile(`^([+-]?)0*([0-9]+)$`)
)

// ReadDecimal makes all whole numbers in the flags of a command and its subcommands decimal.
func ReadDecimal(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if wholeType.MatchString(f.Value.Type()) {
			f.Value = decimal{f.Value}
		}
	})
	for _, sub := range cmd.Commands() {
		ReadDecimal(sub)
	}
}

// Set reads a number.
func (d decimal) Set(text string) error {
	m := wholeNumber.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return errors.New("must be a whole number")
	}
	if d.Value.Set(m[1]+m[2]) != nil {
		return errors.New("is out of range")
	}
	return nil
}

// noteBitRates says how the rates in a command line are read, if their units look like bits.
func noteBitRates(w io.Writer, args []string) {
	for i, arg := range args {
		name, value, joined := strings.Cut(arg, "=")
		if !joined && i+1 < len(args) {
			value = args[i+1]
		}
		isRate := name == "--bandwidth" || (strings.HasPrefix(name, "--") && strings.HasSuffix(name, "-rate"))
		if note := words.RateNote(value); isRate && note != "" {
			Note(w, "note: %s %s", name, note)
		}
	}
}

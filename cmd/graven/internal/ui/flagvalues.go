package ui

import (
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/settings"
)

// pflag reads numbers and switches by the rules of Go's source code, and its errors name Go's functions. The types in
// this file wrap its values, so that every command reads what people type, and says what it expects.

var (
	wholeType   = regexp.MustCompile(`^u?int[0-9]*$`)
	wholeNumber = regexp.MustCompile(`^([+-]?)0*([0-9]+)$`)
	switchWord  = regexp.MustCompile(`^(?i:yes|no|on|off|true|false)$`)
)

// WrapValues wraps the numbers, switches and lists of a command and its subcommands.
func WrapValues(root *cobra.Command) {
	wrap := func(f *pflag.Flag) {
		switch kind := f.Value.Type(); {
		case kind == "bool":
			f.Value = yesNo{f.Value}
		case kind == "float64":
			f.Value = fraction{f.Value}
		case wholeType.MatchString(kind):
			f.Value = decimal{f.Value}
		case kind == "intSlice":
			f.Value = decimals{f.Value}
		case kind == "stringSlice":
			if list, ok := f.Value.(pflag.SliceValue); ok {
				f.Value = names{f.Value, list}
			}
		}
	}
	VisitCommands(root, func(cmd *cobra.Command) {
		cmd.Flags().VisitAll(wrap)
		cmd.PersistentFlags().VisitAll(wrap)
	})
}

// wrapCobrasSwitches wraps the switches that cobra would add to a command only when it runs that command.
func wrapCobrasSwitches(cmd *cobra.Command) {
	cmd.InitDefaultHelpFlag()
	cmd.InitDefaultVersionFlag()
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if _, isWrapped := f.Value.(yesNo); f.Value.Type() == "bool" && !isWrapped {
			f.Value = yesNo{f.Value}
		}
	})
}

// decimal is a whole number. It reads 010 as ten, where pflag reads eight.
type decimal struct{ pflag.Value }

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

// decimals is a list of whole numbers.
type decimals struct{ pflag.Value }

// Collects implements [Collector].
func (decimals) Collects() {}

// Set adds numbers.
func (d decimals) Set(text string) error {
	if d.Value.Set(strings.Join(textfile.List(strings.ReplaceAll(text, "\n", ",")), ",")) != nil {
		return errors.New("must be whole numbers, with commas between them")
	}
	return nil
}

// names is a list of words. pflag reads a value as one record of CSV, and so drops all lines but the first.
type names struct {
	pflag.Value
	pflag.SliceValue
}

// Set adds the words of all lines.
func (n names) Set(text string) error {
	for line := range strings.SplitSeq(text, "\n") {
		if n.Value.Set(strings.TrimSpace(line)) != nil {
			return errors.New("must be names with commas between them, and without a stray quotation mark")
		}
	}
	return nil
}

// fraction is a number that may have a decimal point.
type fraction struct{ pflag.Value }

// Set reads a number.
func (f fraction) Set(text string) error {
	if f.Value.Set(strings.TrimSpace(text)) != nil {
		return errors.New("must be a number, such as 2 or 0.5")
	}
	return nil
}

// yesNo is a switch. It takes the same words as a config file.
type yesNo struct{ pflag.Value }

// IsBoolFlag tells pflag's help that false is no default worth showing.
func (yesNo) IsBoolFlag() bool { return true }

// Set reads a word.
func (y yesNo) Set(text string) error {
	on, err := settings.ParseBool(strings.TrimSpace(text))
	if err != nil {
		return err
	}
	return y.Value.Set(strconv.FormatBool(on))
}

// warnOfSwitchWords names each word such as "no" that follows a switch. The switch is then on, and the word is an
// argument. That is no error, because a volume or a file may have such a name.
func warnOfSwitchWords(w io.Writer, cmd *cobra.Command, args []string) {
	isSwitch := map[string]bool{}
	add := func(f *pflag.Flag) {
		isSwitch["--"+f.Name] = f.Value.Type() == "bool"
		if f.Shorthand != "" {
			isSwitch["-"+f.Shorthand] = f.Value.Type() == "bool"
		}
	}
	cmd.InheritedFlags().VisitAll(add)
	cmd.LocalFlags().VisitAll(add)

	for i := 0; i+1 < len(args) && args[i] != "--"; i++ {
		if flag, word := args[i], args[i+1]; isSwitch[flag] && switchWord.MatchString(word) {
			Note(w, "warning: %s after %s is an argument; to set the switch, write %[2]s=%[1]s", word, flag)
		}
	}
}

// Collector is the value of a flag that adds to itself when the flag is repeated. Unlike a [pflag.SliceValue], it
// splits its texts by its own rules, also those of settings.
type Collector interface{ Collects() }

func isList(v pflag.Value) bool {
	_, isSlice := v.(pflag.SliceValue)
	_, isCollector := v.(Collector)
	return isSlice || isCollector
}

// WarnOfRepeats names each value that a later one replaces. That is no error, because scripts and units override a
// flag by repeating it.
func WarnOfRepeats(w io.Writer, flags *pflag.FlagSet, args []string) {
	again := pflag.NewFlagSet("", pflag.ContinueOnError)
	again.SetOutput(io.Discard)
	again.AddFlagSet(flags)
	given := map[string]string{}
	_ = again.ParseAll(args, func(f *pflag.Flag, value string) error { // the command has reported any error
		if on, err := settings.ParseBool(value); err == nil && f.Value.Type() == "bool" {
			value = strconv.FormatBool(on)
		}
		if before, twice := given[f.Name]; twice && !isList(f.Value) && before != value {
			Note(w, "warning: --%s takes one value, so only the last one counts", f.Name)
		}
		given[f.Name] = value
		return nil
	})
}

package spec

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/internal/volumes/claim"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// Parse reads the option's value into a specification. The error says what the value must be.
func (o Option) Parse(s *Spec, text string) error {
	value, err := o.parse(strings.TrimSpace(text))
	if err != nil {
		return err
	}
	f := o.field(s)
	if f.Kind() == reflect.Pointer {
		f.Set(reflect.New(f.Type().Elem()))
		f = f.Elem()
	}
	f.Set(reflect.ValueOf(value).Convert(f.Type()))
	if !o.IsSet(s) { // an empty list is nil, as after a trip through JSON
		f.SetZero()
	}
	return nil
}

// Text returns the value as Parse reads it, or "" if the option is not set.
func (o Option) Text(s *Spec) string {
	if !o.IsSet(s) {
		return ""
	}
	f := reflect.Indirect(o.field(s))
	switch value := f.Interface().(type) {
	case []string:
		return strings.Join(value, ",")
	case openapi.Labels:
		var pairs []string
		for _, key := range slices.Sorted(maps.Keys(value)) {
			pairs = append(pairs, key+"="+value[key])
		}
		return strings.Join(pairs, ",")
	case float64:
		return fmt.Sprint(value, "s")
	}
	if o.Form() == Size {
		return words.FlagSize(f.Int())
	}
	return fmt.Sprint(f.Interface())
}

// parser returns a value that can be converted to the type of its option's member.
type parser func(text string) (any, error)

func count(low, high int64) parser {
	return func(text string) (any, error) {
		n, err := strconv.ParseInt(text, 10, 32)
		switch {
		case err == nil && n >= low && n <= high:
			return n, nil
		case high == low+1:
			return nil, fmt.Errorf("must be %d or %d", low, high)
		}
		return nil, fmt.Errorf("must be a whole number from %d to %d", low, high)
	}
}

// word reads one of a few words, also in capitals. An empty text selects the default.
func word(known ...string) parser {
	return func(text string) (any, error) {
		if text = strings.ToLower(limits.UnlessNone(text)); text == "" || slices.Contains(known, text) {
			return text, nil
		}
		return nil, fmt.Errorf("must be one of %s", strings.Join(known, " "))
	}
}

func rate(name string) parser {
	return func(text string) (any, error) {
		var c limits.Change
		if err := limits.Parse(&c, name, text); err != nil {
			return nil, err
		}
		if c.Burst != nil {
			return c.Burst.Seconds(), nil
		}
		return *cmp.Or(c.IOPS, c.BytesPerSecond), nil
	}
}

func logCapacity(text string) (any, error) {
	n, err := words.ParseSize(text)
	if err == nil && n < limits.MinLogCapacity {
		err = errors.New("must be 64MiB or more")
	}
	return n, err
}

func labelList(text string) (any, error) {
	items := slices.DeleteFunc(strings.Split(text, ","), limits.IsNone) // also of --label none --label a=b
	all, err := labels.Parse([]string{strings.Join(items, ",")})
	if err != nil {
		return nil, labelError{err}
	}
	return all, nil
}

// labelError has the rule in words for any entrance. It keeps the message for the flag, which says more.
type labelError struct{ forFlag error }

func (labelError) Error() string {
	return "must be KEY=VALUE without spaces, or several with commas between them, and name no key twice"
}

// ForFlag returns the error as the command line reports it.
func (e *TextError) ForFlag() error {
	if label, ok := errors.AsType[labelError](e.Err); ok {
		return label.forFlag
	}
	return fault.Invalidf("--%s", e)
}

func claimText(text string) (any, error) {
	if limits.UnlessNone(text) == "" {
		return "", nil
	}
	c, err := claim.Parse(text)
	return c.String(), err
}

// identity reads the name of a client or a group. These come from certificates and tokens, so a word such as
// "unlimited" is a name here, although it means none for other options.
func identity(text string) string {
	if strings.EqualFold(text, "none") {
		return ""
	}
	return text
}

// listItems reads a list. A "none" among its items, as of --group none --group a, is no name.
func listItems(text string) []string {
	return slices.DeleteFunc(schedule.Names(text), func(name string) bool { return identity(name) == "" })
}

func ownerName(text string) (any, error) { return identity(text), nil }
func groupList(text string) (any, error) { return listItems(text), nil }
func blockSize(text string) (any, error) { return limits.ParseBlockSize(text) }
func onOff(text string) (any, error)     { return settings.ParseBool(text) }
func keyName(text string) (any, error)   { return text, masterkey.CheckName(text) }
func oneName(text string) (any, error)   { return limits.UnlessNone(text), nil }
func nameList(text string) (any, error)  { return listItems(limits.UnlessNone(text)), nil }

package fault

import (
	"errors"
	"fmt"
)

// ErrInvalid is the kind of an error whose cause is an argument or a setting.
var ErrInvalid = errors.New("invalid argument")

// Invalidf returns an error of the kind [ErrInvalid].
func Invalidf(layout string, args ...any) error {
	return Mark(errors.New(fmt.Sprintf(layout, args...)), ErrInvalid) //nolint:staticcheck // the arguments are not wrapped: their kinds don't apply
}

// Mark returns an error with the text and the causes of err, for which [errors.Is] also reports
// kind. Mark returns nil for nil.
func Mark(err, kind error) error {
	if err == nil || errors.Is(err, kind) {
		return err
	}
	return &marked{err, kind}
}

// Unmarked returns err without the kinds that Mark has added last.
func Unmarked(err error) error {
	for {
		m, ok := err.(*marked) //nolint:errorlint // only the outermost marks are removed
		if !ok {
			return err
		}
		err = m.err
	}
}

type marked struct{ err, kind error }

func (e *marked) Error() string   { return e.err.Error() }
func (e *marked) Unwrap() []error { return []error{e.err, e.kind} }

package fault

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
)

// hinted is an error with a hint. join combines the hint with the hint of err; it is nil if the
// hint replaces that of err.
type hinted struct {
	err  error
	hint string
	join func(inner, own string) string
}

func (e *hinted) Error() string { return e.err.Error() }
func (e *hinted) Unwrap() error { return e.err }

// WithHint returns err with a hint, which replaces any earlier hint. WithHint returns nil for nil.
func WithHint(err error, layout string, args ...any) error {
	if err == nil {
		return nil
	}
	return &hinted{err: err, hint: fmt.Sprintf(layout, args...)}
}

// AddHint returns err with a hint that follows any earlier hint.
func AddHint(err error, hint string) error {
	return &hinted{err, hint, func(inner, own string) string { return strings.TrimPrefix(inner+"; "+own, "; ") }}
}

// DefaultHint returns err with a hint that applies only if err has no other hint.
func DefaultHint(err error, hint string) error {
	return &hinted{err, hint, func(inner, own string) string { return cmp.Or(inner, own) }}
}

// HasHint reports whether err has a hint.
func HasHint(err error) bool {
	_, ok := errors.AsType[*hinted](err)
	return ok
}

// Hint returns the hint of err. For an error without a hint, Hint returns what derive returns.
func Hint(err error, derive func(error) string) string {
	e, ok := errors.AsType[*hinted](err)
	switch {
	case !ok:
		return derive(err)
	case e.join == nil:
		return e.hint
	}
	return e.join(Hint(e.err, derive), e.hint)
}

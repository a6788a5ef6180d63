package mirror

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/gravenio/graven/volume/copies"
)

// daemonError is the failure of a request to a copy, as an operator needs it: the daemon and the cause. IDs of copies and names of objects are left out, so
// all requests that fail for one reason have the same text.
type daemonError struct {
	daemon string
	err    error
}

// failure returns the error of a request to the copy, or nil.
func (m *member) failure(err error) error {
	if err == nil || errors.As(err, new(*daemonError)) {
		return err
	}
	return &daemonError{m.registered().Daemon, err}
}

// inCopy matches the part of a path that leads from a disk's folder to an object; read-only.
var inCopy = regexp.MustCompile(`/?copies/[0-9a-f-]{36}[^\s:;]*`)

func (e *daemonError) Error() string {
	cause := e.err
	if r, ok := errors.AsType[*copies.RequestError](cause); ok {
		cause = r.Err
	}
	for _, plain := range []error{copies.ErrNoCopy, copies.ErrOtherDisk} {
		if errors.Is(cause, plain) {
			cause = plain
		}
	}
	return "daemon " + e.daemon + ": " + inCopy.ReplaceAllString(strings.ReplaceAll(cause.Error(), "\n", ": "), "")
}

func (e *daemonError) Unwrap() error { return e.err }

// failures are several errors in one line.
type failures []error

// join is errors.Join for one line, which has each text once, in the same order each time.
func join(errs ...error) error {
	all := slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return err == nil })
	if len(all) == 0 {
		return nil
	}
	return failures(all)
}

func (f failures) Error() string {
	texts := make([]string, len(f))
	for i, err := range f {
		texts[i] = err.Error()
	}
	slices.Sort(texts)
	return strings.Join(slices.Compact(texts), "; ")
}

func (f failures) Unwrap() []error { return f }

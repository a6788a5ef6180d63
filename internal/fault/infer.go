package fault

import "errors"

// Infer is [Mark] for a kind that only tells Go programs what has happened. Exit statuses, jobs
// and CSI codes are released without that kind, so they decide with [Declares].
func Infer(err, kind error) error {
	if errors.Is(err, kind) {
		return err
	}
	return Mark(err, inferred{kind})
}

// Declares is [errors.Is], but ignores a kind that Infer has added.
func Declares(err, kind error) bool { return errors.Is(err, kind) && !errors.Is(err, inferred{kind}) }

type inferred struct{ error }

func (i inferred) Unwrap() error { return i.error }

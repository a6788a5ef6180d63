package ui

import (
	"bytes"
	"encoding/json"
	"errors"

	"github.com/gravenio/graven/openapi"
)

// ChildProblem is the error of a graven command that has run as a child process with -o json.
type ChildProblem struct{ ownProblem }

func (p *ChildProblem) Error() string { return p.Detail }

// IsChildProblem reports whether err is a [ChildProblem] of the given type.
func IsChildProblem(err error, kind openapi.ProblemType) bool {
	p, ok := errors.AsType[*ChildProblem](err)
	return ok && p.Type == kind
}

// LastProblem returns the error that a command with -o json has printed.
func LastProblem(stderr []byte) (p ChildProblem, ok bool) {
	lines := bytes.Split(bytes.TrimSpace(stderr), []byte("\n"))
	ok = json.Unmarshal(lines[len(lines)-1], &p) == nil
	return p, ok
}

// IsChildWithoutAPI reports whether err is a [ChildProblem] of a command for which the control
// plane was unavailable.
func IsChildWithoutAPI(err error) bool {
	p, ok := errors.AsType[*ChildProblem](err)
	return ok && (p.Type == openapi.ProblemUnavailable || p.Cause == CauseNoAnswer)
}

package main

import (
	"bytes"
	"encoding/json"
	"errors"

	"github.com/gravenio/graven/openapi"
)

// hookProblem is the error of a command that the hook has run.
type hookProblem struct{ ownProblem }

func (p *hookProblem) Error() string { return p.Detail }

func isHookProblem(err error, kind openapi.ProblemType) bool {
	p, ok := errors.AsType[*hookProblem](err)
	return ok && p.Type == kind
}

// lastProblem returns the error that a command with -o json has printed.
func lastProblem(stderr []byte) (p hookProblem, ok bool) {
	lines := bytes.Split(bytes.TrimSpace(stderr), []byte("\n"))
	ok = json.Unmarshal(lines[len(lines)-1], &p) == nil
	return p, ok
}

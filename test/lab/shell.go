package lab

import (
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/test/await"
)

func patience() time.Duration {
	return flag.Lookup("patience").Value.(flag.Getter).Get().(time.Duration)
}

// Shell runs scripts of bash on a machine. A script ends at its first failing command.
type Shell struct {
	T       *testing.T
	execute func(script string) (output string, err error)
}

// Check ends the test after an error.
func (s Shell) Check(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

// Try returns a script's output and error output, without the space around them.
func (s Shell) Try(script string) (string, error) {
	out, err := s.execute(script)
	return strings.TrimSpace(out), err
}

// Run is Try for a script that must succeed.
func (s Shell) Run(script string) string {
	s.T.Helper()
	out, err := s.Try(script)
	if err != nil {
		s.T.Fatalf("%s\n%v: %s", script, err, out)
	}
	return out
}

// Want runs a script whose whole output must match a regular expression.
func (s Shell) Want(pattern, script string) {
	s.T.Helper()
	if out := s.Run(script); !matches(pattern, out) {
		s.T.Fatalf("%s\nprints %q, want %q", script, out, pattern)
	}
}

// Await repeats a script until it succeeds and its whole output matches a regular expression.
func (s Shell) Await(pattern, script string) string {
	s.T.Helper()
	var out string
	var err error
	await.Within(s.T, patience(), func() string { return fmt.Sprintf("%s\nprints %q (%v), want %q", script, out, err, pattern) }, func() bool {
		out, err = s.Try(script)
		return err == nil && matches(pattern, out)
	})
	return out
}

// Step logs the time at which a part of the test begins.
func (s Shell) Step(name string) {
	s.T.Helper()
	s.T.Logf("%s %s", time.Now().Format(time.TimeOnly), name)
}

func matches(pattern, text string) bool {
	return regexp.MustCompile(`(?s)\A(?:` + pattern + `)\z`).MatchString(text)
}

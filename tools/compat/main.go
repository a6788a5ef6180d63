// Command compat compares this source with the last release, and fails if a change would break a
// program or script that was written for that release. "make compat-check" runs it in the source of
// the release, through tools/release:
//
//	compat REPOSITORY
//
// Each kind of promise has a file: Go packages, the HTTP contract, and commands with their flags.
package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// source is the root folder of one side of the comparison.
type source struct {
	dir   string
	flags []string // for go build
}

// check returns a line for each incompatible change.
type check func(released, current source) ([]string, error)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: compat REPOSITORY; make compat-check runs it")
		os.Exit(2)
	}
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "compat:", err)
		os.Exit(1)
	}
}

func run(repository string) error {
	here, err := os.Getwd()
	if err != nil {
		return err
	}
	released, current := source{here, strings.Fields(os.Getenv("RELEASE_FLAGS"))}, source{dir: repository}
	accepted, err := os.ReadFile(filepath.Join(repository, acceptedFile))
	if err != nil {
		return err
	}
	var found []string
	for _, compare := range []check{compareContracts, comparePackages, compareCommands} {
		changes, err := compare(released, current)
		if err != nil {
			return err
		}
		found = append(found, changes...)
	}
	return report(os.Stdout, found, string(accepted))
}

// acceptedFile lists the reported changes that break nothing, or that were decided on. A line that
// begins with ^ is a regular expression.
const acceptedFile = "tools/compat/accepted.txt"

// report prints the changes that are not accepted. An accepted line that matches no change is an
// error too, because it could hide a later change.
func report(out io.Writer, found []string, acceptedText string) error {
	var accepted []string
	for line := range strings.Lines(acceptedText) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			accepted = append(accepted, line)
		}
	}
	var stale []string
	broken := missing(found, nil)
	for _, line := range accepted {
		pattern := line
		if line[0] != '^' {
			pattern = "^" + regexp.QuoteMeta(line) + "$"
		}
		kind, err := regexp.Compile(pattern)
		if err != nil {
			return fmt.Errorf("%s: %w", acceptedFile, err)
		}
		if !slices.ContainsFunc(found, kind.MatchString) {
			stale = append(stale, line)
		}
		broken = slices.DeleteFunc(broken, kind.MatchString)
	}
	for _, line := range broken {
		fmt.Fprintln(out, line)
	}
	switch {
	case len(broken) > 0:
		return fmt.Errorf(`incompatible changes since the last release: %d; see "Compatibility and releases" in docs/CONTRIBUTING.md`, len(broken))
	case len(stale) > 0:
		return fmt.Errorf("delete these lines from %s, which match no change:\n%s", acceptedFile, strings.Join(stale, "\n"))
	}
	fmt.Fprintf(out, "compatible with the last release; accepted changes: %d\n", len(found))
	return nil
}

// missing returns the strings of want that have lacks, sorted and once each.
func missing(want, have []string) []string {
	lacking := slices.DeleteFunc(slices.Clone(want), func(s string) bool { return slices.Contains(have, s) })
	slices.Sort(lacking)
	return slices.Compact(lacking)
}

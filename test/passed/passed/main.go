package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/gravenio/graven/test/passed"
)

var errUsage = errors.New("usage: passed state | binary NAME BINARY ARGS... | " +
	"suite [-tests PACKAGES] [-programs PACKAGES] [-pages PATHS] NAME COMMAND")

func main() {
	err := run(os.Args[1:])
	if failed := (*exec.ExitError)(nil); errors.As(err, &failed) && failed == err && failed.ExitCode() > 0 { //nolint:errorlint // the suite's own, not that of git or go
		os.Exit(failed.ExitCode())
	} else if err != nil {
		fmt.Fprintln(os.Stderr, "passed:", err)
		os.Exit(1)
	}
}

func run(args []string) (err error) {
	if len(args) == 0 {
		return errUsage
	}
	flags := flag.NewFlagSet(args[0], flag.ExitOnError)
	tests, programs := flags.String("tests", "", "packages whose tests the command runs"), flags.String("programs", "", "packages that it builds")
	pages := flags.String("pages", "", "files or folders of the manual that it reads")
	_ = flags.Parse(args[1:]) // it exits
	s := passed.Suite{Name: flags.Arg(0), Dir: ".", Tests: strings.Fields(*tests), Programs: strings.Fields(*programs), Stdout: os.Stdout, Stderr: os.Stderr}
	s.Pages = strings.Fields(*pages)
	switch args[0] {
	case "binary":
		s.Binary, s.Tests = true, []string{"."}
		if _, err := fmt.Sscan(os.Getenv("PASSED_STATE"), &s.State.Tree, &s.State.Machine); err != nil {
			return fmt.Errorf("PASSED_STATE must be what `passed state` has printed: %w", err)
		}
	case "state", "suite":
		if s.State, err = passed.ReadState(".", filepath.SplitList(os.Getenv("PASSED_TOOLS"))); err != nil {
			return err
		}
	default:
		return errUsage
	}
	if args[0] == "state" {
		_, err = fmt.Fprintln(os.Stdout, s.State.Tree, s.State.Machine)
		return err
	}
	if flags.NArg() < 2 {
		return errUsage
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return err
	}
	s.Command, s.Records = flags.Args()[1:], filepath.Join(cache, "graven", "passed")
	leftOut, err := s.Run()
	if !leftOut {
		return err
	}
	return tell(s.Name)
}

// tell says that a suite was left out.
func tell(name string) error {
	fmt.Fprintf(os.Stdout, "%s is left out: the same inputs have passed on this machine\n", name)
	list := os.Getenv("PASSED_LEFT_OUT")
	if list == "" {
		return nil
	}
	f, err := os.OpenFile(list, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, name)
	return errors.Join(err, f.Close())
}

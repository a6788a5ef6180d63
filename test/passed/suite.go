package passed

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// State is the repository and the machine before a suite is compiled.
type State struct{ Tree, Machine string }

// ReadState reads the repository that has dir. tools are files or folders that tests use, beside the programs on the PATH.
func ReadState(dir string, tools []string) (State, error) {
	t, err := readTree(dir)
	if err != nil {
		return State{}, err
	}
	m, err := machine(tools)
	return State{Tree: t.sumOfAll(), Machine: m}, err
}

// Suite is a command that runs tests.
type Suite struct {
	Name    string // tells it from suites with the same command line
	Dir     string // in which it runs
	Command []string
	// Tests and Programs are the packages whose tests it runs, and those that it builds. Without any, every file of the repository is an input.
	Tests, Programs []string
	// Pages are files or folders of the manual that it reads, by their paths in the repository.
	Pages []string
	// Binary says that the command is a test binary, which can tell what it opens.
	Binary bool

	State          State
	Records        string // the folder
	Stdout, Stderr io.Writer
}

// Run runs the suite unless the same inputs have passed, and reports whether it was left out. If the suite fails, the error is an [exec.ExitError].
func (s *Suite) Run() (leftOut bool, err error) {
	dir, err := filepath.Abs(s.Dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return false, err
	}
	t, err := readTree(dir)
	if err != nil {
		return false, err
	}
	key, err := s.key(t, dir)
	if err != nil {
		return false, err
	}
	if records(s.Records).has(key, t) {
		return true, nil
	}
	seen, err := s.execute(t, dir)
	if err != nil {
		return false, err
	}
	after, err := readTree(dir)
	switch {
	case err != nil:
	case t.sumOfAll() != s.State.Tree || after.sumOfAll() != s.State.Tree:
		err = errors.New("files have changed meanwhile")
	default:
		err = records(s.Records).add(key, t, seen)
	}
	if err != nil {
		fmt.Fprintf(s.Stderr, "%s has passed, but will run again: %v\n", s.Name, err)
	}
	return false, nil
}

// key returns the hash of the inputs that are known before the suite runs.
func (s *Suite) key(t *tree, dir string) (string, error) {
	files := t.sumOfAll()
	if len(s.Tests)+len(s.Programs) > 0 {
		from, err := findSources(t, dir, s.Tests, s.Programs)
		if err != nil {
			return "", err
		}
		files = t.sum(func(name string) bool { return from.has(name) || s.reads(name) })
	}
	words := slices.Clone(s.Command)
	if s.Binary {
		words[0] = "" // it is in a temporary folder
	}
	for _, variable := range slices.Sorted(slices.Values(os.Environ())) {
		if slices.ContainsFunc([]string{"GO", "CGO_", "GRAVEN_", "VM_", "MAKEFLAGS="}, func(p string) bool { return strings.HasPrefix(variable, p) }) {
			words = append(words, variable)
		}
	}
	return hash(s.Name, files, s.State.Machine, strings.ReplaceAll(fmt.Sprintf("%q %q", dir, words), t.root, ".")), nil
}

// reads reports whether a file is among the suite's pages.
func (s *Suite) reads(name string) bool {
	return slices.ContainsFunc(s.Pages, func(page string) bool { return strings.HasPrefix(name+"/", page+"/") })
}

// execute runs the command, and returns what it is known to have opened.
func (s *Suite) execute(t *tree, dir string) ([]string, error) {
	cmd := exec.Command(s.Command[0], s.Command[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, s.Stdout, s.Stderr
	if !s.Binary {
		return nil, cmd.Run()
	}
	log, err := os.CreateTemp("", "testlog")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(log.Name()) }()
	defer log.Close()
	cmd.Args = slices.Insert(cmd.Args, 1, "-test.testlogfile="+log.Name())
	if err := cmd.Run(); err != nil {
		return nil, err
	}
	return opened(t, log.Name(), dir)
}

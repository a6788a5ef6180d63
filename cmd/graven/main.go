package main

import (
	"context"
	"os"
	"runtime/debug"

	"github.com/gravenio/graven/internal/release"
)

// The linker sets these (see the Makefile), or main from the list of releases and Go's build
// information; read-only afterwards.
var (
	version = "unknown"
	commit  = "unknown"
	date    = "unknown"
)

func main() {
	if version == unstamped {
		version = release.Version()
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		commit, date = stamped(info, commit, date)
	}
	cleanVariables()
	ctx, stop := signals(context.Background())
	code := run(ctx, os.Args[1:], streams{in: os.Stdin, out: os.Stdout, err: os.Stderr})
	stop()
	os.Exit(code)
}

// run executes a command line and returns the exit status.
func run(ctx context.Context, args []string, s streams) int {
	a := &app{streams: s}
	root := newRoot(a)
	wrapFlags(root, s.width())
	root.SetArgs(args)
	root.SetIn(s.in)
	root.SetOut(s.out)
	root.SetErr(s.err)
	cmd, err := root.ExecuteContextC(ctx)
	return a.finish(cmd, args, err)
}

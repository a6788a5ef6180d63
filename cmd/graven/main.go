package main

import (
	"context"
	"os"
	"runtime/debug"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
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
	ui.CleanVariables()
	ctx, stop := ui.Signals(context.Background())
	code := run(ctx, os.Args[1:], ui.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr})
	stop()
	os.Exit(code)
}

// run executes a command line and returns the exit status.
func run(ctx context.Context, args []string, s ui.Streams) int {
	a := &ui.App{Streams: s}
	return a.Execute(ctx, newRootCommand(a), args)
}

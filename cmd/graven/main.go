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
	a := &ui.App{Streams: ui.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}, OwnsProcess: true}
	code := a.Execute(ctx, newRootCommand(a), os.Args[1:])
	stop()
	os.Exit(code)
}

package main

import (
	"context"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/test/e2e"
)

// TestScripts runs testdata/script. Beside the commands of [e2e.RunScripts] there is
//
//	call N graven ARGS...    as exits, without a process, for a command that
//	                         needs neither $WORK nor the script's variables
func TestScripts(t *testing.T) {
	e2e.RunScripts(t, map[string]e2e.ScriptCommand{"call": call})
}

func call(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 || args[1] != "graven" {
		ts.Fatalf("usage: call N graven ARGS...")
	}
	status := run(context.Background(), args[2:], ui.Streams{In: strings.NewReader(""), Out: ts.Stdout(), Err: ts.Stderr()})
	if strconv.Itoa(status) != args[0] {
		ts.Fatalf("exit status %d, want %s", status, args[0])
	}
}

// run executes a command line and returns the exit status.
func run(ctx context.Context, args []string, s ui.Streams) int {
	a := &ui.App{Streams: s}
	return a.Execute(ctx, newRootCommand(a), args)
}

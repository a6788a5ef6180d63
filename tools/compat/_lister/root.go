package main

import (
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

func listedRoot() *cobra.Command {
	return newRootCommand(&ui.App{Streams: ui.Streams{Out: io.Discard, Err: io.Discard}})
}

func listedAsSetting(f *pflag.Flag) bool { return ui.IsSetting(f) }

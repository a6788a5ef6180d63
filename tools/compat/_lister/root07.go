// This file replaces root.go for the releases before 0.8.0, which had all commands in package main.

package main

import (
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func listedRoot() *cobra.Command {
	return newRoot(&app{streams: streams{out: io.Discard, err: io.Discard}})
}

func listedAsSetting(f *pflag.Flag) bool { return isSetting(f) }

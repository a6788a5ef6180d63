package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// group is a command that only has subcommands.
func group(use, short, long string, subs ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use: use, Short: short, Long: long, Args: subcommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return needSubcommand(cmd) },
	}
	for _, s := range subs {
		if s.Example != "" {
			cmd.Example += s.Example + "\n"
		}
	}
	cmd.Example = strings.TrimSuffix(cmd.Example, "\n")
	cmd.AddCommand(subs...)
	return cmd
}

// subcommand refuses an unknown subcommand, and suggests similar ones.
func subcommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	text := fmt.Sprintf("unknown command %q for %q", args[0], cmd.CommandPath())
	if instead := notOffered(cmd, args[0]); instead != "" {
		return withHint(usagef("%s", text), "%s", instead)
	}
	if s := meant(cmd, args); len(s) > 0 {
		text += ": did you mean " + strings.Join(s, " or ") + "?"
	}
	return usagef("%s", text)
}

func needSubcommand(cmd *cobra.Command) error {
	var names []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	return usagef("%s needs a command: %s", cmd.CommandPath(), strings.Join(names, ", "))
}

// exactly requires one argument for each name. Names in brackets are optional.
func exactly(names ...string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) > len(names) {
			return usagef("unexpected argument %q", args[len(names)])
		}
		for i, n := range names {
			if i >= len(args) && !strings.HasPrefix(n, "[") {
				return usagef("%s is missing", n)
			}
			if i < len(args) && args[i] == "" {
				return usagef("%s is empty", n)
			}
		}
		return nil
	}
}

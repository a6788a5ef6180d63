package ui

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/internal/fault"
)

// Group is a command that only has subcommands.
func Group(use, short, long string, subs ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use: use, Short: short, Long: long, Args: Subcommand,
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

// AddTitled adds commands that help lists under a title.
func AddTitled(parent *cobra.Command, title string, commands ...*cobra.Command) {
	parent.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	for _, c := range commands {
		c.GroupID = title
	}
	parent.AddCommand(commands...)
}

// SameAs prepares a second instance of a command for another place in the tree, where users look for it.
// Its help points to the first instance, whose path is original.
func SameAs(cmd *cobra.Command, original string) *cobra.Command {
	cmd.Long, cmd.Example = fmt.Sprintf("%s. This is `graven %s`.", cmd.Short, original), ""
	return cmd
}

// Subcommand refuses an unknown subcommand, and suggests similar ones.
func Subcommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	text := fmt.Sprintf("unknown command %q for %q", args[0], cmd.CommandPath())
	if instead := notOffered(cmd, args[0]); instead != "" {
		return fault.WithHint(fault.Invalidf("%s", text), "%s", instead)
	}
	if s := suggestions(cmd, args); len(s) > 0 {
		text += ": did you mean " + strings.Join(s, " or ") + "?"
	}
	return fault.Invalidf("%s", text)
}

// needSubcommand returns the usage error for a group that was run without a subcommand.
func needSubcommand(cmd *cobra.Command) error {
	var names []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	return fault.Invalidf("%s needs a command: %s", cmd.CommandPath(), strings.Join(names, ", "))
}

// Exactly requires one argument for each name. Names in brackets are optional.
func Exactly(names ...string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) > len(names) {
			return fault.Invalidf("unexpected argument %q", args[len(names)])
		}
		for i, n := range names {
			if i >= len(args) && !strings.HasPrefix(n, "[") {
				return fault.Invalidf("%s is missing", n)
			}
			if i < len(args) && args[i] == "" {
				return fault.Invalidf("%s is empty", n)
			}
		}
		return nil
	}
}

// OneOrMore requires at least one argument.
func OneOrMore(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		return Exactly(slices.Repeat([]string{name}, max(1, len(args)))...)(cmd, args)
	}
}

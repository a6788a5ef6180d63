package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/test/golden"
)

// generatedMark ends the written part of a reference page.
const generatedMark = "<!-- The rest of this page is generated: go test ./cmd/graven -run TestReference -update -->\n"

// TestReference compares the reference of commands and settings with the program; -update writes it.
func TestReference(t *testing.T) {
	t.Parallel()
	for path, generate := range map[string]func(*strings.Builder, *cobra.Command){
		"../../docs/reference/commands.md": commandReference,
		"../../docs/reference/settings.md": settingsReference,
	} {
		page, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		written, _, ok := strings.Cut(string(page), generatedMark)
		if !ok {
			t.Fatalf("%s lacks the line %s", path, generatedMark)
		}
		var out strings.Builder
		generate(&out, newRootCommand(&ui.App{}))
		golden.Text(t, path, written+generatedMark+out.String())
	}
}

// documented returns the commands that help lists, without those that cobra adds.
func documented(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() && sub.Name() != "completion" {
			all = append(all, documented(sub)...)
		}
	}
	return all
}

func commandReference(out *strings.Builder, root *cobra.Command) {
	commands := documented(root)
	out.WriteString("\n| Command | Purpose |\n| --- | --- |\n")
	for _, c := range commands {
		fmt.Fprintf(out, "| [`%s`](#%s) | %s |\n", c.CommandPath(), strings.ReplaceAll(c.CommandPath(), " ", "-"), c.Short)
	}
	for _, c := range commands {
		fmt.Fprintf(out, "\n## %s\n\n%s.\n", c.CommandPath(), c.Short)
		if !c.HasSubCommands() {
			fmt.Fprintf(out, "\n```text\n%s\n```\n", c.UseLine())
		}
		for paragraph := range strings.SplitSeq(strings.TrimPrefix(c.Long, c.Short+"."), "\n\n") {
			switch {
			case strings.HasPrefix(paragraph, " ") || strings.Contains(paragraph, "\n "): // laid out in columns
				fmt.Fprintf(out, "\n```text\n%s\n```\n", paragraph)
			case paragraph != "":
				fmt.Fprintf(out, "\n%s\n", asMarkdown(strings.TrimSpace(paragraph)))
			}
		}
		if c.Example != "" && !c.HasSubCommands() {
			fmt.Fprintf(out, "\nExamples:\n\n```text\n%s\n```\n", regexp.MustCompile(`(?m)^  `).ReplaceAllString(c.Example, ""))
		}
		flagTable(out, c.NonInheritedFlags(), "Flag", func(f *pflag.Flag) string {
			value, _ := pflag.UnquoteUsage(f)
			name := strings.TrimSpace("--" + f.Name + " " + value)
			if f.Shorthand != "" {
				name = "-" + f.Shorthand + ", " + name
			}
			return "`" + name + "`"
		})
	}
}

func settingsReference(out *strings.Builder, root *cobra.Command) {
	ui.AsSettings(root.PersistentFlags())
	names := func(f *pflag.Flag) string {
		if !ui.IsSetting(f) {
			return ""
		}
		return fmt.Sprintf("`%s`<br>`%s`", f.Name, settings.Variable(f.Name))
	}
	out.WriteString("\n## All commands\n")
	flagTable(out, root.PersistentFlags(), "Setting and variable", names)
	for _, c := range documented(root) {
		var table strings.Builder
		flagTable(&table, c.NonInheritedFlags(), "Setting and variable", names)
		if ui.RunsForLong(c) && table.Len() > 0 {
			fmt.Fprintf(out, "\n## %s\n%s", c.CommandPath(), &table)
		}
	}
}

// flagTable writes a row for each visible flag to which name gives a name.
func flagTable(out *strings.Builder, flags *pflag.FlagSet, title string, name func(*pflag.Flag) string) {
	head := "\n| " + title + " | Default | Description |\n| --- | --- | --- |\n"
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden || name(f) == "" {
			return
		}
		byDefault := "`" + f.DefValue + "`"
		if slices.Contains([]string{"", "false", "0", "0s", "0B", "[]"}, f.DefValue) {
			byDefault = ""
		}
		_, usage := pflag.UnquoteUsage(f)
		row := []string{name(f), byDefault, asMarkdown(usage)}
		for i, cell := range row {
			row[i] = strings.NewReplacer("|", `\|`, "\n", " ").Replace(cell)
		}
		fmt.Fprintf(out, "%s| %s |\n", head, strings.Join(row, " | "))
		head = ""
	})
}

// asMarkdown escapes what Markdown would take for markup in a help text, and keeps its code spans.
func asMarkdown(text string) string {
	parts := strings.Split(text, "`")
	for i := 0; i < len(parts); i += 2 {
		parts[i] = strings.NewReplacer("<", `\<`, "*", `\*`).Replace(parts[i])
	}
	return strings.Join(parts, "`")
}

package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// destroys judges a command by its help, so that it finds a new command that the product's list lacks.
func destroys(c *cobra.Command) bool {
	verbs := regexp.MustCompile(`^(Delete|Remove|Revoke|Invalidate|Refuse|Cancel|Roll|Recover a vol|Take (a m|this))`)
	return !c.HasSubCommands() && (verbs.MatchString(c.Short) || c.Flags().Lookup("yes") != nil)
}

// typos returns a word's beginnings, and the word with one letter left out, added or replaced.
func typos(word string) (all []string) {
	for i := range len(word) {
		all = append(all, word[:i+1], word[:i]+word[i+1:], word[:i]+"x"+word[i:], word[:i]+"x"+word[i+1:])
	}
	return all
}

func TestNoSuggestionIsOnlyDestructive(t *testing.T) {
	t.Parallel()
	root := newRootCommand(&ui.App{})
	suggested := regexp.MustCompile(`did you mean (.*)\?`)
	var check func(group *cobra.Command)
	check = func(group *cobra.Command) {
		words := strings.Fields("mv cp up df du go run new add stop undo reset revive repair restore rotate import")
		for _, c := range group.Commands() {
			words = append(words, typos(c.Name())...)
			if c.HasSubCommands() {
				check(c)
			}
		}
		for _, word := range words {
			isCommand := func(c *cobra.Command) bool { return c.Name() == word || c.HasAlias(word) }
			found := suggested.FindStringSubmatch(ui.Subcommand(group, []string{word}).Error())
			if found == nil || slices.ContainsFunc(group.Commands(), isCommand) {
				continue
			}
			isHarmless := func(path string) bool {
				c, _, _ := group.Find(strings.Fields(path))
				return !destroys(c) || c.Name() == word // as in `graven rm`, which only lacks its group
			}
			if !slices.ContainsFunc(strings.Split(found[1], " or "), isHarmless) {
				t.Errorf("%s %s: it suggests only %s", group.CommandPath(), word, found[1])
			}
		}
	}
	check(root)
}

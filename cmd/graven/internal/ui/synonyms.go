package ui

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// synonyms are what other programs call our commands; read-only.
var synonyms = map[string][]string{
	"append":   {"put", "write"},
	"create":   {"add", "make", "new"},
	"daemon":   {"agents", "daemons", "host", "hosts", "node", "nodes"},
	"doctor":   {"check", "diagnose"},
	"export":   {"backup", "dump", "export-diff"},
	"import":   {"import-diff", "load"},
	"job":      {"jobs"},
	"log":      {"logs"},
	"ls":       {"get", "list", "ps"},
	"notify":   {"alert", "alerts", "notification", "notifications"},
	"read":     {"cat"},
	"resize":   {"extend", "grow", "shrink"},
	"rm":       {"del", "delete", "destroy", "remove"},
	"rollback": {"revert"},
	"serve":    {"attach", "map", "mount", "run", "start"},
	"show":     {"describe", "get", "info", "inspect"},
	"snapshot": {"snap", "snaps", "snapshots"},
	"status":   {"health", "info"},
	"support":  {"bundle", "report", "sos"},
	"volume":   {"disk", "disks", "volumes"},
	"version":  {"about"},
}

// destructive are the names of the commands that can destroy data, or take it from its users; read-only.
var destructive = []string{
	"adopt", "cancel", "demote", "destroy", "detach", "evict", "forget", "format", "import", "leave", "recover",
	"release", "remove", "resize", "restore", "retire", "revoke", "rm", "rollback", "takeover", "trim", "unmap",
	"unpublish",
}

// stopWords are what users try in order to end a process; read-only.
var stopWords = []string{"detach", "kill", "shutdown", "stop", "unmap", "unmount"}

// notOffered returns a hint for a command that neither exists nor has a synonym. It returns "" for
// other words.
func notOffered(cmd *cobra.Command, word string) string {
	word = strings.ToLower(word)
	switch stop := slices.Contains(stopWords, word); {
	case stop && cmd.Name() == "volume":
		return "a gateway is a process: stop its guest, then press Ctrl-C, or run `systemctl stop graven-volume@NAME`"
	case stop && cmd.Name() == "daemon":
		return "a daemon is a process: run `systemctl stop graven-agent` on its host; for more than a few minutes, first `graven daemon drain ID`"
	case stop && !cmd.HasParent():
		return "Ctrl-C or SIGTERM stops a gateway, an agent, a server or `graven dev`; the units are graven-volume@NAME, graven-agent and graven-server"
	case word == "recover" && !cmd.HasParent(),
		word == "restore" && (cmd.Name() == "volume" || cmd.Name() == "snapshot" || !cmd.HasParent()):
		return "`graven backup restore` restores a backup, and `graven volume clone` makes a volume of a snapshot; " +
			"`graven volume rollback` and `graven cluster restore` replace the present state"
	case cmd.Name() == "log" && (word == "resize" || slices.Contains(synonyms["resize"], word)):
		return "a log keeps its capacity: `graven log trim` frees space in it, and `graven volume resize` grows a volume's disk"
	}
	return ""
}

// suggestions returns the commands that a user may have meant by an unknown word: commands with a
// similar name, synonyms, and `log rm` for a verb that comes first, as in `delete log`. A similar name is
// only a guess, so it never leads to destructive commands alone: `mv` is as near to `rm` as `rn` is.
func suggestions(cmd *cobra.Command, args []string) []string {
	args = strings.Fields(strings.ToLower(strings.Join(args, " ")))
	if len(args) == 0 {
		return nil
	}
	if !cmd.HasParent() {
		if found := verbFirst(cmd, args); len(found) > 0 {
			return found
		}
	}
	cmd.SuggestionsMinimumDistance = 2
	found := cmd.SuggestionsFor(args[0])
	if !slices.ContainsFunc(found, func(name string) bool { return !slices.Contains(destructive, name) }) {
		found = nil
	}
	if cmd.HasParent() && slices.ContainsFunc(cmd.Commands(), func(c *cobra.Command) bool { return isCalled(c, args[0]) }) {
		found = nil // get is a synonym of show, and not set misspelt
	}
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() && isCalled(c, args[0]) && !slices.Contains(found, c.Name()) {
			found = append(found, c.Name())
		}
	}
	return found
}

// verbFirst returns the commands for a verb and the kind of object that may follow it, or else for
// the most common kinds.
func verbFirst(root *cobra.Command, args []string) (found []string) {
	objects := []string{"daemon", "log", "volume"}
	if len(args) > 1 && slices.ContainsFunc(root.Commands(), func(c *cobra.Command) bool { return isCalled(c, args[1]) }) {
		objects = args[1:2]
	}
	for _, group := range root.Commands() {
		if !slices.ContainsFunc(objects, func(o string) bool { return isCalled(group, o) }) {
			continue
		}
		for _, c := range group.Commands() {
			if isCalled(c, args[0]) {
				found = append(found, group.Name()+" "+c.Name())
			}
		}
	}
	return found
}

func isCalled(c *cobra.Command, word string) bool {
	return c.Name() == word || slices.Contains(synonyms[c.Name()], word)
}

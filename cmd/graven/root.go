package main

import (
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/settings"
)

// app holds what all commands share: the streams and the global flags.
type app struct {
	streams
	credentials
	endpoints string
	output    string
	config    string
	localTime bool
	given     map[string]settings.Value // settings from variables and the config file, for flags that the command line does not set
	log       *logQueue                 // in front of err, for server, agent and dev
	tightOnce sync.Once                 // says that a gateway has little memory
}

// Output formats.
const (
	outputTable = "table"
	outputJSON  = "json"
)

// defaultAPI is where `graven dev` and `graven server` listen unless told otherwise.
const defaultAPI = "127.0.0.1:7070"

func newRoot(a *app) *cobra.Command {
	root := &cobra.Command{
		Use:   "graven",
		Short: "Block volumes on replicated logs",
		Long: `Graven serves block volumes: disks for virtual machines, whose writes survive
the loss of a host. A write is acknowledged when enough hosts have persisted it
in the volume's log. Programs can also use such logs directly.

Environment variables can set the global flags, --via, --rdma-spin and
--tcp-spin, and all flags of server, agent, dev and volume serve: GRAVEN_API
sets --api, GRAVEN_POOL_SIZE sets --pool-size. So can a YAML file that --config
or GRAVEN_CONFIG names, with lines such as "pool-size: 4GiB". Lists are
separated by commas; the file may also have YAML lists, and a map of labels. A
flag overrides the variable, and the variable overrides the file.

Units of sizes are powers of 1024: 10G, 10GB and 10GiB are 10 * 2^30 bytes.

Exit status: 0 done, 1 failed, 2 wrong usage. With -o json, an error is a line
of JSON on standard error, as in RFC 9457 (problem+json).`,
		Example: `  graven dev                                # a cluster on this machine
  graven volume create v1 --size 10GiB
  graven volume serve v1
  graven status
  graven log create l1 --replicas 3 --ack 2 --capacity 256MiB
  graven log append l1 FILE`,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          subcommand,
		RunE:          func(cmd *cobra.Command, _ []string) error { return needSubcommand(cmd) },
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if runsForLong(cmd) {
				a.outliveReaders()
				_, _ = memlimit.Set(memlimit.WithRatio(0.9)) // of the cgroup's memory, if that is limited
			}
			if err := a.applySettings(cmd, os.Environ()); err != nil {
				return err
			}
			return a.check()
		},
	}
	f := root.PersistentFlags()
	f.StringVar(&a.endpoints, "api", "http://"+defaultAPI, "`URL` of the API; several, separated by commas, are tried in turn")
	f.StringVarP(&a.output, "output", "o", outputTable, "`FORMAT` of the output: table or json")
	a.flags(f)
	f.BoolVar(&a.localTime, "local-time", false, "show times in this machine's time zone, not in UTC; JSON always has UTC")
	f.StringVar(&a.config, "config", "", "YAML `FILE` with settings")
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usagef("%s", err) })
	addGroup(root, "Volumes", newVolume(a))
	addGroup(root, "Logs", newLog(a), newPlace(a))
	addGroup(root, "Look at a cluster", newStatus(a), newEvents(a), newWatch(a), newDoctor(a), newSupport(a))
	addGroup(root, "Run a cluster", newDev(a), newServer(a), newAgent(a), newCSI(a), newDaemon(a), newOperator(a), newPool(a), newStoreCommand(a), newCA(a), newToken(a), newKey(a))
	root.AddCommand(newBench(a), newVersion(a), newPackageFiles(a), newLibvirtHook(a))
	readDecimal(root)
	a.complete(root)
	root.Version = thisBuild().String()
	root.SetVersionTemplate("{{.Version}}\n")
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	keepAtSigns(root)
	return root
}

// addGroup adds commands that help lists under a title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	for _, c := range commands {
		c.GroupID = title
	}
	root.AddCommand(commands...)
}

func (a *app) check() error {
	if a.output != outputTable && a.output != outputJSON {
		return usagef("--output is %q: must be table or json", a.output)
	}
	return nil
}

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

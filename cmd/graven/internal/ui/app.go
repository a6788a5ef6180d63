package ui

import (
	"context"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/settings"
)

// Exit statuses.
const (
	ExitOK     = 0
	ExitFailed = 1
	ExitUsage  = 2
)

// Streams are the standard streams, or those of a test.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// App holds what all commands share: the streams and the global flags.
type App struct {
	Streams
	Credentials
	Endpoints string
	APIFile   string // has further endpoints, which may change
	Output    string
	Config    string
	sources   settings.Sources
	localTime bool
	Given     map[string]settings.Value // settings from variables and the config file, for flags that the command line does not set
	log       *logQueue                 // in front of Err, for server, agent and dev
	Build     Build
	// OwnsProcess says that the command is all that this process runs, unlike in a test.
	OwnsProcess bool

	args            []string // the command line
	targets         string   // see TargetsFlag
	metricsUser     string   // see MetricsUserFlag
	adminFileDenied bool     // AdminFile would apply if this user could read it

	handlers map[*cobra.Command]func(args []string, err error) error // see OnError

	// Named has the API servers that any of the clients has learned of.
	Named apiclient.Named

	mu      sync.Mutex
	clients []*apiclient.Client // closed by Execute
}

// Output formats.
const (
	OutputTable = "table"
	OutputJSON  = "json"
)

// DefaultAPI is where `graven dev` and `graven server` listen unless told otherwise.
const DefaultAPI = "127.0.0.1:7070"

// InitRoot gives the root command the global flags, and makes it apply the settings before each
// command.
func (a *App) InitRoot(root *cobra.Command) {
	root.SilenceErrors, root.SilenceUsage = true, true
	root.Args = Subcommand
	root.RunE = func(cmd *cobra.Command, _ []string) error { return needSubcommand(cmd) }
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error { return a.prepare(cmd) }
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return fault.Invalidf("%s", err) })
	f := root.PersistentFlags()
	f.StringVar(&a.Endpoints, "api", "http://"+DefaultAPI, "`URL` of the API; several, separated by commas, are tried in turn")
	f.StringVarP(&a.Output, "output", "o", OutputTable, "`FORMAT` of the output: table or json")
	a.flags(f)
	f.BoolVar(&a.localTime, "local-time", false, "show times in this machine's time zone, not in UTC; JSON always has UTC")
	f.StringVar(&a.Config, "config", "", "YAML `FILE` with settings")
}

// prepare runs before each command. It applies the settings and checks the global flags.
func (a *App) prepare(cmd *cobra.Command) error {
	if RunsForLong(cmd) {
		a.surviveBrokenPipe()
		_, _ = memlimit.Set(memlimit.WithRatio(0.9)) // of the cgroup's memory, if that is limited
	}
	WarnOfRepeats(a.Err, cmd.Flags(), a.args)
	if err := a.ApplySettings(cmd, os.Environ()); err != nil {
		return err
	}
	if a.Output != OutputTable && a.Output != OutputJSON {
		return fault.Invalidf("--output is %q: must be table or json", a.Output)
	}
	return a.chooseWay(cmd)
}

// chooseWay decides whether requests to the API pass a proxy by. A file of variables has been exported.
func (a *App) chooseWay(cmd *cobra.Command) (err error) {
	a.noProxy = RunsForLong(cmd) || cmd.Name() == "fence-agent"
	if text := textfile.Word(os.Getenv(settings.DirectFirst)); text != "" {
		if a.noProxy, err = settings.ParseBool(text); err != nil {
			return fault.Invalidf("%s is %q: %s", settings.DirectFirst, text, err)
		}
	}
	return nil
}

// OnError lets a command replace any of its errors, also one about its flags or settings, after which it has not run.
// handle gets the whole command line.
func (a *App) OnError(cmd *cobra.Command, handle func(args []string, err error) error) {
	if a.handlers == nil {
		a.handlers = map[*cobra.Command]func([]string, error) error{}
	}
	a.handlers[cmd] = handle
}

// handlerOf returns nil for a command without a handler. Cobra takes the word after an unknown flag for the flag's
// value, so it stops at the parent of a command that follows such a flag.
func (a *App) handlerOf(cmd *cobra.Command, args []string) func([]string, error) error {
	for _, child := range cmd.Commands() {
		if a.handlers[child] != nil && slices.Contains(args, child.Name()) {
			return a.handlers[child]
		}
	}
	return a.handlers[cmd]
}

// Execute runs a command line, reports its error, and returns the exit status.
func (a *App) Execute(ctx context.Context, root *cobra.Command, args []string) int {
	WrapFlags(root, a.width())
	if cmd, _, err := root.Find(args); err == nil { // cobra reports an error
		wrapCobrasSwitches(cmd)
		warnOfSwitchWords(a.Err, cmd, args)
	}
	a.args = args
	root.SetArgs(args)
	root.SetIn(a.In)
	root.SetOut(a.Out)
	root.SetErr(a.Err)
	noteBitRates(a.Err, args)
	cmd, err := root.ExecuteContextC(ctx)
	a.closeClients()
	if handle := a.handlerOf(cmd, args); handle != nil && err != nil && !IsType[Exit](err) {
		err = handle(args, err)
	}
	if err != nil && !IsType[Exit](err) {
		tell := Report
		if a.Output == OutputJSON || wantsJSON(args) {
			tell = reportJSON
		}
		tell(a.LogTo(), cmd.CommandPath(), a.Origin(err), a.hintAtRoot(err))
	}
	a.endLog()
	return ExitStatus(err)
}

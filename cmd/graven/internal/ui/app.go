package ui

import (
	"io"
	"os"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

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
	Output    string
	Config    string
	localTime bool
	Given     map[string]settings.Value // settings from variables and the config file, for flags that the command line does not set
	log       *logQueue                 // in front of err, for server, agent and dev
	Build     Build
}

// Output formats.
const (
	OutputTable = "table"
	OutputJSON  = "json"
)

// DefaultAPI is where `graven dev` and `graven server` listen unless told otherwise.
const DefaultAPI = "127.0.0.1:7070"

// RegisterFlags adds the global flags.
func (a *App) RegisterFlags(f *pflag.FlagSet) {
	f.StringVar(&a.Endpoints, "api", "http://"+DefaultAPI, "`URL` of the API; several, separated by commas, are tried in turn")
	f.StringVarP(&a.Output, "output", "o", OutputTable, "`FORMAT` of the output: table or json")
	a.flags(f)
	f.BoolVar(&a.localTime, "local-time", false, "show times in this machine's time zone, not in UTC; JSON always has UTC")
	f.StringVar(&a.Config, "config", "", "YAML `FILE` with settings")
}

// Prepare runs before each command. It applies the settings and checks the global flags.
func (a *App) Prepare(cmd *cobra.Command) error {
	if RunsForLong(cmd) {
		a.surviveBrokenPipe()
		_, _ = memlimit.Set(memlimit.WithRatio(0.9)) // of the cgroup's memory, if that is limited
	}
	if err := a.ApplySettings(cmd, os.Environ()); err != nil {
		return err
	}
	if a.Output != OutputTable && a.Output != OutputJSON {
		return Usagef("--output is %q: must be table or json", a.Output)
	}
	return nil
}

// Finish runs after the command line args has been executed. It reports the error, if there is
// one, flushes the log, and returns the exit status.
func (a *App) Finish(cmd *cobra.Command, args []string, err error) int {
	if err != nil {
		tell := Report
		if a.Output == OutputJSON || wantsJSON(args) {
			tell = reportJSON
		}
		tell(a.LogTo(), cmd.CommandPath(), a.Origin(err), err)
	}
	a.endLog()
	return ExitStatus(err)
}

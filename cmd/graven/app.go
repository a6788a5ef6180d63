package main

import (
	"io"
	"os"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/settings"
)

// Exit statuses.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
)

// streams are the standard streams, or those of a test.
type streams struct {
	in       io.Reader
	out, err io.Writer
}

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
	tightOnce sync.Once
	build     build
}

// Output formats.
const (
	outputTable = "table"
	outputJSON  = "json"
)

// defaultAPI is where `graven dev` and `graven server` listen unless told otherwise.
const defaultAPI = "127.0.0.1:7070"

// registerFlags adds the global flags.
func (a *app) registerFlags(f *pflag.FlagSet) {
	f.StringVar(&a.endpoints, "api", "http://"+defaultAPI, "`URL` of the API; several, separated by commas, are tried in turn")
	f.StringVarP(&a.output, "output", "o", outputTable, "`FORMAT` of the output: table or json")
	a.flags(f)
	f.BoolVar(&a.localTime, "local-time", false, "show times in this machine's time zone, not in UTC; JSON always has UTC")
	f.StringVar(&a.config, "config", "", "YAML `FILE` with settings")
}

// prepare runs before each command. It applies the settings and checks the global flags.
func (a *app) prepare(cmd *cobra.Command) error {
	if runsForLong(cmd) {
		a.outliveReaders()
		_, _ = memlimit.Set(memlimit.WithRatio(0.9)) // of the cgroup's memory, if that is limited
	}
	if err := a.applySettings(cmd, os.Environ()); err != nil {
		return err
	}
	if a.output != outputTable && a.output != outputJSON {
		return usagef("--output is %q: must be table or json", a.output)
	}
	return nil
}

// finish runs after the command line args has been executed. It reports the error, if there is
// one, flushes the log, and returns the exit status.
func (a *app) finish(cmd *cobra.Command, args []string, err error) int {
	if err != nil {
		tell := report
		if a.output == outputJSON || wantsJSON(args) {
			tell = reportJSON
		}
		tell(a.logTo(), cmd.CommandPath(), a.origin(err), err)
	}
	a.endLog()
	return exitStatus(err)
}

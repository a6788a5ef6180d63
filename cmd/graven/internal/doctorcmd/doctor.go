package doctorcmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
)

// States of a check.
const (
	checkOK        = "ok"
	checkWarning   = "warning"     // works, but not well or not for long
	checkFailed    = "failed"      // must be repaired
	checkUnchecked = "not checked" // and why
)

// doctorCheck is the result of one check.
type doctorCheck struct {
	Check  string `json:"check"`
	State  string `json:"state"`
	Found  string `json:"found"`
	Remedy string `json:"remedy,omitempty"`
}

// doctorReport is the result of `graven doctor`.
type doctorReport struct {
	Healthy bool          `json:"healthy"` // no check has failed
	Checks  []doctorCheck `json:"checks"`
}

// doctor collects the results of checks.
type doctor struct {
	*ui.App
	checks  []doctorCheck
	creates string // the ID of an agent that will create its pool
	// isManaged says that `graven cluster` manages the hosts.
	isManaged bool
}

func (d *doctor) ok(check, format string, args ...any) {
	d.add(checkOK, check, fmt.Sprintf(format, args...), "")
}

func (d *doctor) add(state, check, found, remedy string) {
	d.checks = append(d.checks, doctorCheck{check, state, found, remedy})
}

// fail adds a failed check. The error's own hint, if it has one, replaces the given remedy.
func (d *doctor) fail(check string, err error, remedy string) {
	var problem *openapi.ProblemError
	var silent *apiclient.NoAnswerError
	switch {
	case fault.HasHint(err):
		remedy = ui.HintFor("", err)
	case errors.As(err, &problem):
		remedy = cmp.Or(ui.ProblemHint(&problem.Problem), remedy)
	case errors.As(err, &silent):
		remedy = ui.NoAnswerHint(err)
	}
	d.add(checkFailed, check, err.Error()+d.Origin(err), remedy)
}

// show prints the report. Without all, the table omits the checks that are ok.
func (d *doctor) show(all bool) error {
	failed := 0
	for _, c := range d.checks {
		if c.State == checkFailed {
			failed++
		}
	}
	err := d.ShowValue(doctorReport{Healthy: failed == 0, Checks: d.checks}, func(t *ui.Table) {
		for _, c := range d.checks {
			if all || c.State != checkOK {
				t.Row(c.State, c.Check, strings.TrimSuffix(c.Found+"; "+c.Remedy, "; "))
			}
		}
	})
	if !slices.ContainsFunc(d.checks, func(c doctorCheck) bool { return c.State != checkOK }) && d.Output != ui.OutputJSON {
		ui.Note(d.Err, "All is well: %s passed.", words.Count(uint64(len(d.checks)), "check")) // scripts expect no output
	}
	if failed > 0 {
		err = errors.Join(err, fmt.Errorf("%s of %d must be repaired", words.Count(uint64(failed), "check"), len(d.checks)))
	}
	return err
}

// New returns the command `graven doctor`.
func New(a *ui.App) *cobra.Command {
	var all bool
	var w ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check this host and its settings, and say what to repair",
		Long: `Check whether clients on this host can use the cluster: clock, limits,
certificates and their names, each API server, the address of each daemon, and
RDMA. ` + "`graven doctor server`" + ` and ` + "`graven doctor agent`" + ` check what a server
or an agent needs. All read the same flags, variables and settings file as the
program that they check, and change nothing.

The command prints what needs attention, or else "All is well" on standard
error; -v and -o json show all checks. Limits are those of the shell: a systemd
unit can have others. Run it as the program's user, since root can read every
file. The exit status is 1 if something must be repaired.`,
		Example: `  graven doctor
  graven doctor server --config server.yaml
  graven doctor agent --config agent.yaml -v`,
		Args: ui.Subcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := w.Check(); err != nil {
				return err
			}
			d := &doctor{App: a}
			d.openFiles(clientFiles)
			d.certificate("certificate", a.Files, "")
			d.cluster(cmd.Context())
			d.keysBesideData(masterkey.DefaultFolder, agentData())
			d.clientRDMA(cmd.Context(), verbs.Mode(w.Via))
			return d.show(all)
		},
	}
	w.Register(cmd.Flags(), verbs.Auto)
	cmd.PersistentFlags().BoolVarP(&all, "verbose", "v", false, "show all checks")
	cmd.AddCommand(newDoctorServer(a, &all), newDoctorAgent(a, &all))
	return cmd
}

package hostcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/systemctl"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
)

// NewSystemctl returns the command `graven csi systemctl`, which is the program systemctl of the image.
func NewSystemctl(a *ui.App) *cobra.Command {
	s := podServices{App: a, dir: systemctl.SupervisorDir}
	cmd := &cobra.Command{
		Use:   "systemctl VERB [UNIT...]",
		Short: "Start and stop the services of a pod",
		Long: `Start and stop the services of a pod of the Helm chart, whose image runs this
command as systemctl. The verbs are start, stop, restart, enable, disable,
status, is-active, is-enabled and daemon-reload.`,
		Example: `  graven csi systemctl restart graven-agent`,
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !systemctl.IsSupervised() {
				return fault.Invalidf("this command runs only in the pods graven-host and graven-gateways")
			}
			return s.run(cmd.Context(), args[0], args[1:])
		},
	}
	cmd.Flags().BoolVar(&s.now, "now", false, "with enable or disable: also start or stop the services")
	cmd.Flags().BoolVar(&s.noBlock, "no-block", false, "don't wait until the services have started or stopped")
	return cmd
}

type podServices struct {
	*ui.App
	dir          string // of the supervisor
	now, noBlock bool
}

// notRunning is the exit status of systemctl for a service that does not run.
const notRunning = ui.Exit(3)

func (s *podServices) run(ctx context.Context, verb string, units []string) (outcome error) {
	changes := []string{"start", "stop", "restart", "enable", "disable"}
	answers := map[string][2]string{
		"status": {"active", "inactive"}, "is-active": {"active", "inactive"}, "is-enabled": {"enabled", "disabled"},
	}
	answer, isQuestion := answers[verb]
	switch {
	case verb == "daemon-reload": // each start reads its unit
		return nil
	case !isQuestion && !slices.Contains(changes, verb):
		return fault.Invalidf("the verb is %.40q: a pod knows only %s, status, is-active and is-enabled",
			verb, strings.Join(changes, ", "))
	case len(units) == 0:
		return fault.Invalidf("the unit is missing: name a service, such as graven-agent")
	}

	r := systemctl.Request{Verb: strings.Replace(verb, "status", "is-active", 1)}
	if s.now {
		r.Flags = append(r.Flags, "--now")
	}
	if s.noBlock {
		r.Flags = append(r.Flags, "--no-block")
	}
	for _, unit := range units {
		r.Unit = strings.TrimSuffix(unit, ".service") + ".service"
		err := r.Send(ctx, s.dir)
		state := answer[0]
		if isQuestion && err != nil && err.Error() == r.Verb+": "+answer[1] {
			state, outcome = answer[1], notRunning
		} else if err != nil {
			return err
		}
		if verb == "status" {
			state = r.Unit + " is " + state + "; `kubectl logs` of this pod has its messages"
		}
		if isQuestion {
			fmt.Fprintln(s.Out, state)
		}
	}
	return outcome
}

package clustercmd

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
)

// maxMaintenance is the API's limit.
const maxMaintenance = 7 * 24 * time.Hour

// MaintenanceFlags are the flags that begin and end a maintenance.
type MaintenanceFlags struct {
	lasts time.Duration
	end   bool
}

// Register adds the flags to a command.
func (fl *MaintenanceFlags) Register(f *pflag.FlagSet) {
	ui.DurationVar(f, &fl.lasts, "for", time.Hour, "how long the maintenance lasts from now; at most 7 days")
	f.BoolVar(&fl.end, "end", false, "end the maintenance now")
}

// Time returns how long the maintenance shall last; 0 to end it.
func (fl *MaintenanceFlags) Time(f *pflag.FlagSet) (time.Duration, error) {
	switch {
	case fl.end && f.Changed("for"):
		return 0, fault.Invalidf("--end and --for exclude each other")
	case fl.end:
		return 0, nil
	case fl.lasts < time.Second || fl.lasts > maxMaintenance:
		return 0, fault.Invalidf("--for is %v: must be from 1s to 7d; --end ends a maintenance", fl.lasts)
	}
	return fl.lasts, nil
}

func newDaemonMaintenance(a *ui.App) *cobra.Command {
	var fl MaintenanceFlags
	cmd := &cobra.Command{
		Use:   "maintenance DAEMON",
		Short: "Let a daemon go down for a while without rebuilds",
		Long: `Put a daemon into maintenance. The gateways of published volumes move to other
agents, and the command waits for that, for up to 2 minutes. The daemon keeps
its replicas and copies. While it is down, they are not rebuilt elsewhere,
unless their log or volume loses another replica or copy.

The maintenance ends by itself. Repeat the command to set a new end.`,
		Example: `  graven daemon maintenance d2 --for 2h
  graven daemon maintenance d2 --end`,
		Args: ui.Exactly("DAEMON"),
	}
	fl.Register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		lasts, err := fl.Time(cmd.Flags())
		if err != nil {
			return err
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		body, err := Maintain(cmd.Context(), a, api, args[0], lasts)
		if err != nil {
			return err
		}
		return showDaemon(a, body)
	}
	return cmd
}

// Maintain puts a daemon into maintenance for a time, and waits until the gateways of published volumes have
// left it. It notes the gateways that no other agent can run. The time 0 ends the maintenance. It returns the changed daemon in JSON.
func Maintain(ctx context.Context, a *ui.App, api *openapi.ClientWithResponses, daemonID string, d time.Duration) ([]byte, error) {
	ops := api
	if d == 0 {
		rsp, err := apicall.Checked(ops.EndMaintenanceWithResponse(ctx, daemonID))
		if err != nil {
			return nil, err
		}
		return rsp.Body, nil
	}
	leaving := departure{api: api, daemonID: daemonID, seen: map[string]bool{}}
	if _, _, err := leaving.look(ctx); err != nil { // a gateway may move before the next look
		return nil, err
	}
	rsp, err := apicall.Checked(ops.BeginMaintenanceWithResponse(ctx, daemonID, openapi.MaintenanceRequest{Seconds: int64(d / time.Second)}))
	if err != nil {
		return nil, err
	}
	return rsp.Body, leaving.await(ctx, a)
}

package clustercmd

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
)

// maxMaintenance is the API's limit.
const maxMaintenance = 7 * 24 * time.Hour

func newDaemonMaintenance(a *ui.App) *cobra.Command {
	var lasts time.Duration
	var end bool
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
	ui.DurationVar(cmd.Flags(), &lasts, "for", time.Hour, "how long the maintenance lasts from now; at most 7 days")
	cmd.Flags().BoolVar(&end, "end", false, "end the maintenance now")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case end && cmd.Flags().Changed("for"):
			return fault.Invalidf("--end and --for exclude each other")
		case end:
			lasts = 0
		case lasts == 0:
			return fault.Invalidf("--for must not be 0; --end ends a maintenance")
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		body, err := maintain(cmd.Context(), a, api, args[0], lasts)
		if err != nil {
			return err
		}
		return showDaemon(a, body)
	}
	return cmd
}

// Maintain puts a daemon into maintenance for a time, and waits until the gateways of published volumes have
// left it. It notes the gateways that no other agent can run. The time 0 ends the maintenance.
func Maintain(ctx context.Context, a *ui.App, api *openapi.ClientWithResponses, daemonID string, d time.Duration) error {
	_, err := maintain(ctx, a, api, daemonID, d)
	return err
}

// maintain returns the changed daemon.
func maintain(ctx context.Context, a *ui.App, api *openapi.ClientWithResponses, daemonID string, d time.Duration) ([]byte, error) {
	ops := apiclient.DaemonOps(api)
	if d == 0 {
		rsp, err := apicall.Checked(ops.EndMaintenanceWithResponse(ctx, daemonID))
		if err != nil {
			return nil, err
		}
		return rsp.Body, nil
	}
	if d < time.Second || d > maxMaintenance {
		return nil, fault.Invalidf("--for must be between 1 second and 7 days, not %v", d)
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

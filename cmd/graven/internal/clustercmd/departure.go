package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

const (
	departurePoll = 500 * time.Millisecond
	departureTime = 2 * time.Minute
)

// departure follows the gateways of published volumes that leave a daemon in maintenance.
type departure struct {
	api      *openapi.ClientWithResponses
	daemonID string
	seen     map[string]bool // the IDs of the volumes whose gateways were on the daemon
}

// await returns when other agents serve all volumes that they can serve.
func (d *departure) await(ctx context.Context, a *ui.App) error {
	ctx, cancel := context.WithTimeoutCause(ctx, departureTime, errors.New("2 minutes have passed"))
	defer cancel()
	line, left := ui.WaitLine{App: a}, "its gateways are unknown"
	for {
		switch moving, staying, err := d.look(ctx); {
		case ctx.Err() != nil:
		case err != nil:
			line.Progress(fmt.Sprintf("can't get the progress: %v; retrying", err))
		case len(moving) > 0:
			left = "no other agent serves " + volumesText(moving) + " yet"
			line.Progress(d.daemonID + ": " + left)
		default:
			_ = line.Ended(nil)
			if len(staying) > 0 {
				ui.Note(a.Err, "warning: no other agent can serve %s; clients lose access while %s is down", volumesText(staying), d.daemonID)
			}
			return nil
		}
		if wait.Sleep(ctx, departurePoll) != nil {
			return line.Ended(fault.WithHint(fmt.Errorf("daemon %s is in maintenance, but %s: %w", d.daemonID, left, context.Cause(ctx)),
				"`graven volume show` says why a volume has no gateway; repeat the command to wait again"))
		}
	}
}

// look returns the names of the volumes that another agent has yet to serve, and of those that none can.
func (d *departure) look(ctx context.Context) (moving, staying []string, err error) {
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return d.api.ListVolumesWithResponse(ctx, &openapi.ListVolumesParams{Limit: limit, Continue: from})
	})
	if err != nil {
		return nil, nil, err
	}
	list, err := apicall.Decoded[openapi.VolumeList](body)
	for i := range list.Items {
		switch v, p := &list.Items[i], list.Items[i].Publication; {
		case p == nil:
		case p.DaemonID == d.daemonID && p.Stays:
			staying = append(staying, v.Name)
		case p.DaemonID == d.daemonID, d.seen[v.VolumeID] && p.State != openapi.PublicationServing:
			d.seen[v.VolumeID], moving = true, append(moving, v.Name)
		}
	}
	return moving, staying, err
}

// volumesText names a few published volumes.
func volumesText(names []string) string {
	const most = 5
	switch {
	case len(names) == 1:
		return "the published volume " + names[0]
	case len(names) > most:
		names = append(names[:most:most], fmt.Sprintf("%d more", len(names)-most))
	}
	return "the published volumes " + words.List(names)
}

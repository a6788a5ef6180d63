package gateway

import (
	"context"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

// ChangeClient changes a client of a published volume, and waits until the volume's gateway has confirmed that.
func (c *Cluster) ChangeClient(ctx context.Context, volumeID string, action openapi.ClientAction, client string) (*openapi.VolumeClients, error) {
	change := openapi.ClientChange{Action: action, Client: client}
	for {
		all, err := apicall.Answer[openapi.VolumeClients](
			c.API.ChangeVolumeClientWithResponse(Patient(ctx), volumeID, change))
		if err == nil {
			return &all, nil
		}
		if !c.WaitsForGateway(ctx, err) {
			return nil, HintAtPublication(err, volumeID)
		}
	}
}

// HintAtPublication gives a hint to the refusal of a request about a publication. Its conflicts last, so the usual advice to repeat the request would be wrong.
func HintAtPublication(err error, volume string) error {
	if openapi.IsProblem(err, openapi.ProblemConflict) {
		return fault.WithHint(err, "`graven volume show %s` shows whether the volume is published, and its clients", volume)
	}
	return err
}

// Patient returns the context for a request that a server holds while it waits for the gateway of a published volume.
func Patient(ctx context.Context) context.Context {
	return apiclient.WithTimeout(apiclient.Repeatable(ctx), ordersTime)
}

// WaitsForGateway reports whether such a request is to be repeated, and tells the user why.
func (c *Cluster) WaitsForGateway(ctx context.Context, err error) bool {
	if !openapi.IsProblem(err, openapi.ProblemGatewaySilent) {
		return false
	}
	c.Feedback.Waiting(err.Error())
	return wait.Sleep(ctx, proxyPause) == nil
}

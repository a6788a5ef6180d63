package gateway

import (
	"context"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
)

// reportThaw raises the alarm about a guest that stays frozen, or with "" clears it.
func (g *Gateway) reportThaw(ctx context.Context, thawError string) error {
	r := openapi.ReportProtectionRequest{ThawError: &thawError}
	_, err := apicall.Checked(g.API.ReportProtectionWithResponse(ctx, g.Record.VolumeID, r))
	return err
}

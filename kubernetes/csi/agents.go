package csi

import (
	"context"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
)

// agents returns all agents of the cluster.
func (c *Controller) agents(ctx context.Context) ([]openapi.Daemon, error) {
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return c.API.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{Limit: limit, Continue: from})
	})
	if err != nil {
		return nil, err
	}
	list, err := apicall.Decoded[openapi.DaemonList](body)
	return list.Items, err
}

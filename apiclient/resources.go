package apiclient

import (
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/resourceops"
)

// ResourceOps is [VolumeOps] for the operations in package resourceops.
func ResourceOps(api *openapi.ClientWithResponses) *resourceops.ClientWithResponses {
	out := &resourceops.Client{Client: foreignClient{}}
	if c, ok := api.ClientInterface.(*openapi.Client); ok {
		out.Server, out.Client = c.Server, c.Client
		for _, edit := range c.RequestEditors {
			out.RequestEditors = append(out.RequestEditors, resourceops.RequestEditorFn(edit))
		}
	}
	return &resourceops.ClientWithResponses{ClientInterface: out}
}

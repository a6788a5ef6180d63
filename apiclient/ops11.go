package apiclient

import (
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/ops11"
)

// Ops11 is [VolumeOps] for the operations in package ops11.
func Ops11(api *openapi.ClientWithResponses) *ops11.ClientWithResponses {
	out := &ops11.Client{Client: foreignClient{}}
	if c, ok := api.ClientInterface.(*openapi.Client); ok {
		out.Server, out.Client = c.Server, c.Client
		for _, edit := range c.RequestEditors {
			out.RequestEditors = append(out.RequestEditors, ops11.RequestEditorFn(edit))
		}
	}
	return &ops11.ClientWithResponses{ClientInterface: out}
}

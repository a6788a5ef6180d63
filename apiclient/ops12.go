package apiclient

import (
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/ops12"
)

// Ops12 is [VolumeOps] for the operations in package ops12.
func Ops12(api *openapi.ClientWithResponses) *ops12.ClientWithResponses {
	out := &ops12.Client{Client: foreignClient{}}
	if c, ok := api.ClientInterface.(*openapi.Client); ok {
		out.Server, out.Client = c.Server, c.Client
		for _, edit := range c.RequestEditors {
			out.RequestEditors = append(out.RequestEditors, ops12.RequestEditorFn(edit))
		}
	}
	return &ops12.ClientWithResponses{ClientInterface: out}
}

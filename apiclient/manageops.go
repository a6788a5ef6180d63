package apiclient

import (
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/manageops"
)

// ManageOps is [VolumeOps] for the operations in package manageops.
func ManageOps(api *openapi.ClientWithResponses) *manageops.ClientWithResponses {
	out := &manageops.Client{Client: foreignClient{}}
	if c, ok := api.ClientInterface.(*openapi.Client); ok {
		out.Server, out.Client = c.Server, c.Client
		for _, edit := range c.RequestEditors {
			out.RequestEditors = append(out.RequestEditors, manageops.RequestEditorFn(edit))
		}
	}
	return &manageops.ClientWithResponses{ClientInterface: out}
}

package apiclient

import (
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/limitops"
)

// LimitOps is [VolumeOps] for the operations in package limitops.
func LimitOps(api *openapi.ClientWithResponses) *limitops.ClientWithResponses {
	out := &limitops.Client{Client: foreignClient{}}
	if c, ok := api.ClientInterface.(*openapi.Client); ok {
		out.Server, out.Client = c.Server, c.Client
		for _, edit := range c.RequestEditors {
			out.RequestEditors = append(out.RequestEditors, limitops.RequestEditorFn(edit))
		}
	}
	return &limitops.ClientWithResponses{ClientInterface: out}
}

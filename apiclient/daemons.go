package apiclient

import (
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/daemonops"
)

// DaemonOps is [VolumeOps] for the operations in package daemonops.
func DaemonOps(api *openapi.ClientWithResponses) *daemonops.ClientWithResponses {
	out := &daemonops.Client{Client: foreignClient{}}
	if c, ok := api.ClientInterface.(*openapi.Client); ok {
		out.Server, out.Client = c.Server, c.Client
		for _, edit := range c.RequestEditors {
			out.RequestEditors = append(out.RequestEditors, daemonops.RequestEditorFn(edit))
		}
	}
	return &daemonops.ClientWithResponses{ClientInterface: out}
}

package apicall

import (
	"context"
	"net/http"
	"slices"

	"github.com/gravenio/graven/openapi"
)

// WithHeader returns a client that adds a header to each request. api must be the generated client.
func WithHeader(api *openapi.ClientWithResponses, name, value string) *openapi.ClientWithResponses {
	var with openapi.Client
	if plain, ok := api.ClientInterface.(*openapi.Client); ok {
		with = *plain
	}
	with.RequestEditors = append(slices.Clone(with.RequestEditors), func(_ context.Context, r *http.Request) error {
		r.Header.Set(name, value)
		return nil
	})
	return &openapi.ClientWithResponses{ClientInterface: &with}
}

// PreferStep is a value of the header Prefer. It asks a route of volumes or snapshots for its step, without a job.
const PreferStep = "graven-step"

// AsStep edits the request of a caller that does the rest of the operation itself.
func AsStep(_ context.Context, r *http.Request) error {
	r.Header.Add("Prefer", PreferStep)
	return nil
}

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

const (
	// StepHeader asks a route of volumes or snapshots for its step, without a job.
	StepHeader = "Graven-Step"
	// PreferStep is the value of the header Prefer that did so in 0.12.0, whose servers need it during an upgrade.
	PreferStep = "graven-step"
)

// AsStep edits the request of a caller that does the rest of the operation itself.
func AsStep(_ context.Context, r *http.Request) error {
	r.Header.Set(StepHeader, "true")
	r.Header.Add("Prefer", PreferStep)
	return nil
}

package ui

import (
	"context"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
)

// RemoveLog looks up a log by name and deletes it by ID. If a response is lost and the request is
// repeated at another server, the request can't delete a newer log with the same name.
func RemoveLog(ctx context.Context, api *openapi.ClientWithResponses, name string) error {
	l, err := FindLog(ctx, api, name)
	if err != nil {
		return err
	}
	return DeleteLog(ctx, api, l.LogID)
}

// FindLog returns the log with the name.
func FindLog(ctx context.Context, api *openapi.ClientWithResponses, name string) (openapi.Log, error) {
	return apicall.Answer[openapi.Log](api.GetLogWithResponse(ctx, name))
}

// DeleteLog deletes the log with the ID. It succeeds if the log does not exist.
func DeleteLog(ctx context.Context, api *openapi.ClientWithResponses, id string) error {
	_, err := apicall.Checked(api.DeleteLogWithResponse(ctx, id, nil))
	if openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil
	}
	return err
}

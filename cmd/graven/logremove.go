package main

import (
	"context"

	"github.com/gravenio/graven/openapi"
)

// removeLog deletes the log that has the name now, by its ID. If an answer is lost and the request
// is repeated at another server, it can't delete a newer log of that name, and "not found" means
// success.
func removeLog(ctx context.Context, api *openapi.ClientWithResponses, name string) error {
	l, err := findLog(ctx, api, name)
	if err != nil {
		return err
	}
	return deleteLog(ctx, api, l.LogID)
}

func findLog(ctx context.Context, api *openapi.ClientWithResponses, name string) (openapi.Log, error) {
	rsp, err := checked(api.GetLogWithResponse(ctx, name))
	if err != nil {
		return openapi.Log{}, err
	}
	return decoded[openapi.Log](rsp.Body)
}

func deleteLog(ctx context.Context, api *openapi.ClientWithResponses, id string) error {
	_, err := checked(api.DeleteLogWithResponse(ctx, id, nil))
	if openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil
	}
	return err
}

package jobclient

import (
	"context"
	"os"
	"strings"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/objects"
)

// StoreURL returns the URL of a store that a user has named, or "" for "". A job's owner has another
// working folder and other variables, so the URL does not depend on them.
func StoreURL(text string) (string, error) {
	switch {
	case text == "":
		return "", nil
	case strings.EqualFold(strings.TrimSpace(text), apicall.ClusterStore):
		return apicall.ClusterStore, nil
	}
	where, err := objects.ParseLocation(text)
	if err == nil {
		where, err = where.Complete(os.Getenv)
	}
	if err != nil {
		return "", err
	}
	return where.String(), nil
}

// Unfinished returns the unfinished jobs of a volume, the newest first.
func Unfinished(ctx context.Context, api *openapi.ClientWithResponses, volume string) ([]openapi.Job, error) {
	params := &openapi.ListJobsParams{Volume: volume, Unfinished: true}
	list, err := apicall.Answer[openapi.JobList](api.ListJobsWithResponse(ctx, params))
	return list.Items, err
}

// Abandon ends a job, even if it has begun. It returns false if the job had just ended.
func Abandon(ctx context.Context, api *openapi.ClientWithResponses, id string) (bool, error) {
	_, err := apiclient.NewJobs(api).Cancel(ctx, id, true)
	if openapi.IsProblem(err, openapi.ProblemConflict) {
		return false, nil
	}
	return err == nil, err
}

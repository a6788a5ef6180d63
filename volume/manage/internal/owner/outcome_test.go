package owner

import (
	"context"
	"errors"
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestCancellationDuringTheBackoffNeedsAnUndo(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errCancelled)
	away := errors.New("the target is away")
	if got := outcome(ctx, nil, LeftUndone(Retry(away))); got.State != openapi.JobWaiting || got.Untouched {
		t.Errorf("with half a disk, the report is %+v", got)
	}
	if got := outcome(ctx, nil, Retry(away)); got.State != openapi.JobCancelled {
		t.Errorf("with nothing to undo, the report is %+v", got)
	}
}

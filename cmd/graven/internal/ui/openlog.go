package ui

import (
	"context"
	"time"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/logopen"
)

// DefaultReplaceAfter leaves a machine the minutes that a restart takes.
const DefaultReplaceAfter = 10 * time.Minute

// CloseLog closes a log after the command has done its work, so it reports a failure only as a
// note.
func (a *App) CloseLog(w *replog.Writer) {
	if err := w.Close(); err != nil {
		Note(a.Err, "note: %v; the writer's lease will expire", err)
	}
}

// OpenLog opens a log, and tells the user what it waits for.
func (a *App) OpenLog(ctx context.Context, r logopen.Request) (*replog.Writer, error) {
	return logopen.Open(ctx, r, a.noteWait)
}

// ExplainWait tells the user after a while why a log can't be opened yet. The caller calls stop
// before it writes to stderr itself.
func (a *App) ExplainWait(ctx context.Context, api *openapi.ClientWithResponses, log string) (stop func()) {
	return logopen.ExplainWait(ctx, api, log, a.noteWait)
}

func (a *App) noteWait(reason string) { Note(a.Err, "note: %s", reason) }

// NoDeferralFlag adds --no-deferral.
func NoDeferralFlag(f *pflag.FlagSet, on *bool) {
	f.BoolVar(on, "no-deferral", false, "send each write to all replicas of its log at once, and not up to 20ms later to those beyond the ack quorum")
}

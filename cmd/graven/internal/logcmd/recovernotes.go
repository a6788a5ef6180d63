package logcmd

import (
	"context"
	"io"
	"log/slog"
	"sync"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// replicaNotes is a slog.Handler that shows the user what a writer logs about the log's
// replicas.
type replicaNotes struct {
	out   io.Writer
	names *names

	mu      sync.Mutex
	last    string // to skip repeated notes
	refusal bool   // the last note was that a replica can't be replaced
	muted   bool
}

// Enabled implements slog.Handler.
func (n *replicaNotes) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo
}

// WithAttrs implements slog.Handler. Sessions, which add attributes, log below Info.
func (n *replicaNotes) WithAttrs([]slog.Attr) slog.Handler { return n }

// WithGroup implements slog.Handler.
func (n *replicaNotes) WithGroup(string) slog.Handler { return n }

// Handle implements slog.Handler. It shows only records about a replica.
func (n *replicaNotes) Handle(_ context.Context, rec slog.Record) error {
	attrs := map[string]string{}
	rec.Attrs(func(a slog.Attr) bool {
		attrs[a.Key] = a.Value.String()
		return true
	})
	learner, daemon := attrs["learner"], attrs["daemon"]
	if learner != "" && daemon != "" {
		n.names.add(learner, daemon)
	}
	text := rec.Message
	switch {
	case learner != "":
		text += ": replica " + learner
	case attrs["replica"] != "":
		text += ": replica " + attrs["replica"]
	default:
		return nil
	}
	if other := attrs["replaces"]; other != "" {
		text += " for replica " + other
	}
	if why := attrs["err"]; why != "" {
		text += ": " + why
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.refusal = rec.Level >= slog.LevelWarn
	if n.muted || text == n.last {
		return nil
	}
	n.last = text
	return ui.Line(n.out, "note: %s", n.names.explain(text))
}

// refused reports whether the last record was that a replica can't be replaced.
func (n *replicaNotes) refused() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.refusal
}

// mute stops the notes: the user does not need the notes about closing the log.
func (n *replicaNotes) mute() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.muted = true
}

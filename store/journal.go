package store

import (
	"cmp"
	"context"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// Limits on the events that a writer may record.
const (
	maxDetail        = txn.MaxDetail
	maxGivenUp       = 14
	maxGivenUpDetail = 512
)

// JournalEntry records an event for later inspection. No decision depends on it.
type JournalEntry = schema.JournalEntry

// GivenUp is a replica that was unavailable when the log was opened with data loss accepted.
type GivenUp = schema.GivenUp

// entryOfLog returns a journal entry with a log, and the log's volume, as its subject.
func (s *Store) entryOfLog(l *logEntries, e JournalEntry) JournalEntry {
	e.Volume = cmp.Or(e.Volume, s.view.volumeNameOf(l.id, l.rec.Name))
	return l.about(e)
}

// about returns the entry with the log as its subject.
func (l *logEntries) about(e JournalEntry) JournalEntry {
	e.LogID, e.LogName, e.Epoch = l.id, l.rec.Name, l.rec.Epoch
	return e
}

// RecordLogEvent adds an event that a writer reports to the journal.
//
// Errors, those about the writer only after a linearizable read: ErrInvalid; ErrNotFound;
// ErrSuperseded, as a SupersededError; ErrEpochAhead; ErrWriterClosed; ErrConflict (retry);
// ErrIdempotencyMismatch; ErrUnavailable.
func (s *Store) RecordLogEvent(ctx context.Context, r LogEventRequest) error {
	if err := r.check(); err != nil {
		return err
	}
	hash := requestHash(ctx, "event", r)
	return s.db.Run(ctx, "record an event of log "+r.Writer.Log, func(ctx context.Context, tx *txn.Txn) error {
		return s.tryRecord(ctx, tx, r, hash)
	})
}

func (r *LogEventRequest) check() error {
	switch {
	case r.Kind != JournalDataLossAccepted && r.Kind != JournalLogRecovered:
		return invalid("kind", "must be %s or %s, not %q", JournalDataLossAccepted, JournalLogRecovered, clip(string(r.Kind)))
	case r.Writer.Nonce == "":
		return invalid("nonce", "must be the nonce that the open returned")
	case r.Detail == "" || len(r.Detail) > maxDetail:
		return invalid("detail", "must be 1 to %d bytes, not %d", maxDetail, len(r.Detail))
	case len(r.GivenUp) > maxGivenUp:
		return invalid("given_up", "must be at most %d, not %d", maxGivenUp, len(r.GivenUp))
	}
	for _, g := range r.GivenUp {
		if err := checkUUID("given_up.replica_id", g.ReplicaID); err != nil {
			return err
		}
		if len(g.Detail) > maxGivenUpDetail {
			return invalid("given_up.detail", "must be at most %d bytes, not %d", maxGivenUpDetail, len(g.Detail))
		}
	}
	return checkIdempotencyKey(r.IdempotencyKey)
}

func (s *Store) tryRecord(ctx context.Context, tx *txn.Txn, r LogEventRequest, hash string) error {
	idem := idempotencyOf(ctx, r.IdempotencyKey)
	l, err := s.readLog(ctx, r.Writer.Log, idem.places()...)
	if err != nil {
		return err
	}
	if err := s.mayWrite(ctx, l, l.rec.IsRecovering()); err != nil {
		return err
	}
	if answer, err := replay[struct{}](idem.mine(), hash); answer != nil || err != nil {
		return err
	}
	if err := l.checkWriter(r.Writer); err != nil {
		return err
	}
	tx.Journal(s.entryOfLog(l, JournalEntry{Kind: r.Kind, Detail: r.Detail, GivenUp: r.GivenUp}))
	s.remember(tx, idem, hash, struct{}{})
	tx.If(l.log.Unchanged())
	return tx.Commit(ctx)
}

// Origin says where a request came from, for the journal.
type Origin = txn.Origin

// WithOrigin returns a context for the changes that a request causes. Changes without an origin are
// attributed to the control plane.
func WithOrigin(ctx context.Context, o Origin) context.Context {
	return txn.WithOrigin(ctx, o)
}

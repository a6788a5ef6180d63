package store

import (
	"context"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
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

// RecordLogEvent adds an event that a writer reports to the journal.
//
// Errors, those about the writer only after a linearizable read: ErrInvalid; ErrNotFound;
// ErrSuperseded, as a SupersededError; ErrEpochAhead; ErrWriterClosed; ErrConflict (retry);
// ErrIdempotencyMismatch; ErrUnavailable.
func (s *Store) RecordLogEvent(ctx context.Context, r LogEventRequest) error {
	if err := r.check(); err != nil {
		return err
	}
	hash := records.RequestHash(ctx, "event", r)
	return s.db.Run(ctx, "record an event of log "+r.Writer.Log, func(ctx context.Context, tx *txn.Txn) error {
		return s.tryRecord(ctx, tx, r, hash)
	})
}

func (r *LogEventRequest) check() error {
	switch {
	case r.Kind != JournalDataLossAccepted && r.Kind != JournalLogRecovered:
		return refuse.Invalid("kind", "must be %s or %s, not %q", JournalDataLossAccepted, JournalLogRecovered,
			refuse.Clip(string(r.Kind)))
	case r.Writer.Nonce == "":
		return refuse.Invalid("nonce", "must be the nonce that the open returned")
	case r.Detail == "" || len(r.Detail) > maxDetail:
		return refuse.Invalid("detail", "must be 1 to %d bytes, not %d", maxDetail, len(r.Detail))
	case len(r.GivenUp) > maxGivenUp:
		return refuse.Invalid("given_up", "must be at most %d, not %d", maxGivenUp, len(r.GivenUp))
	}
	for _, g := range r.GivenUp {
		if err := refuse.CheckUUID("given_up.replica_id", g.ReplicaID); err != nil {
			return err
		}
		if len(g.Detail) > maxGivenUpDetail {
			return refuse.Invalid("given_up.detail", "must be at most %d bytes, not %d", maxGivenUpDetail,
				len(g.Detail))
		}
	}
	return refuse.CheckIdempotencyKey(r.IdempotencyKey)
}

func (s *Store) tryRecord(ctx context.Context, tx *txn.Txn, r LogEventRequest, hash string) error {
	idem := records.IdempotencyOf(ctx, r.IdempotencyKey)
	l, err := s.records.ReadLog(ctx, r.Writer.Log, idem.Places()...)
	if err != nil {
		return err
	}
	if err := s.records.MayWrite(ctx, l, l.Rec.IsRecovering()); err != nil {
		return err
	}
	if answer, err := records.Replay[struct{}](idem.Mine(), hash); answer != nil || err != nil {
		return err
	}
	if err := l.CheckWriter(r.Writer); err != nil {
		return err
	}
	tx.Journal(s.records.EntryOfLog(l, JournalEntry{Kind: r.Kind, Detail: r.Detail, GivenUp: r.GivenUp}))
	s.records.Remember(tx, idem, hash, struct{}{})
	tx.If(l.Entry.Unchanged())
	return tx.Commit(ctx)
}

// Origin says where a request came from, for the journal.
type Origin = txn.Origin

// WithOrigin returns a context for the changes that a request causes. Changes without an origin are
// attributed to the control plane.
func WithOrigin(ctx context.Context, o Origin) context.Context {
	return txn.WithOrigin(ctx, o)
}

package store

import (
	"context"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
)

// NoteOnce stores a note under the caller's idempotency key, unless the key has a note, and returns the key's
// note. It stores no empty note. hash identifies the request.
//
// Errors: ErrInvalid; ErrIdempotencyMismatch; ErrConflict; ErrUnavailable.
func (s *Store) NoteOnce(ctx context.Context, key, hash, note string) (string, error) {
	return s.records.NoteOnce(ctx, key, hash, note)
}

// CreatedLog returns the log that CreateLog created with this idempotency key and request hash, or
// nil. Call it before placing the log again: the first request may have reserved the very space
// that placement would look for.
//
// Errors: ErrInvalid; ErrIdempotencyMismatch; ErrUnavailable.
func (s *Store) CreatedLog(ctx context.Context, key, hash string) (*Log, error) {
	if err := refuse.CheckIdempotencyKey(key); err != nil || key == "" {
		return nil, err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	at := records.IdempotencyOf(ctx, key)
	if _, err := s.db.Load(ctx, at.Places()...); err != nil {
		return nil, err
	}
	l, err := replayLog(at.Mine(), CreateLogRequest{RequestHash: hash}.hash(ctx))
	return s.unlessDeleted(ctx, l, err)
}

// replayLog returns the log as it was created. The response was written by the same transaction, so
// it has the log's revision.
func replayLog(e etcd.Entry, hash string) (*Log, error) {
	log, err := records.Replay[Log](e, hash)
	if log != nil {
		log.ModRevision = e.ModRevision
	}
	return log, err
}

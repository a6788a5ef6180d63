package store

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// requestHash distinguishes a repeated request from a different request, or a different caller,
// with the same idempotency key.
func requestHash(ctx context.Context, action string, request any) string {
	b, err := json.Marshal(request)
	if err != nil {
		panic(fmt.Sprintf("store: hash %T: %v", request, err))
	}
	sum := sha256.Sum256(append([]byte(action+"\n"+callerName(ctx)+"\n"), b...))
	return hex.EncodeToString(sum[:])
}

// replay returns the response that is stored under the idempotency key, if any. It returns an error
// if the response belongs to a different request.
func replay[T any](e etcd.Entry, hash string) (*T, error) {
	if !e.Exists() {
		return nil, nil
	}
	rec, err := txn.Decode[schema.IdempotencyRecord](e)
	if err != nil {
		return nil, err
	}
	if rec.Hash != hash {
		return nil, fmt.Errorf("%w: use a new key for a new request", ErrIdempotencyMismatch)
	}
	var answer T
	if err := json.Unmarshal(rec.Answer, &answer); err != nil {
		return nil, fmt.Errorf("store: answer of %s: %w", e.Key, err)
	}
	return &answer, nil
}

// idempotency is what etcd has under an idempotency key. Keys belong to their callers. The first caller
// of a key takes the shared place, where servers of 0.9.0 look for a repetition, too. Each other caller
// takes a place of its own.
type idempotency struct {
	caller      string
	shared, own *txn.Row[schema.IdempotencyRecord] // nil for a request without a key
}

// idempotencyOf returns the places of a key. They have yet to be read.
func idempotencyOf(ctx context.Context, key string) idempotency {
	if key == "" {
		return idempotency{}
	}
	at, name := txn.At[schema.IdempotencyRecord], callerName(ctx)
	return idempotency{name, at(schema.PrefixIdem + key), at(schema.PrefixIdem + key + "/of/" + name)}
}

// places returns the slots for a read of the key, and more slots.
func (i idempotency) places(more ...txn.Slot) []txn.Slot {
	if i.shared == nil {
		return more
	}
	return append(more, i.shared, i.own)
}

// mine returns the place that has, or will have, the caller's response.
func (i idempotency) mine() etcd.Entry {
	switch {
	case i.shared == nil:
		return etcd.Entry{}
	case i.own.Exists(), i.shared.Rec.Caller != "" && i.shared.Rec.Caller != i.caller:
		return i.own.Entry
	}
	return i.shared.Entry
}

// remember stores a response under an idempotency key, if the request has one.
func (s *Store) remember(tx *txn.Txn, at idempotency, hash string, answer any) {
	if at.shared == nil {
		return
	}
	tx.If(at.shared.Unchanged(), at.own.Unchanged())
	tx.PutShared(at.mine().Key, schema.IdempotencyRecord{
		Header: schema.NewHeader(), Hash: hash, Answer: json.RawMessage(schema.Encode(answer)), Caller: at.caller,
	}, s.idemLease)
}

// NoteOnce stores a note under the caller's idempotency key, unless the key has a note, and returns the key's
// note. It stores no empty note. hash identifies the request.
//
// Errors: ErrInvalid; ErrIdempotencyMismatch; ErrConflict; ErrUnavailable.
func (s *Store) NoteOnce(ctx context.Context, key, hash, note string) (string, error) {
	if err := checkIdempotencyKey(key); err != nil {
		return "", err
	}
	hash = requestHash(ctx, "note", hash)
	err := s.db.Run(ctx, "idempotency key "+key, func(ctx context.Context, tx *txn.Txn) error {
		at := idempotencyOf(ctx, key)
		if _, err := s.db.Load(ctx, at.places()...); err != nil {
			return err
		}
		if first, err := replay[string](at.mine(), hash); first != nil {
			note = *first
			return nil
		} else if err != nil || note == "" {
			return err
		}
		s.remember(tx, at, hash, note)
		return tx.Commit(ctx)
	})
	return note, err
}

// unlessOvertaken returns a refusal, or txn.ErrAgain if a repetition of the request has stored its response meanwhile.
// That repetition may be what has caused the refusal.
func (s *Store) unlessOvertaken(ctx context.Context, at idempotency, refusal error) error {
	if at.mine().Key == "" {
		return refusal
	}
	now := txn.Raw(at.mine().Key)
	if _, err := s.db.Load(ctx, now); err == nil && now.ModRevision != at.mine().ModRevision {
		return txn.ErrAgain
	}
	return refusal
}

// CreatedLog returns the log that CreateLog created with this idempotency key and request hash, or
// nil. Call it before placing the log again: the first request may have reserved the very space
// that placement would look for.
//
// Errors: ErrInvalid; ErrIdempotencyMismatch; ErrUnavailable.
func (s *Store) CreatedLog(ctx context.Context, key, hash string) (*Log, error) {
	if err := checkIdempotencyKey(key); err != nil || key == "" {
		return nil, err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	at := idempotencyOf(ctx, key)
	if _, err := s.db.Load(ctx, at.places()...); err != nil {
		return nil, err
	}
	l, err := replayLog(at.mine(), CreateLogRequest{RequestHash: hash}.hash(ctx))
	return s.unlessDeleted(ctx, l, err)
}

// replayLog returns the log as it was created. The response was written by the same transaction, so
// it has the log's revision.
func replayLog(e etcd.Entry, hash string) (*Log, error) {
	log, err := replay[Log](e, hash)
	if log != nil {
		log.ModRevision = e.ModRevision
	}
	return log, err
}

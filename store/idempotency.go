package store

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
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
	rec, err := decodeEntry[schema.IdempotencyRecord](e)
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
	mine, other etcd.Entry // the caller's response is, or will be, in mine
}

// idempotencyPlaces returns the etcd keys whose entries recall takes.
func idempotencyPlaces(ctx context.Context, key string) []string {
	return []string{schema.PrefixIdem + key, schema.PrefixIdem + key + "/of/" + callerName(ctx)}
}

// recall chooses the caller's place. It returns the zero value for a request without a key.
func recall(ctx context.Context, places []etcd.Entry) idempotency {
	shared, own := places[0], places[1]
	if shared.Key == schema.PrefixIdem {
		return idempotency{}
	}
	rec, _ := decodeIf[schema.IdempotencyRecord](shared) // replay reports a damaged record
	if own.Exists() || rec.Caller != "" && rec.Caller != callerName(ctx) {
		return idempotency{own, shared}
	}
	return idempotency{shared, own}
}

// remember returns the comparisons and the write that store a response under an idempotency key;
// nothing without a key.
func (s *Store) remember(
	ctx context.Context, at idempotency, hash string, answer any,
) ([]clientv3.Cmp, []clientv3.Op, error) {
	if at.mine.Key == "" {
		return nil, nil, nil
	}
	lease, err := s.idemLease.ID(ctx)
	if err != nil {
		return nil, nil, err
	}
	rec := schema.IdempotencyRecord{
		Header: schema.NewHeader(), Hash: hash, Answer: json.RawMessage(schema.Encode(answer)), Caller: callerName(ctx),
	}
	return []clientv3.Cmp{at.mine.Unchanged(), at.other.Unchanged()},
		[]clientv3.Op{put(at.mine.Key, rec, clientv3.WithLease(lease))}, nil
}

// NoteOnce stores a note under the caller's idempotency key, unless the key has a note, and returns the key's
// note. It stores no empty note. hash identifies the request.
//
// Errors: ErrInvalid; ErrIdempotencyMismatch; ErrConflict; ErrUnavailable.
func (s *Store) NoteOnce(ctx context.Context, key, hash, note string) (string, error) {
	if err := checkIdempotencyKey(key); err != nil {
		return "", err
	}
	ctx, cancel := s.call(ctx)
	defer cancel()
	hash = requestHash(ctx, "note", hash)
	err := etcd.Retry(ctx, fmt.Errorf("idempotency key %s: %w", key, ErrConflict), func() (bool, error) {
		es, _, err := s.read(ctx, idempotencyPlaces(ctx, key)...)
		if err != nil {
			return false, err
		}
		at := recall(ctx, es)
		if first, err := replay[string](at.mine, hash); first != nil {
			note = *first
			return true, nil
		} else if err != nil || note == "" {
			return true, err
		}
		cmps, ops, err := s.remember(ctx, at, hash, note)
		if err != nil {
			return false, err
		}
		_, ok, err := s.commit(ctx, cmps, ops)
		return ok, err
	})
	return note, err
}

// unlessOvertaken returns a refusal, or nil if a repetition of the request has stored its response meanwhile.
// That repetition may be what has caused the refusal.
func (s *Store) unlessOvertaken(ctx context.Context, at idempotency, refusal error) error {
	if at.mine.Key == "" {
		return refusal
	}
	if es, _, err := s.read(ctx, at.mine.Key); err == nil && es[0].ModRevision != at.mine.ModRevision {
		return nil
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
	ctx, cancel := s.call(ctx)
	defer cancel()
	es, _, err := s.read(ctx, idempotencyPlaces(ctx, key)...)
	if err != nil {
		return nil, err
	}
	l, err := replayLog(recall(ctx, es).mine, CreateLogRequest{RequestHash: hash}.hash(ctx))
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

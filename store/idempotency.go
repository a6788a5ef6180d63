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

// remember returns the comparison and the write that store a response under an idempotency key;
// nothing if the key is empty.
func (s *Store) remember(ctx context.Context, key, hash string, answer any) ([]clientv3.Cmp, []clientv3.Op, error) {
	if key == "" {
		return nil, nil, nil
	}
	lease, err := s.idemLease.ID(ctx)
	if err != nil {
		return nil, nil, err
	}
	rec := schema.IdempotencyRecord{Header: schema.NewHeader(), Hash: hash, Answer: json.RawMessage(schema.Encode(answer))}
	k := schema.PrefixIdem + key
	return []clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(k), "=", 0)},
		[]clientv3.Op{put(k, rec, clientv3.WithLease(lease))}, nil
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
	es, _, err := s.read(ctx, schema.PrefixIdem+key)
	if err != nil {
		return nil, err
	}
	l, err := replayLog(es[0], CreateLogRequest{RequestHash: hash}.hash(ctx))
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

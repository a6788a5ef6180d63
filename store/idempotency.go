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

// requestHash tells a repetition from another request, or another caller's,
// under the same key.
func requestHash(ctx context.Context, action string, request any) string {
	b, err := json.Marshal(request)
	if err != nil {
		panic(fmt.Sprintf("store: hash %T: %v", request, err))
	}
	sum := sha256.Sum256(append([]byte(action+"\n"+callerName(ctx)+"\n"), b...))
	return hex.EncodeToString(sum[:])
}

// replay returns the answer given under the key, if there is one; it is an
// error if that was another request's.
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

// remember is the comparison and the write that keep an answer; none without a
// key.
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

// CreatedLog returns the log that CreateLog made under this idempotency key and
// request hash, or nil if it made none. Ask it before placing again: the first
// create may have taken the very space that placement would look for.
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

// replayLog returns the log as it was made. The answer is of the same
// transaction and so has the log's revision.
func replayLog(e etcd.Entry, hash string) (*Log, error) {
	log, err := replay[Log](e, hash)
	if log != nil {
		log.ModRevision = e.ModRevision
	}
	return log, err
}

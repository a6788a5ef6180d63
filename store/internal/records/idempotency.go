package records

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// RequestHash distinguishes a repeated request from a different request, or a different caller,
// with the same idempotency key.
func RequestHash(ctx context.Context, action string, request any) string {
	b, err := json.Marshal(request)
	if err != nil {
		panic(fmt.Sprintf("store: hash %T: %v", request, err))
	}
	sum := sha256.Sum256(append([]byte(action+"\n"+CallerName(ctx)+"\n"), b...))
	return hex.EncodeToString(sum[:])
}

// Replay returns the response that is stored under the idempotency key, if any. It returns an error
// if the response belongs to a different request.
func Replay[T any](e etcd.Entry, hash string) (*T, error) {
	if !e.Exists() {
		return nil, nil
	}
	rec, err := txn.Decode[schema.IdempotencyRecord](e)
	if err != nil {
		return nil, err
	}
	if rec.Hash != hash {
		return nil, fmt.Errorf("%w: use a new key for a new request", refuse.ErrIdempotencyMismatch)
	}
	var answer T
	if err := json.Unmarshal(rec.Answer, &answer); err != nil {
		return nil, fmt.Errorf("store: answer of %s: %w", e.Key, err)
	}
	return &answer, nil
}

// Idempotency is what etcd has under an idempotency key. Keys belong to their callers. The first caller
// of a key takes the shared place. Each other caller takes a place of its own.
type Idempotency struct {
	caller      string
	shared, own *txn.Row[schema.IdempotencyRecord] // nil for a request without a key
}

// IdempotencyOf returns the places of a key. They have yet to be read.
func IdempotencyOf(ctx context.Context, key string) Idempotency {
	if key == "" {
		return Idempotency{}
	}
	at, name := txn.At[schema.IdempotencyRecord], CallerName(ctx)
	return Idempotency{name, at(schema.PrefixIdem + key), at(schema.PrefixIdem + key + "/of/" + name)}
}

// Places returns the slots for a read of the key, and more slots.
func (i Idempotency) Places(more ...txn.Slot) []txn.Slot {
	if i.shared == nil {
		return more
	}
	return append(more, i.shared, i.own)
}

// Mine returns the place that has, or will have, the caller's response.
func (i Idempotency) Mine() etcd.Entry {
	switch {
	case i.shared == nil:
		return etcd.Entry{}
	case i.own.Exists(), i.shared.Rec.Caller != "" && i.shared.Rec.Caller != i.caller:
		return i.own.Entry
	}
	return i.shared.Entry
}

// Remember stores a response under an idempotency key, if the request has one.
func (s *Reader) Remember(tx *txn.Txn, at Idempotency, hash string, answer any) {
	if at.shared == nil {
		return
	}
	tx.If(at.shared.Unchanged(), at.own.Unchanged())
	tx.PutShared(at.Mine().Key, schema.IdempotencyRecord{
		Header: schema.NewHeader(), Hash: hash, Answer: json.RawMessage(schema.Encode(answer)), Caller: at.caller,
	}, s.IdemLease)
}

// NoteOnce stores a note under the caller's idempotency key, unless the key has a note, and returns the key's
// note.
func (s *Reader) NoteOnce(ctx context.Context, key, hash, note string) (string, error) {
	if err := refuse.CheckIdempotencyKey(key); err != nil {
		return "", err
	}
	hash = RequestHash(ctx, "note", hash)
	err := s.DB.Run(ctx, "idempotency key "+key, func(ctx context.Context, tx *txn.Txn) error {
		at := IdempotencyOf(ctx, key)
		if _, err := s.DB.Load(ctx, at.Places()...); err != nil {
			return err
		}
		if first, err := Replay[string](at.Mine(), hash); first != nil {
			note = *first
			return nil
		} else if err != nil || note == "" {
			return err
		}
		s.Remember(tx, at, hash, note)
		return tx.Commit(ctx)
	})
	return note, err
}

// UnlessOvertaken returns a refusal, or txn.ErrAgain if a repetition of the request has stored its response meanwhile.
// That repetition may be what has caused the refusal.
func (s *Reader) UnlessOvertaken(ctx context.Context, at Idempotency, refusal error) error {
	if at.Mine().Key == "" {
		return refusal
	}
	now := txn.Raw(at.Mine().Key)
	if _, err := s.DB.Load(ctx, now); err == nil && now.ModRevision != at.Mine().ModRevision {
		return txn.ErrAgain
	}
	return refusal
}

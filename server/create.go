package server

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v5"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/store/placement"
)

const (
	defaultReplicas = 3
	// createTries is how often a create is placed and tried if it conflicts with others.
	createTries = 12
)

// CreateLog implements api.StrictServerInterface.
func (s *Server) CreateLog(ctx context.Context, r api.CreateLogRequestObject) (api.CreateLogResponseObject, error) {
	c, err := newCreate(*r.Body, deref(r.Params.IdempotencyKey))
	if err != nil {
		return nil, err
	}
	c.minUp = c.place.Replicas // only a volume's log is created degraded
	// Look for the answer to the first request with this idempotency key before placing the
	// log: its own replicas may have taken the space that a new placement would need.
	l, err := s.store.CreatedLog(ctx, c.log.IdempotencyKey, c.log.RequestHash)
	if err == nil && l == nil {
		l, err = create(ctx, s, c, func(l store.CreateLogRequest) (*store.Log, error) { return s.store.CreateLog(ctx, l) })
	}
	if err != nil {
		return nil, err
	}
	if now, ok := s.store.View().Log(l.LogID); ok {
		l = &now
	}
	return api.CreateLog201JSONResponse{
		Body:    log(l),
		Headers: api.CreateLog201ResponseHeaders{ETag: s.etag(l.ModRevision), Location: "/v1/logs/" + l.Name},
	}, nil
}

// create places a log and creates it with the given function, and retries if another create took the space. Each
// attempt places the log by the view, which may be out of date, and the store's transaction checks the placement again.
func create[T any](ctx context.Context, s *Server, c logCreation, with func(store.CreateLogRequest) (*T, error)) (*T, error) {
	return backoff.Retry(ctx, func() (*T, error) {
		up, down, _, err := s.store.View().PlaceDegraded(c.place, c.minUp, rand.Uint64())
		if err != nil {
			return nil, backoff.Permanent(err)
		}
		c.log.Daemons, c.log.Down = slices.Concat(up, down), down
		made, err := with(c.log)
		if err != nil && !errors.Is(err, store.ErrConflict) {
			return nil, backoff.Permanent(err)
		}
		return made, err
	}, backoff.WithBackOff(conflictBackOff()), backoff.WithMaxTries(createTries))
}

// conflictBackOff returns the random, growing pauses between the tries: a few milliseconds
// at first.
func conflictBackOff() *backoff.ExponentialBackOff {
	b := backoff.NewExponentialBackOff()
	b.InitialInterval = 5 * time.Millisecond
	b.MaxInterval = 200 * time.Millisecond
	return b
}

// logCreation is a request to create a log, with its defaults filled in.
type logCreation struct {
	place placement.Request
	minUp int // how many of the daemons must be up
	log   store.CreateLogRequest
}

func newCreate(b openapi.CreateLogRequest, key string) (logCreation, error) {
	if b.Replicas == 0 {
		b.Replicas = defaultReplicas
	}
	majority := b.Replicas/2 + 1
	if b.AckQuorum == 0 {
		b.AckQuorum = majority
	}
	if b.AckQuorum < majority || b.AckQuorum > b.Replicas {
		return logCreation{}, invalid("ack_quorum", "must be between %d (a majority of %d replicas) and %d, not %d",
			majority, b.Replicas, b.Replicas, b.AckQuorum)
	}
	if err := checkLabels("placement.labels", b.Placement.Labels); err != nil {
		return logCreation{}, err
	}
	hash, err := hashOf(b)
	if err != nil {
		return logCreation{}, err
	}
	return logCreation{
		minUp: int(b.AckQuorum),
		place: placement.Request{
			Replicas:      int(b.Replicas),
			ReplicaBytes:  b.CapacityBytes + store.ReplicaOverheadBytes,
			FailureDomain: placement.FailureDomain(b.Placement.FailureDomain),
			Transport:     string(b.Placement.Transport),
			Media:         string(b.Placement.Media),
			Labels:        b.Placement.Labels,
			Exclude:       b.Placement.Exclude,
		},
		log: store.CreateLogRequest{
			Name: b.Name, AckQuorum: int(b.AckQuorum), CapacityBytes: b.CapacityBytes,
			Placement: store.PlacementRules{
				FailureDomain: string(b.Placement.FailureDomain), Transport: string(b.Placement.Transport),
				Media: string(b.Placement.Media), Labels: b.Placement.Labels,
			},
			IdempotencyKey: key, RequestHash: hash,
		},
	}, nil
}

// hashOf returns the hash by which the store distinguishes a repeated request from another
// one with the same idempotency key.
func hashOf(b any) (string, error) {
	text, err := json.Marshal(b)
	if err != nil {
		return "", fmt.Errorf("hash request: %w", err)
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:]), nil
}

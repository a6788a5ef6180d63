package server

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/http"

	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// digestReader passes the SHA-256 of a body to whole, when the body has ended.
type digestReader struct {
	body  io.Reader
	sum   hash.Hash
	whole func(digest string)
}

func (d *digestReader) Read(p []byte) (int, error) {
	n, err := d.body.Read(p)
	if d.sum.Write(p[:n]); errors.Is(err, io.EOF) {
		d.whole(hex.EncodeToString(d.sum.Sum(nil)))
	}
	return n, err
}

// noteBody returns a body that records its digest, with which any server can compare a repetition.
func (s *Server) noteBody(ctx context.Context, body io.Reader, jobID string) io.Reader {
	return &digestReader{body, sha256.New(), func(digest string) {
		if err := s.store.NoteUpload(ctx, jobID, digest); err != nil {
			s.o.Logger.Warn("could not record the digest of an upload; a repetition is compared only by its parameters",
				"job", jobID, "error", err)
		}
	}}
}

// answerRepetition returns the job of the first request with an idempotency key. It reads the body,
// because other bytes under the same key must not be reported as written.
func (s *Server) answerRepetition(
	ctx context.Context, c *http.ResponseController, body io.Reader, first *store.Job,
) (*openapi.Job, error) {
	out := job(first)
	if out.Problem != nil {
		return nil, &failedJobError{*out.Problem}
	}
	want, err := s.store.UploadDigest(ctx, first.JobID)
	if err != nil {
		return nil, err
	}
	if want == "" && !first.State.Ended() {
		return nil, &store.JobError{JobID: first.JobID, Err: store.ErrJobConflict, Text: fmt.Sprintf(
			"job %s still receives the upload with this Idempotency-Key: wait for the job, and repeat the request", first.JobID)}
	}
	var got string
	switch err := s.pump(ctx, c, &digestReader{body, sha256.New(), func(d string) { got = d }}, discarder{}); {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil:
		return nil, contentErrorf(openapi.ProblemUploadIncomplete, "%v; this repetition has changed nothing", err)
	case want != "" && got != want:
		return nil, fmt.Errorf("%w: job %s has got other bytes; use a new key for a new upload", store.ErrIdempotencyMismatch, first.JobID)
	}
	return out, nil
}

// discarder is a receiver that keeps nothing.
type discarder struct{}

func (discarder) Write(p []byte) (int, error) { return len(p), nil }
func (discarder) End() error                  { return nil }
func (discarder) Fail(transfer.Failure) error { return nil }

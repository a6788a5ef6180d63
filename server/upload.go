package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"mime"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

const (
	// uploadPath is the route whose body is streamed, and not read as JSON.
	uploadPath = "/v1/volumes/{volume}/content"
	// uploadWait is how long an upload waits for a free agent, and how long it waits for its job's end after its body.
	uploadWait = 25 * time.Second
	// uploadDeadline ends an import job without an owner, and so its lock, if the server has died.
	uploadDeadline = uploadWait + 5*time.Second
	// lingerTime and lingerBytes limit how much of a refused body is read.
	lingerTime  = 2 * time.Second
	lingerBytes = 16 << 20
)

func isUpload(r *http.Request) bool {
	return r.Method == http.MethodPut && infoOf(r).route == uploadPath
}

// answerEarly lets the server answer an upload before it has read the body.
func answerEarly(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isUpload(r) {
			_ = http.NewResponseController(w).EnableFullDuplex() // ResponseWriters in tests may lack this method.
			if r.ProtoMajor == 1 {
				w.Header().Set("Connection", "close")
			}
		}
		next.ServeHTTP(w, r)
	})
}

// linger lets a client read the refusal of an upload that it still sends. If the request ended at
// once, the server would reset the connection or the stream, and curl would lose the answer.
// It wraps observe, so that the audit record precedes the answer, and the wait is not timed.
func linger(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r)
		info := infoOf(r)
		if !isUpload(r) {
			return
		}
		c := http.NewResponseController(w)
		if c.SetReadDeadline(time.Now().Add(lingerTime)) == nil && info.err != nil && c.Flush() == nil {
			_, _ = io.CopyN(io.Discard, r.Body, lingerBytes)
		}
	})
}

// uploadVolume answers the operation of that name.
func (s *Server) uploadVolume(w http.ResponseWriter, r *http.Request) {
	// HTTP/1 ends a request's context after a read that has timed out, but the client still gets an answer.
	r = r.WithContext(context.WithoutCancel(r.Context()))
	ctx, cancel := s.whileRunning(r.Context())
	defer cancel()
	c := http.NewResponseController(w) // ResponseWriters in tests may lack deadlines.
	_ = c.SetWriteDeadline(time.Time{})
	made, err := s.receive(ctx, c, r)
	_ = c.SetWriteDeadline(time.Now().Add(s.o.WriteTimeout))
	switch {
	case err != nil:
		s.fail(w, r, err)
		return
	case made.State == openapi.JobDone:
		w.Header().Set("Content-Type", "application/json")
	default:
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Location", jobsPath+"/"+made.JobID)
		w.WriteHeader(http.StatusAccepted)
	}
	_, _ = w.Write(append(encoded(made), '\n')) // An error means that the client has disconnected.
}

// receive creates the job, and streams the body to the job's owner. It returns a job that is done, or has the whole body.
func (s *Server) receive(ctx context.Context, c *http.ResponseController, r *http.Request) (*openapi.Job, error) {
	request, err := s.uploadRequest(r)
	if err != nil {
		return nil, err
	}
	made, err := s.createUpload(ctx, request, r)
	if err != nil {
		return nil, err
	}
	infoOf(r).auditAttrs = []slog.Attr{slog.String("job", made.JobID), slog.Bool("create", request.Upload.Create), slog.Bool("replace", request.Upload.Replace)}
	if made.Repeated {
		return s.answerRepetition(ctx, c, r.Body, made)
	}
	body := io.Reader(r.Body)
	if r.Header.Get(idempotencyHeader) != "" {
		body = s.noteBody(ctx, body, made.JobID)
	}

	running, ended := context.WithCancel(ctx)
	defer ended()
	go func() {
		s.store.View().AwaitJob(running, made)
		ended()
	}()
	stream, err := s.connectImporter(running, made)
	wait := uploadWait
	switch {
	case err == nil:
		defer stream.Close()
		if err = s.pump(running, c, body, stream); err == nil {
			wait = preferredWait(new(r.Header.Get("Prefer")), uploadWait)
		}
	case running.Err() == nil, ctx.Err() != nil: // the owner has got no byte, so nothing was changed
		if _, cerr := s.store.CancelJob(context.WithoutCancel(ctx), made.JobID, true); cerr != nil {
			s.o.Logger.Warn("could not cancel the job of an upload that has not begun; it fails by itself", "job", made.JobID, "error", cerr)
		}
		return nil, err
	}
	switch out := job(s.awaitJob(ctx, made, wait)); {
	case out.Problem != nil:
		return nil, &failedJobError{*out.Problem}
	case out.State == openapi.JobDone, err == nil:
		return out, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	}
	return nil, contentErrorf(openapi.ProblemUploadIncomplete, "%v; job %s says what has become of the disk", err, made.JobID)
}

// createUpload creates the job of an upload if the request's conditions hold, or returns the job of
// an earlier request with the same idempotency key.
func (s *Server) createUpload(ctx context.Context, b openapi.JobRequest, r *http.Request) (*store.Job, error) {
	request, err := s.jobRequest(b)
	if err != nil {
		return nil, err
	}
	c, err := conditionsOf(r)
	if err != nil {
		return nil, err
	}
	if request.IdempotencyKey = r.Header.Get(idempotencyHeader); !c.isEmpty() {
		request.Precondition = func(v *store.VolumeVersion) bool {
			if v == nil {
				return c.evaluate(nil) == http.StatusOK
			}
			return c.evaluate(&validators{s.etag(v.ModRevision), v.Modified}) == http.StatusOK
		}
	}
	made, err := s.store.CreateJob(ctx, request)
	if err != nil || !made.Repeated || made.State.Ended() {
		return made, err
	}
	s.awaitJob(ctx, made, preferredWait(new(r.Header.Get("Prefer")), uploadWait))
	return s.store.CreateJob(ctx, request) // a new job, if the first one has failed meanwhile
}

// uploadRequest returns the request for an upload's job. The parameters have been validated.
func (s *Server) uploadRequest(r *http.Request) (b openapi.JobRequest, _ error) {
	for _, name := range []string{"Content-Encoding", "Content-Range"} {
		if r.Header.Get(name) != "" {
			return b, invalid(name, "must be absent: the body must be the whole image, and not compressed")
		}
	}
	if mt, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); mt == "multipart/form-data" {
		return b, invalid("body", "must be the image itself, and no form: use curl -T FILE")
	}
	if r.ContentLength == 0 {
		return b, invalid("body", "is required, and the file is empty or missing: send a disk image")
	}
	q := r.URL.Query()
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(q.Get(name), 0, 64) // as the validator reads it
		return n
	}
	small := func(name string) int32 { return int32(number(name)) }
	if q.Has("encrypt") {
		b.Encrypt = new(isTrue(q.Get("encrypt")))
	}
	b = openapi.JobRequest{
		Kind: openapi.JobImport, Volume: infoOf(r).params["volume"], Store: q.Get("store"), SizeBytes: number("size_bytes"), LogCapacityBytes: number("log_capacity_bytes"),
		BlockSizeBytes: small("block_size_bytes"), Copies: small("copies"), MinCopies: small("min_copies"), Replicas: small("replicas"), AckQuorum: small("ack_quorum"),
		Encrypt: b.Encrypt, MasterKey: q.Get("master_key"),
		Upload: &openapi.JobUpload{
			Create: isTrue(q.Get("create")), Format: q.Get("format"), LengthBytes: max(0, r.ContentLength),
			Replace: isTrue(q.Get("replace")), Rollback: isTrue(q.Get("rollback")), OwnBase: isTrue(q.Get("own_base")),
			NoSpaceCheck: isTrue(q.Get("no_space_check")),
		},
	}
	var more spec.Spec
	if err := json.Unmarshal([]byte(cmp.Or(q.Get("spec"), "{}")), &more); err != nil {
		return b, invalid("spec", "must be a JSON object: %v", err)
	}
	spec.Into(&b, spec.Or(spec.Of(&b), more))
	if err := json.Unmarshal([]byte(cmp.Or(q.Get("options"), "{}")), &b.Options); err != nil {
		return b, invalid("options", "must be a JSON object of texts: %v", err)
	}
	err := s.readJobOptions(&b)
	return b, err
}

// connectImporter waits for the owner of an upload's job. It waits longer for an agent that exists, but is busy.
func (s *Server) connectImporter(ctx context.Context, made *store.Job) (*transfer.Stream, error) {
	waiting, giveUp := context.WithTimeout(ctx, uploadWait)
	defer giveUp()
	defer time.AfterFunc(s.o.GatewayTimeout, func() {
		if now, _ := s.store.View().Job(made.JobID); now.NeedsOwner {
			giveUp()
		}
	}).Stop()
	stream, _, err := s.connectOwner(ctx, waiting, store.Transfer{VolumeID: made.Volumes[0].VolumeID, JobID: made.JobID})
	if stream != nil || err != nil {
		return stream, err
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	remedy := "all agents that reach the store are busy: retry later"
	if now, _ := s.store.View().Job(made.JobID); now.NeedsOwner {
		remedy = s.agentRemedy(made.Volumes[0].VolumeID, job(made).Request.Store, "start an agent")
	}
	return nil, contentErrorf(openapi.ProblemStoreUnreachable, "no agent has taken the upload, and nothing was changed; %s", remedy)
}

// receiver takes the body of an upload. A transfer.Stream is one.
type receiver interface {
	io.Writer
	End() error
	Fail(transfer.Failure) error
}

// pump copies a body to the job's owner. Each read has its own timeout. The first read sends 100 Continue.
func (s *Server) pump(ctx context.Context, c *http.ResponseController, body io.Reader, to receiver) error {
	defer interrupt(ctx, c.SetReadDeadline)()
	for p, sent := make([]byte, transfer.BufferSize), int64(0); ; {
		if _ = c.SetReadDeadline(time.Now().Add(s.o.BodyTimeout)); ctx.Err() != nil {
			return context.Cause(ctx)
		}
		n, err := body.Read(p)
		_ = c.SetReadDeadline(time.Time{}) // HTTP/2 would also apply it while the owner is slow
		if _, err := to.Write(p[:n]); err != nil {
			return fmt.Errorf("the job's owner takes no more bytes: %w", err)
		}
		switch sent += int64(n); {
		case err == nil:
			continue
		case errors.Is(err, io.EOF):
			return to.End()
		case errors.Is(err, os.ErrDeadlineExceeded):
			err = fmt.Errorf("the client has sent nothing for %v after %d bytes", s.o.BodyTimeout, sent)
		default:
			err = fmt.Errorf("the client's connection has ended after %d bytes", sent)
		}
		_ = to.Fail(transfer.Failure{Type: string(openapi.ProblemUploadIncomplete), Detail: err.Error()}) // else the owner sees the connection end
		return err
	}
}

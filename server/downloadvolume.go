package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"sync"

	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// sendVolume answers the operation downloadVolume, from a snapshot that lasts as long as the download.
func (s *Server) sendVolume(ctx context.Context, w http.ResponseWriter, r *http.Request) error {
	v, err := s.store.OwnVolume(ctx, infoOf(r).params["volume"])
	if err != nil {
		return err
	}
	if infoOf(r).headOnly {
		maps.Copy(w.Header(), imageHeader(v.SizeBytes))
		return nil
	}
	name, release, err := s.store.HoldDownload(ctx, v.VolumeID)
	if err != nil {
		return err
	}
	drop := sync.OnceFunc(func() {
		defer release() // after a failure, the store deletes the snapshot
		request := openapi.JobRequest{Kind: openapi.JobDeleteSnapshot, Volume: v.VolumeID, Snapshot: name}
		_, _ = s.runJob(context.WithoutCancel(ctx), preference{wait: s.o.WriteTimeout}, request)
	})
	defer drop()
	if err := s.snapshotForDownload(ctx, v.VolumeID, name); err != nil {
		return err
	}
	want, found, err := s.findContent(ctx, v.VolumeID, name, "")
	if err != nil {
		return err
	}
	want.Kind, want.Length = transfer.Raw, found.SizeBytes
	d, err := s.beginDownload(ctx, want)
	if err != nil {
		return err
	}
	defer d.stream.Close()
	maps.Copy(w.Header(), imageHeader(want.Length))
	w.WriteHeader(http.StatusOK)
	return s.relay(ctx, &finishingWriter{w, want.Length, drop}, d)
}

// imageHeader offers no ranges: two requests would read the disk at two moments.
func imageHeader(size int64) http.Header {
	return http.Header{
		"Cache-Control": {"no-store"}, "Content-Type": {"application/octet-stream"}, "X-Accel-Buffering": {"no"},
		"Accept-Ranges": {"none"}, "Content-Length": {strconv.FormatInt(size, 10)},
	}
}

// snapshotForDownload waits for the job's end, which the job's deadline brings about unless an owner has begun.
func (s *Server) snapshotForDownload(ctx context.Context, volumeID, name string) error {
	ctx, cancel := context.WithTimeout(ctx, maxTransferWait/2)
	defer cancel()
	request := openapi.JobRequest{Kind: openapi.JobSnapshot, Volume: volumeID, Snapshot: name}
	_, err := s.runJob(ctx, preference{needsTaker: true}, request)
	for {
		unfinished, ok := errors.AsType[*unfinishedJobError](err)
		switch {
		case !ok:
			return err
		case ctx.Err() != nil:
			why := s.withdraw(ctx, unfinished.job)
			return fmt.Errorf("%w: the download has no snapshot: %w", store.ErrUnavailable, why)
		}
		_, err = outcomeOf(s.awaitJob(ctx, unfinished.job, maxTransferWait))
	}
}

// withdraw cancels a job unless it has begun, and says why the job has no result.
func (s *Server) withdraw(ctx context.Context, j *store.Job) error {
	if _, err := s.store.CancelJob(context.WithoutCancel(ctx), j.JobID, false); err == nil {
		return fmt.Errorf("volume %s: %w, and no agent has begun the work in time", j.Volumes[0].Name, store.ErrNotServed)
	}
	return &store.JobError{JobID: j.JobID, Err: store.ErrGatewaySilent, Text: fmt.Sprintf(
		"job %s has not ended in time, and goes on: GET %s/%[1]s shows its outcome", j.JobID, jobsPath)}
}

// finishingWriter calls finish before it writes the last bytes. A client that has all bytes goes on at once, and
// its deletion or rollback must not meet the download's snapshot or job.
type finishingWriter struct {
	http.ResponseWriter
	left   int64
	finish func()
}

func (w *finishingWriter) Write(p []byte) (int, error) {
	if w.left -= int64(len(p)); w.left <= 0 {
		w.finish()
	}
	return w.ResponseWriter.Write(p)
}

func (w *finishingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

package apiclient

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

// UploadOptions configure [Volumes.Upload]. The zero value fills an empty volume, or applies an incremental diff.
type UploadOptions struct {
	// Length is the number of bytes to upload, or 0 if that is unknown. With it, the job has a total,
	// and an image of the wrong size is refused before the disk is changed.
	Length int64
	// Format is detected from the first bytes if it is "". Name it if a guest could have written the image's beginning.
	Format openapi.ContentFormat
	// Replace allows an image or a full diff to replace the disk's data.
	Replace bool
	// Rollback first rolls the disk back to the base snapshot of a diff, if the disk has changed since.
	Rollback bool
	// OwnBase allows a base snapshot that was taken of this volume, and not imported.
	OwnBase bool
	// NoSpaceCheck copies the data even if the store seems to have no room. If the store is tight,
	// a failed upload may then have destroyed the disk's former data.
	NoSpaceCheck bool
	// IdempotencyKey, unless "", makes it safe to repeat the upload within an hour: if an upload
	// with this key has succeeded, its job is returned, and the disk stays as it is.
	IdempotencyKey string

	// Create creates the volume. The other fields need Create, and are as in openapi.JobRequest.
	Create                                                 bool
	Store                                                  string
	SizeBytes, LogCapacityBytes                            int64
	BlockSizeBytes, Copies, MinCopies, Replicas, AckQuorum int32
	Encrypt                                                *bool
	MasterKey                                              string
	// Spec, unless nil, has all options of the new volume. The fields above have precedence.
	Spec *openapi.VolumeSpec
}

// Upload copies a raw image or a diff to an idle volume, or creates a volume from it. Unlike other
// jobs, the job fails if ctx ends before all bytes are sent. The volume is then not served until an
// upload succeeds; a volume that the upload has created is deleted.
//
// While it sends, Upload calls the progress function on another goroutine.
// Upload starts no read of from after it has returned. A read that blocks may outlast Upload.
func (v *Volumes) Upload(ctx context.Context, volume string, from io.Reader, o UploadOptions) (*openapi.Job, error) {
	query := url.Values{}
	setQuery(query, "format", o.Format)
	setQuery(query, "store", o.Store)
	setQuery(query, "master_key", o.MasterKey)
	if o.Spec != nil {
		text, err := json.Marshal(o.Spec)
		if err != nil {
			return nil, err
		}
		query.Set("spec", string(text))
	}
	if o.Encrypt != nil {
		query.Set("encrypt", strconv.FormatBool(*o.Encrypt))
	}
	for name, is := range map[string]bool{"replace": o.Replace, "rollback": o.Rollback, "own_base": o.OwnBase, "create": o.Create} {
		setQuery(query, name, is)
	}
	setQuery(query, "no_space_check", o.NoSpaceCheck)
	for name, n := range map[string]int64{
		"size_bytes": o.SizeBytes, "log_capacity_bytes": o.LogCapacityBytes, "block_size_bytes": int64(o.BlockSizeBytes),
		"copies": int64(o.Copies), "min_copies": int64(o.MinCopies), "replicas": int64(o.Replicas), "ack_quorum": int64(o.AckQuorum),
	} {
		setQuery(query, name, n)
	}
	body := &source{from: from, abandoned: ctx.Done()}
	defer body.end()
	header := http.Header{"Content-Type": {"application/octet-stream"}, "Expect": {"100-continue"}}
	if o.IdempotencyKey != "" {
		header.Set("Idempotency-Key", o.IdempotencyKey)
	}
	r, err := v.request(context.WithValue(ctx, sourceKey{}, body), http.MethodPut, []string{volume, "content"}, query, header)
	if err != nil {
		return nil, err
	}
	r.Body, _ = body.open() // nothing was read yet
	r.GetBody, r.ContentLength = body.open, o.Length
	stop := v.watchImport(ctx, volume)
	rsp, err := v.send(r)
	if stop(); err != nil {
		return nil, err
	}
	job, err := decodeJob(readAnswer(rsp))
	if err != nil || JobEnded(job) {
		return job, err
	}
	last, err := v.jobs.Wait(ctx, job.JobID, v.progress)
	if last == nil {
		last = job
	}
	return last, err
}

// watchImport reports the progress of a volume's import until stop is called. Only the upload's answer
// names the job, but a volume has one import at a time.
func (v *Volumes) watchImport(ctx context.Context, volume string) (stop func()) {
	if v.progress == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			if wait.Sleep(ctx, time.Second) != nil {
				return
			}
			rsp, err := v.jobs.api.ListJobsWithResponse(ctx, &openapi.ListJobsParams{Volume: volume, Unfinished: true})
			if err == nil && rsp.JSON200 != nil && len(rsp.JSON200.Items) > 0 && rsp.JSON200.Items[0].Kind == openapi.JobImport { // the upload reports failures
				v.progress(&rsp.JSON200.Items[0])
			}
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

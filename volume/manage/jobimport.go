package manage

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/network/ports"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/manage/internal/image"
	"github.com/gravenio/graven/volume/manage/internal/owner"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

// importUpload copies an upload to the job's volume. It never gives the job back, because the
// client's bytes can be read only once.
func (j *job) importUpload(ctx context.Context) (*openapi.JobResult, error) {
	q, as := j.request.Upload, j.cluster.Owner
	if q == nil {
		return nil, fault.Invalidf("the job has no upload")
	}
	if j.again() {
		return nil, j.cleanUpUpload(ctx)
	}
	taker := &owner.Taker{API: j.cluster.API, Request: openapi.ClaimTransferRequest{DaemonID: as.DaemonID}, Listen: as.Listen}
	if taker.Listen == nil {
		taker.Listen = new(ports.Default()).Listen
	}
	stream, err := taker.Upload(ctx)
	if err != nil {
		return nil, owner.Fail(openapi.ProblemStoreUnreachable, fmt.Errorf("the upload has not begun, and nothing was changed: %w", err))
	}
	defer stream.Close()
	body := &upload{in: bufio.NewReader(stream), length: q.LengthBytes}
	result, err := j.fill(ctx, body)
	if classify(ctx, &err); err != nil {
		return nil, owner.Fail(body.problemOf(err), inTermsOfUploads(err))
	}
	return result, nil
}

func (j *job) fill(ctx context.Context, body *upload) (*openapi.JobResult, error) {
	q := j.request.Upload
	if err := body.limit(q.Format, j.request.SizeBytes); err != nil {
		return nil, err
	}
	from := Image{Reader: body, Name: "the upload", Format: q.Format, NoSpaceCheck: q.NoSpaceCheck}
	if q.Create {
		o := j.createOptions()
		o.Image = &from
		r, err := j.Create(ctx, j.volume.Name, o)
		if err != nil {
			return nil, err
		}
		return created(&r.Record, r.Warnings), nil
	}
	r, err := j.Import(ctx, j.volume.VolumeID, from, ImportOptions{Replace: q.Replace, Rollback: q.Rollback, OwnBase: q.OwnBase})
	if err != nil {
		return nil, err
	}
	result := &openapi.JobResult{Warnings: r.Warnings}
	if v, err := j.Find(ctx, j.volume.VolumeID); err == nil { // the import is complete either way
		result.SizeBytes = v.SizeBytes
	}
	return result, nil
}

// upload is the body of a client's request.
type upload struct {
	in     *bufio.Reader
	length int64 // that the client has announced, or 0
	most   int64 // bytes of a raw image; 0 for an export
	read   int64
	broken bool
}

// limit makes a raw image fail that is larger than the size that the client has named, or than any volume.
func (u *upload) limit(named string, size int64) error {
	begin, err := u.in.Peek(len(rbddiff.Magic))
	if err != nil && !errors.Is(err, io.EOF) {
		u.broken = true
		return fmt.Errorf("read the upload: %w", err)
	}
	if named == image.FormatDiff || named == "" && string(begin) == rbddiff.Magic {
		return nil
	}
	if u.most = size; size == 0 {
		u.most = format.MaxSize
	}
	return u.fits(u.length)
}

func (u *upload) fits(n int64) error {
	if u.most == 0 || n <= u.most {
		return nil
	}
	return fault.Mark(fmt.Errorf("the upload has more than the %s that the volume may have", words.ExactSize(u.most)), image.ErrTooLarge)
}

func (u *upload) Read(p []byte) (int, error) {
	n, err := u.in.Read(p)
	u.broken = u.broken || err != nil && !errors.Is(err, io.EOF)
	u.read += int64(n)
	if err := u.fits(u.read); err != nil {
		return 0, err
	}
	return n, err
}

// problemOf returns the type of problem for the error of an import.
func (u *upload) problemOf(err error) openapi.ProblemType {
	_, damaged := errors.AsType[*rbddiff.Error](err)
	switch {
	case u.broken:
		return openapi.ProblemUploadIncomplete
	case errors.Is(err, image.ErrTooLarge):
		return openapi.ProblemTooLarge
	case errors.Is(err, image.ErrNoDisk), damaged:
		return openapi.ProblemNotADisk
	}
	return problemOf(err)
}

// inTermsOfUploads replaces the flags in an error's hint by the parameters of an upload.
func inTermsOfUploads(err error) error {
	return fault.WithHint(err, "%s", strings.NewReplacer(
		"add --yes", "set replace=true", "add --rollback", "set rollback=true", "add --own-base", "set own_base=true", "add --format raw", "set format=raw",
		"add --no-space-check", "set no_space_check=true",
		"repeat the command", "repeat the upload", "repeat the import", "repeat the upload",
		"can be piped: name the file itself", "can be uploaded: convert the file with `qemu-img convert -O raw`",
	).Replace(fault.Hint(err, func(error) string { return "" })))
}

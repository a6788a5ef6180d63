package manage_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// creating returns the options of an upload that creates a volume that takes little memory.
func creating(size int64) apiclient.UploadOptions {
	return apiclient.UploadOptions{Create: true, SizeBytes: size, LogCapacityBytes: 64 << 20}
}

func (d *disk) upload(p []byte, o apiclient.UploadOptions) (*openapi.Job, error) {
	o.Length = int64(len(p))
	return d.uploadStream(bytes.NewReader(p), o)
}

func (d *disk) uploadStream(from io.Reader, o apiclient.UploadOptions) (*openapi.Job, error) {
	return overHTTP(d.t).Upload(d.t.Context(), d.name, from, o)
}

func wantUploadProblem(t *testing.T, what string, err error, want openapi.ProblemType, text string) {
	t.Helper()
	if !openapi.IsProblem(err, want) || !strings.Contains(err.Error(), text) {
		t.Errorf("%s: %v, want %s with %q", what, err, want, text)
	}
}

// lastJob waits for the end of the volume's newest job.
func (d *disk) lastJob() error {
	d.t.Helper()
	c := get(apiclient.New([]string{api}, apiclient.Options{}))(d.t)
	defer c.Close()
	rsp := get(c.API().ListJobsWithResponse(d.t.Context(), &openapi.ListJobsParams{Volume: d.name}))(d.t)
	return errorOf(apiclient.NewJobs(c.API()).Wait(d.t.Context(), rsp.JSON200.Items[0].JobID, nil))
}

func TestUploadImages(t *testing.T) {
	t.Parallel()
	d, first, second := futureDisk(t), randomBytes(1, 3<<20), randomBytes(2, 5<<20)
	if job := get(d.uploadStream(bytes.NewReader(first), creating(0)))(t); job.Kind != openapi.JobImport || job.Result.SizeBytes != 3<<20 {
		t.Errorf("the job is %+v with %+v", job, job.Result)
	}
	d.wantContents(first)
	wantUploadProblem(t, "a second creation", errorOf(d.upload(second, creating(0))), openapi.ProblemNameTaken, d.name)
	wantUploadProblem(t, "over data", errorOf(d.upload(second, apiclient.UploadOptions{})), openapi.ProblemLosesData, "set replace=true")
	wantUploadProblem(t, "a smaller image", errorOf(d.upload(second[:1<<20], apiclient.UploadOptions{Replace: true})), openapi.ProblemJobFailed, "new volume")
	v := d.open(manage.GatewayOptions{})
	wantUploadProblem(t, "under a gateway", errorOf(d.upload(second, apiclient.UploadOptions{Replace: true})), openapi.ProblemLogInUse, d.name)
	must(t, v.Close())
	d.wantContents(first)
	get(d.upload(second, apiclient.UploadOptions{Replace: true}))(t)
	d.wantContents(second)
}

func TestUploadDiffs(t *testing.T) {
	t.Parallel()
	from, to := newDisk(t, small(8<<20)), futureDisk(t)
	want := from.twoSnapshots(from.open(manage.GatewayOptions{}))
	a := get(overHTTP(t).Download(t.Context(), from.name, "a", apiclient.DownloadOptions{Checked: true}))(t)
	defer a.Close()
	get(to.uploadStream(a, creating(0)))(t)
	b := from.download("b", apiclient.DownloadOptions{Since: "a", Checked: true})
	damaged := bytes.Clone(b)
	damaged[len(b)/2] ^= 1
	wantUploadProblem(t, "a damaged diff", errorOf(to.upload(damaged, apiclient.UploadOptions{})), openapi.ProblemNotADisk, "the disk is as before")
	get(to.upload(b, apiclient.UploadOptions{}))(t)
	if !bytes.Equal(to.download("b", apiclient.DownloadOptions{}), want) {
		t.Error("the copy's snapshot differs")
	}
}

func TestBadUploadsCreateNothing(t *testing.T) {
	t.Parallel()
	image := randomBytes(1, 2<<20)
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	get(z.Write(image))(t)
	must(t, z.Close())
	for name, c := range map[string]struct {
		body    []byte
		chunked bool
		size    int64
		problem openapi.ProblemType
		text    string
	}{
		"an archive":        {body: zipped.Bytes(), problem: openapi.ProblemNotADisk, text: "gzip -dc FILE | curl"},
		"a qcow2 image":     {body: append([]byte("QFI\xfb\x00\x00\x00\x03"), image...), problem: openapi.ProblemNotADisk, text: "qemu-img convert"},
		"an error page":     {body: []byte("<html>not found</html>\n"), chunked: true, problem: openapi.ProblemNotADisk, text: "set format=raw"},
		"too large":         {body: image, size: 1 << 20, problem: openapi.ProblemTooLarge, text: "1 MiB"},
		"too large, chunks": {body: image, chunked: true, size: 1 << 20, problem: openapi.ProblemTooLarge, text: "1 MiB"},
	} {
		d, o := futureDisk(t), creating(c.size)
		if !c.chunked {
			o.Length = int64(len(c.body))
		}
		wantUploadProblem(t, name, errorOf(d.uploadStream(bytes.NewReader(c.body), o)), c.problem, c.text)
		wantKind(t, name, errorOf(d.Find(t.Context(), d.name)), manage.ErrNotFound)
	}
}

// readerFunc calls a function in the middle of a body.
type readerFunc func()

func (f readerFunc) Read([]byte) (int, error) { f(); return 0, io.EOF }

// A body without a length that breaks off at the disk's size would look complete, but for the end mark.
func TestBrokenUploadIsNotServed(t *testing.T) {
	t.Parallel()
	const size = 32 << 20 // more than the connections' buffers hold
	d, image, cut := newDisk(t, small(size/2)), randomBytes(1, size), errors.New("the source has failed")
	locked := readerFunc(func() {
		wantUploadProblem(t, "a second upload", errorOf(d.upload(image, apiclient.UploadOptions{})), openapi.ProblemJobConflict, "import")
	})
	_, err := d.uploadStream(io.MultiReader(bytes.NewReader(image), locked, iotest.ErrReader(cut)), apiclient.UploadOptions{})
	wantKind(t, "the upload", err, cut)
	wantUploadProblem(t, "its job", d.lastJob(), openapi.ProblemUploadIncomplete, "is not served")
	wantKind(t, "serve", d.serveError(), manage.ErrUnfinished)
	get(d.upload(image, apiclient.UploadOptions{}))(t)
	d.wantContents(image)

	fresh := futureDisk(t)
	_, err = fresh.uploadStream(io.MultiReader(bytes.NewReader(image), iotest.ErrReader(cut)), creating(0))
	wantKind(t, "the creation", err, cut)
	wantUploadProblem(t, "its job", fresh.lastJob(), openapi.ProblemUploadIncomplete, "was not created")
	wantKind(t, "its volume", errorOf(fresh.Find(t.Context(), fresh.name)), manage.ErrNotFound)
}

package server_test

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/test/controlplane"
)

const (
	longAgo  = "Sun, 06 Nov 1994 08:49:37 GMT"
	farAhead = "Fri, 01 Jan 2100 00:00:00 GMT"
)

func TestConditionalDownloads(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.withSnapshots(c)
	header := c.do(http.MethodHead, contentOfB, "").header
	etag, date := header.Get("ETag"), header.Get("Last-Modified")
	if _, err := http.ParseTime(date); err != nil {
		t.Errorf("Last-Modified: %v", err)
	}
	for _, one := range []struct {
		query   string
		headers []string
		want    int
	}{
		{"", []string{"If-Match", etag}, 200},
		{"", []string{"If-Match", `"a,b", ` + etag}, 200},
		{"", []string{"If-Match", "*"}, 200},
		{"", []string{"If-Match", `"other"`}, 412},
		{"", []string{"If-Match", "W/" + etag}, 412},
		{"", []string{"If-Match", "no tag"}, 412},
		{"", []string{"If-None-Match", etag}, 304},
		{"", []string{"If-None-Match", `"other", W/` + etag}, 304},
		{"", []string{"If-None-Match", "*"}, 304},
		{"", []string{"If-None-Match", `"other"`}, 200},
		{"", []string{"If-Modified-Since", date}, 304},
		{"", []string{"If-Modified-Since", longAgo}, 200},
		{"", []string{"If-Modified-Since", "no date"}, 200},
		{"", []string{"If-Unmodified-Since", date}, 200},
		{"", []string{"If-Unmodified-Since", longAgo}, 412},
		{"", []string{"If-Unmodified-Since", "Sunday, 06-Nov-94 08:49:37 GMT"}, 412},
		{"", []string{"If-Unmodified-Since", "no date"}, 200},
		{"", []string{"If-Match", etag, "If-Unmodified-Since", longAgo}, 200},
		{"", []string{"If-Match", `"other"`, "If-None-Match", etag}, 412},
		{"", []string{"If-Unmodified-Since", longAgo, "If-None-Match", etag}, 412},
		{"", []string{"If-None-Match", `"other"`, "If-Modified-Since", date}, 200},
		{"", []string{"If-None-Match", etag, "Range", "bytes=0-1"}, 304},
		{"", []string{"If-Match", `"other"`, "Range", "bytes=1073741824-"}, 412},
		{"", []string{"If-Match", etag, "Range", "bytes=0-1"}, 206},
		{"", []string{"If-Range", "W/" + etag, "Range", "bytes=0-1"}, 200},
		{"", []string{"If-Range", date, "Range", "bytes=0-1"}, 200},
		{"?format=diff", []string{"If-Match", "*"}, 200},
		{"?format=diff", []string{"If-Match", `""`}, 412},
		{"?format=diff", []string{"If-None-Match", "*"}, 304},
		{"?format=diff", []string{"If-None-Match", etag}, 200},
		{"?format=diff", []string{"If-Modified-Since", date}, 304},
		{"?format=diff&since=none", []string{"If-Match", `"other"`}, 404},
	} {
		a := c.do(http.MethodHead, contentOfB+one.query, "", one.headers...)
		if a.status == one.want && a.status >= http.StatusMultipleChoices { // which needs no agent
			a = c.do(http.MethodGet, contentOfB+one.query, "", one.headers...)
		}
		if a.status != one.want || a.status == http.StatusNotModified && one.query == "" && a.header.Get("ETag") != etag {
			t.Errorf("%s with %q: %d and %v, want %d", one.query, one.headers, a.status, a.header, one.want)
		}
	}
}

func TestConditionalUploads(t *testing.T) {
	t.Parallel()
	c := start(t, setup{server: server.Options{GatewayTimeout: time.Minute}})
	c.idleVolumeV1(c)
	hasty := c.beside(controlplane.Options{Server: server.Options{GatewayTimeout: time.Millisecond}})
	etag := c.do(http.MethodGet, "/v1/volumes/v1", "").header.Get("ETag")
	const (
		fails, passes = openapi.ProblemPreconditionFailed, openapi.ProblemStoreUnreachable // no agent takes it
		newV2         = "/v1/volumes/v2/content?create=true&store=/srv/volumes"
	)
	for _, one := range []struct {
		path    string
		headers []string
		want    openapi.ProblemType
	}{
		{contentOfV1, []string{"If-None-Match", "*"}, fails},
		{contentOfV1, []string{"If-None-Match", `"other", W/` + etag}, fails},
		{contentOfV1, []string{"If-None-Match", `"other"`}, passes},
		{contentOfV1, []string{"If-None-Match", "no tag"}, openapi.ProblemInvalidRequest},
		{contentOfV1, []string{"If-Match", "W/" + etag}, fails},
		{contentOfV1, []string{"If-Match", "*", "If-None-Match", etag}, fails},
		{contentOfV1, []string{"If-Unmodified-Since", longAgo}, fails},
		{contentOfV1, []string{"If-Unmodified-Since", farAhead}, passes},
		{contentOfV1, []string{"If-Match", `"1", ` + etag, "If-Unmodified-Since", longAgo}, passes},
		{contentOfV1, []string{"If-Modified-Since", farAhead}, passes},
		{newV2, []string{"If-Match", "*"}, fails},
		{newV2, []string{"If-Match", etag}, fails},
		{newV2, []string{"If-None-Match", "*", "If-Unmodified-Since", longAgo}, passes},
		{"/v1/volumes/v2/content", []string{"If-Match", "*"}, openapi.ProblemNotFound},
		{contentOfV1 + "?create=true&store=/srv/volumes", []string{"If-None-Match", "*"}, openapi.ProblemNameTaken},
	} {
		if a := hasty.do(http.MethodPut, one.path, "x", one.headers...); a.problem(t).Type != one.want {
			t.Errorf("%s with %q: %s, want %s", one.path, one.headers, a.body, one.want)
		}
	}

	c.importAsAgent(discard)
	jobOf(t, c.do(http.MethodPut, contentOfV1, "x", "If-Match", etag))
	c.wantProblem(hasty.do(http.MethodPut, contentOfV1, "y", "If-Match", etag), fails, "")
}

// jobOf returns the ID of the job that an answer reports as done.
func jobOf(t *testing.T, a answer) string {
	t.Helper()
	var job openapi.Job
	if err := json.Unmarshal(a.body, &job); err != nil || a.status != http.StatusOK || job.State != openapi.JobDone {
		t.Fatalf("%d %s, want a job that is done", a.status, a.body)
	}
	return job.JobID
}

func TestRepeatedUpload(t *testing.T) {
	t.Parallel()
	c := start(t, setup{server: server.Options{GatewayTimeout: time.Minute}})
	c.idleVolumeV1(c)
	hasty := c.beside(controlplane.Options{Server: server.Options{GatewayTimeout: time.Millisecond}})
	etag, image := c.do(http.MethodGet, "/v1/volumes/v1", "").header.Get("ETag"), strings.Repeat("x", 4096)
	put := func(at *cluster, query, body, key string) answer {
		return at.do(http.MethodPut, contentOfV1+query, body, "Idempotency-Key", key, "If-Match", etag, "Prefer", "wait=0")
	}
	c.wantProblem(put(hasty, "", image, "k"), openapi.ProblemStoreUnreachable, "") // a failure does not use up the key

	received, finish := make(chan struct{}), make(chan struct{})
	c.importAsAgent(func(s *transfer.Stream) error {
		_, err := io.Copy(io.Discard, s)
		close(received)
		select {
		case <-finish:
		case <-t.Context().Done():
		}
		return err
	})
	first := put(c, "", image, "k")
	<-received
	if again := put(hasty, "", image, "k"); again.status != 202 || again.header.Get("Location") != first.header.Get("Location") {
		t.Errorf("while the job runs: %d %s, want the job of %s", again.status, again.body, first.body)
	}
	close(finish)
	id := jobOf(t, c.do(http.MethodGet, first.header.Get("Location"), "", "Prefer", "wait=25"))
	for _, key := range []string{"k", `"k"`} {
		if again := jobOf(t, put(hasty, "", image, key)); again != id {
			t.Errorf("the key %s has made job %s after job %s", key, again, id)
		}
	}
	c.wantProblem(put(hasty, "?replace=true", image, "k"), openapi.ProblemIdempotencyMismatch, "")
	c.wantProblem(put(hasty, "", image[1:]+"y", "k"), openapi.ProblemIdempotencyMismatch, "")
	c.wantProblem(put(hasty, "", image, `"k`), openapi.ProblemInvalidRequest, "Idempotency-Key")
}

// The repetition must neither report success, nor disturb the first request.
func TestUploadIsRepeatedWhileItSends(t *testing.T) {
	t.Parallel()
	c := start(t, setup{server: server.Options{GatewayTimeout: time.Minute}})
	c.idleVolumeV1(c)
	c.importAsAgent(discard)
	if a := c.beginUpload("Idempotency-Key: k\r\nExpect: 100-continue\r\n", "")(); a.status != http.StatusContinue {
		t.Fatalf("%d %s", a.status, a.body)
	}
	again := c.do(http.MethodPut, contentOfV1, strings.Repeat("x", 4096), "Idempotency-Key", "k", "Prefer", "wait=0")
	c.wantProblem(again, openapi.ProblemJobConflict, "Idempotency-Key")
	if jobs := get[openapi.JobList](c, "/v1/jobs").Items; len(jobs) != 1 || jobs[0].State != openapi.JobRunning {
		t.Errorf("the jobs are %+v", jobs)
	}
}

func TestQuotedKeyIsTheSameKey(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.do(http.MethodPut, "/v1/daemons/d1", body("transports", ""))
	for _, key := range []string{`"k"`, "k"} {
		if a := c.do(http.MethodPost, "/v1/volumes", volumeBody("v1", "4096"), "Idempotency-Key", key); a.status != 201 {
			t.Errorf("the key %s: %d %s", key, a.status, a.body)
		}
	}
	for _, key := range []string{`""`, `"`, `""k""`} {
		a := c.do(http.MethodPost, "/v1/volumes", volumeBody("v2", "4096"), "Idempotency-Key", key)
		c.wantProblem(a, openapi.ProblemInvalidRequest, "Idempotency-Key")
	}
}

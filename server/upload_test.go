package server_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/test/controlplane"
)

const contentOfV1 = "/v1/volumes/v1/content"

func (c *cluster) idleVolumeV1(daemon *cluster) {
	c.t.Helper()
	daemon.do(http.MethodPut, "/v1/daemons/d1", body("transports", ""))
	if a := c.do(http.MethodPost, "/v1/volumes", volumeBody("v1", "1073741824")); a.status != http.StatusCreated {
		c.t.Fatalf("create: %d %s", a.status, a.body)
	}
}

// importAsAgent takes the next import job in the background, and reports what read returns.
func (c *cluster) importAsAgent(read func(*transfer.Stream) error) {
	done := make(chan struct{})
	c.t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		var claim openapi.JobClaim
		id := uuid.NewString()
		for claim.Job == nil {
			a, err := c.try(http.MethodPost, "/v1/job-claims", fmt.Sprintf(`{"claim_id":%q,"owner":"d1","kinds":["import"],%s,"wait_seconds":20}`, id, asAgent))
			if err != nil || json.Unmarshal(a.body, &claim) != nil {
				return
			}
		}
		header := claim.Job.JobID + "." + id
		if c.claimTransfer(asAgent+`,"wait_seconds":30`, "Graven-Job", header).TransferID == "" || c.claimTransfer(asAgent).TransferID != "" {
			c.t.Error("the upload is not offered to the job's owner alone")
		}
		c.takeTransfer(asAgent, func(s *transfer.Stream) {
			stop := wait.Background(c.t.Context(), func(ctx context.Context) { // a slow upload outlasts a claim
				for wait.Sleep(ctx, 2*time.Second) == nil {
					_, _ = c.try(http.MethodPost, "/v1/jobs/"+claim.Job.JobID+"/report", fmt.Sprintf(`{"claim_id":%q,"state":"running"}`, id))
				}
			})
			err := read(s)
			stop()
			report := openapi.JobReport{ClaimID: id, State: openapi.JobDone}
			if f, ok := errors.AsType[*transfer.Failure](err); ok {
				report.State, report.ProblemType, report.Detail = openapi.JobFailed, f.Type, f.Detail
			}
			text, _ := json.Marshal(report)
			_, _ = c.try(http.MethodPost, "/v1/jobs/"+claim.Job.JobID+"/report", string(text))
		}, "Graven-Job", header)
	}()
}

func discard(s *transfer.Stream) error {
	_, err := io.Copy(io.Discard, s)
	return err
}

// beginUpload sends the header of an upload and the beginning of its body, and returns the next answers.
func (c *cluster) beginUpload(header, begin string) func() answer {
	c.t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(c.url, "http://"))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = conn.Close() })
	_, _ = fmt.Fprintf(conn, "PUT %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4096\r\n%s\r\n%s", contentOfV1, header, begin)
	in := bufio.NewReader(conn)
	return func() answer {
		rsp, err := http.ReadResponse(in, nil)
		if err != nil {
			c.t.Fatal(err)
		}
		defer rsp.Body.Close()
		text, _ := io.ReadAll(rsp.Body)
		return answer{rsp.StatusCode, rsp.Header, text}
	}
}

func TestStalledUpload(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.idleVolumeV1(c)
	c.importAsAgent(discard)
	hasty := c.beside(controlplane.Options{Server: server.Options{BodyTimeout: 100 * time.Millisecond, GatewayTimeout: time.Minute}})
	c.wantProblem(hasty.beginUpload("", "abc")(), openapi.ProblemUploadIncomplete, "sent nothing for 100ms after 3 bytes")
}

// The client is not told to send, and the volume is not left locked.
func TestUploadWithoutAnAgent(t *testing.T) {
	t.Parallel()
	c := start(t, setup{server: server.Options{GatewayTimeout: 100 * time.Millisecond}})
	c.idleVolumeV1(c)
	c.wantProblem(c.beginUpload("Expect: 100-continue\r\n", "")(), openapi.ProblemStoreUnreachable, "file:///srv/volumes in an agent's --job-store")
	if jobs := get[openapi.JobList](c, "/v1/jobs").Items; len(jobs) != 1 || jobs[0].State != openapi.JobCancelled {
		t.Errorf("the jobs are %+v", jobs)
	}
}

func TestRefusedUploads(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := p.secured()
	alice := c.as(p, "alice", identity.RoleClient)
	alice.idleVolumeV1(c.as(p, "d1", identity.RoleDaemon))
	before := c.contents()
	c.wantProblem(c.as(p, "eve", identity.RoleClient).do(http.MethodPut, contentOfV1, "x"), openapi.ProblemForeignLog, "alice")
	c.wantProblem(alice.do(http.MethodPut, contentOfV1, "x", "If-Match", `"1"`), openapi.ProblemPreconditionFailed, "")
	c.wantProblem(alice.do(http.MethodPut, "/v1/volumes/v2/content", "x"), openapi.ProblemNotFound, "v2")
	for text, a := range map[string]answer{
		"body: is required":             alice.do(http.MethodPut, contentOfV1, ""),
		"Content-Encoding":              alice.do(http.MethodPut, contentOfV1, "x", "Content-Encoding", "gzip"),
		"Content-Range":                 alice.do(http.MethodPut, contentOfV1, "x", "Content-Range", "bytes 1-1/2"),
		"curl -T":                       alice.do(http.MethodPut, contentOfV1, "x", "Content-Type", "multipart/form-data; boundary=b"),
		"size_bytes: needs create=true": alice.do(http.MethodPut, contentOfV1+"?size_bytes=4096", "x"),
		"format":                        alice.do(http.MethodPut, contentOfV1+"?format=qcow2", "x"),
		"upload: is not for the kind":   alice.do(http.MethodPost, "/v1/jobs", `{"kind":"check","volume":"v1","upload":{}}`),
	} {
		c.wantProblem(a, openapi.ProblemInvalidRequest, text)
	}
	c.unchanged(before)
}

type zeroes struct{}

func (zeroes) Read(p []byte) (int, error) { clear(p); return len(p), nil }

// The test is not parallel, because it counts the allocations of the whole process.
func TestUploadIsNotKeptInMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("sends a large upload")
	}
	const size = 256 << 20
	c := start(t, setup{server: server.Options{GatewayTimeout: time.Minute}})
	c.idleVolumeV1(c)
	got := make(chan int64, 1)
	c.importAsAgent(func(s *transfer.Stream) error {
		n, err := io.Copy(io.Discard, s)
		got <- n
		return err
	})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodPut, c.url+contentOfV1, io.LimitReader(zeroes{}, size))
	rsp, err := c.http.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer rsp.Body.Close()
	if runtime.ReadMemStats(&after); rsp.StatusCode != http.StatusOK || <-got != size || after.TotalAlloc-before.TotalAlloc > size/2 {
		t.Errorf("%s, and %d bytes were allocated for %d", rsp.Status, after.TotalAlloc-before.TotalAlloc, size)
	}
}

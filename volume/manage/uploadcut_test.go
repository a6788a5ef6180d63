package manage_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// cutUpload sends half of an image to the server at an address, and calls cut when the import has
// begun to change the disk. It returns the client's error.
func (d *disk) cutUpload(t *testing.T, url string, image []byte, cut func()) error {
	t.Helper()
	from, to := io.Pipe()
	defer to.Close()
	client, ended := overHTTPAt(t, url), make(chan error, 1)
	go func() {
		ended <- errorOf(client.Upload(t.Context(), d.name, from, apiclient.UploadOptions{Replace: true, Length: int64(len(image))}))
		_ = from.Close() // it never fails
	}()
	if _, err := to.Write(image[:len(image)/2]); err != nil {
		t.Fatalf("the upload has ended early: %v", <-ended)
	}
	await.Until(t, "the mark of the import", func() bool { return get(d.Find(t.Context(), d.name))(t).UnfinishedImport != nil })
	cut()
	return <-ended
}

// wantRepeatable checks a volume after a broken upload, and repeats the upload.
func (d *disk) wantRepeatable(t *testing.T, image []byte) {
	t.Helper()
	wantUploadProblem(t, "the job", d.lastJob(), openapi.ProblemUploadIncomplete, "is not served")
	if get(d.Find(t.Context(), d.name))(t).UnfinishedImport == nil {
		t.Error("the volume's record does not show the unfinished import")
	}
	wantKind(t, "serve", d.serveError(), manage.ErrUnfinished) // a lock would make the gateway wait
	get(d.upload(image, apiclient.UploadOptions{}))(t)
	d.wantContents(image)
}

func TestServerStopsDuringAnUpload(t *testing.T) {
	t.Parallel()
	d, image := newDisk(t, small(8<<20)), randomBytes(1, 8<<20)
	d.fill(1, 0, 8<<20)
	url, stop := sharedCluster.AddServer(t)
	if err := d.cutUpload(t, url, image, stop); !openapi.IsProblem(err, openapi.ProblemUnavailable) && !openapi.IsProblem(err, openapi.ProblemUploadIncomplete) {
		t.Errorf("the upload: %v", err)
	}
	d.wantRepeatable(t, image)
}

// For the agent, this is also how the death of the server looks.
func TestConnectionToTheAgentBreaksDuringAnUpload(t *testing.T) { // not parallel: see agentFor
	o, image := inFolder(t, 8<<20), randomBytes(1, 8<<20)
	d := newDisk(t, o)
	d.fill(1, 0, 8<<20)
	line, cut := context.WithCancel(t.Context())
	defer cut()
	agentAt(t, withTransfersUntil(line, t), o.Store)
	wantUploadProblem(t, "the upload", d.cutUpload(t, api, image, cut), openapi.ProblemUploadIncomplete, "is not served")
	d.wantRepeatable(t, image)
}

// withTransfersUntil returns the address of an API for an agent. The connections of the transfers
// that the agent accepts before ctx ends break when ctx ends.
func withTransfersUntil(ctx context.Context, t *testing.T) string {
	t.Helper()
	var relays sync.WaitGroup
	forward := httputil.NewSingleHostReverseProxy(get(url.Parse(api))(t))
	forward.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var claim openapi.ClaimTransferRequest
		if r.URL.Path == "/v1/transfer-claims" && ctx.Err() == nil && json.Unmarshal(body, &claim) == nil && claim.Accept != nil && r.Header.Get("Graven-Job") != "" {
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Error(err)
				return
			}
			agent := claim.Accept.Address
			relays.Go(func() { relayUntil(ctx, ln, agent) })
			claim.Accept.Address = ln.Addr().String()
			body, _ = json.Marshal(claim)
		}
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(func() { proxy.Close(); relays.Wait() })
	return proxy.URL
}

// relayUntil forwards one connection to an address until ctx ends.
func relayUntil(ctx context.Context, ln net.Listener, address string) {
	context.AfterFunc(ctx, func() { _ = ln.Close() })
	near, err := ln.Accept()
	if err != nil {
		return
	}
	defer near.Close()
	far, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer far.Close()
	go func() { _, _ = io.Copy(far, near) }()
	go func() { _, _ = io.Copy(near, far) }()
	<-ctx.Done()
}

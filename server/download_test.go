package server_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/test/controlplane"
)

const (
	contentOfB = "/v1/volumes/v1/snapshots/b/content"
	asAgent    = `"daemon_id":"d1","stores":["file:///srv"]`
)

// withSnapshots creates the volume v1 of 1 GiB with the snapshots a and b, and returns how its gateway names itself in a claim.
func (c *cluster) withSnapshots(daemon *cluster) string {
	c.t.Helper()
	daemon.do(http.MethodPut, "/v1/daemons/d1", body("transports", ""))
	w := c.servedVolume("v1")
	c.serveSnapshots("v1", w)
	for _, name := range []string{"a", "b"} {
		a := c.step(http.MethodPost, "/v1/volumes/v1/snapshots", `{"name":"`+name+`"}`)
		if a.status != http.StatusCreated {
			c.t.Fatalf("snapshot: %d %s", a.status, a.body)
		}
	}
	return fmt.Sprintf(`"volume_id":%q,"writer_id":%q`, get[openapi.Volume](c, "/v1/volumes/v1").VolumeID, w.WriterID)
}

func (c *cluster) claimTransfer(members string, headers ...string) (offer openapi.TransferClaim) {
	a, err := c.try(http.MethodPost, "/v1/transfer-claims", "{"+members+"}", headers...)
	if err == nil && json.Unmarshal(a.body, &offer) != nil || err == nil && a.status != http.StatusOK {
		c.t.Errorf("claim a transfer: %d %s", a.status, a.body)
	}
	return offer
}

func acceptance(who, transferID, address, key string) string {
	return fmt.Sprintf(`%s,"accept":{"transfer_id":%q,"address":%q,"key":%q}`, who, transferID, address, key)
}

// takeTransfer accepts the next transfer in the background, and calls use with the server's connection.
func (c *cluster) takeTransfer(who string, use func(*transfer.Stream), headers ...string) {
	done := make(chan struct{})
	c.t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		for c.t.Context().Err() == nil {
			offer := c.claimTransfer(who+`,"wait_seconds":20`, headers...)
			key, _ := transfer.NewKey()
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				c.t.Error(err)
				return
			}
			if offer.TransferID == "" || c.claimTransfer(acceptance(who, offer.TransferID, ln.Addr().String(), key.Name), headers...).TransferID == "" {
				_ = ln.Close()
				continue
			}
			if s, err := key.Accept(c.t.Context(), ln, offer.Key, time.Minute); err == nil {
				defer s.Close()
				use(s)
			}
			return
		}
	}()
}

// sending returns an owner that sends a text, and then the end mark unless it is to break off.
func sending(text string, whole bool) func(*transfer.Stream) {
	return func(s *transfer.Stream) {
		_, _ = s.Request()
		if _, _ = io.WriteString(s, text); whole {
			_ = s.End()
		}
	}
}

func (c *cluster) wantProblem(a answer, want openapi.ProblemType, text string) {
	c.t.Helper()
	if a.status < http.StatusBadRequest || a.problem(c.t).Type != want || !strings.Contains(a.problem(c.t).Detail, text) {
		c.t.Errorf("%d %.300s, want %s with %q", a.status, a.body, want, text)
	}
}

func TestDownloadRanges(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.withSnapshots(c)
	etag := c.do(http.MethodHead, contentOfB, "").header.Get("ETag")
	for _, one := range []struct{ ranges, ifRange, want string }{
		{"", "", "200  1073741824"},
		{"bytes=1-2", "", "206 bytes 1-2/1073741824 2"},
		{"bytes=1-2", etag, "206 bytes 1-2/1073741824 2"},
		{"bytes=1-2", `"another snapshot"`, "200  1073741824"},
		{"bytes=1073741820-", "", "206 bytes 1073741820-1073741823/1073741824 4"},
		{"bytes=1073741820-99999999999999999999", "", "206 bytes 1073741820-1073741823/1073741824 4"},
		{"bytes=-3", "", "206 bytes 1073741821-1073741823/1073741824 3"},
		{"bytes=-2000000000", "", "206 bytes 0-1073741823/1073741824 1073741824"},
		{"bytes=2-1", "", "200  1073741824"},
		{"bytes=0-1,4-5", "", "200  1073741824"},
		{"bytes=-", "", "200  1073741824"},
		{"bytes=1073741824-", "", "416 bytes */1073741824"},
		{"bytes=-0", "", "416 bytes */1073741824"},
	} {
		a := c.do(http.MethodHead, contentOfB, "", "Range", one.ranges, "If-Range", one.ifRange)
		if got := fmt.Sprint(a.status, " ", a.header.Get("Content-Range"), " ", a.header.Get("Content-Length")); !strings.HasPrefix(got, one.want) {
			t.Errorf("%q if %q: %s, want %s", one.ranges, one.ifRange, got, one.want)
		}
	}
}

func TestBadDownloads(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.withSnapshots(c)
	hasty := c.beside(controlplane.Options{Server: server.Options{GatewayTimeout: 100 * time.Millisecond}})
	for path, want := range map[string]struct {
		problem openapi.ProblemType
		text    string
	}{
		"v2/snapshots/b/content":                     {openapi.ProblemNotFound, "v2"},
		"v1/snapshots/c/content":                     {openapi.ProblemNotFound, "v1@c"},
		"v1/snapshots/b/changes?since=c":             {openapi.ProblemNotFound, "v1@c"},
		"v1/snapshots/b/content?since=a":             {openapi.ProblemInvalidRequest, "needs format=diff"},
		"v1/snapshots/b/content?format=qcow2":        {openapi.ProblemInvalidRequest, "format"},
		"v1/snapshots/a/content?format=diff&since=b": {openapi.ProblemInvalidRequest, "older than a"},
		"v1/snapshots/b/changes?since=b":             {openapi.ProblemInvalidRequest, "older than b"},
		"v1/snapshots/b/changes?continue=NDA5Ng":     {openapi.ProblemInvalidRequest, "same snapshots"},
		"v1/snapshots/b/content":                     {openapi.ProblemStoreUnreachable, "file:///srv/volumes in an agent's --job-store"},
	} {
		c.wantProblem(hasty.do(http.MethodGet, "/v1/volumes/"+path, ""), want.problem, want.text)
	}
}

// The owners wait at another server than the client.
func TestDownloadFailsOver(t *testing.T) {
	t.Parallel()
	c := start(t, setup{server: server.Options{GatewayTimeout: 4 * time.Minute}})
	gateway, other := c.withSnapshots(c), c.beside(controlplane.Options{})
	other.takeTransfer(asAgent, func(s *transfer.Stream) {
		_, _ = s.Request()
		_ = s.Fail(transfer.Failure{Detail: "not mounted"})
		other.takeTransfer(gateway, sending("abc", true))
	})
	if a := c.do(http.MethodGet, contentOfB, "", "Range", "bytes=5-7"); a.status != http.StatusPartialContent || string(a.body) != "abc" {
		t.Errorf("%d %s", a.status, a.body)
	}
}

func TestCutOffDiffIsNoAnswer(t *testing.T) {
	t.Parallel()
	c := start(t, setup{server: server.Options{GatewayTimeout: 4 * time.Minute}})
	c.withSnapshots(c)
	c.takeTransfer(asAgent, sending(strings.Repeat("x", 1<<20), false))
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, c.url+contentOfB+"?format=diff", nil)
	rsp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer rsp.Body.Close()
	if n, err := io.Copy(io.Discard, rsp.Body); rsp.StatusCode != http.StatusOK || err == nil {
		t.Errorf("%s with %d bytes and %v, want a broken connection", rsp.Status, n, err)
	}
}

func TestRightsOfDownloads(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := start(t, setup{server: server.Options{Identities: p.who, TLS: p.config(), GatewayTimeout: 4 * time.Minute}})
	c.url = strings.Replace(c.url, "http:", "https:", 1)
	alice, eve, d1 := c.as(p, "alice", identity.RoleClient), c.as(p, "eve", identity.RoleClient), c.as(p, "d1", identity.RoleDaemon)
	gateway := alice.withSnapshots(d1)
	for _, path := range []string{contentOfB, "/v1/volumes/v1/snapshots/b/changes"} {
		c.wantProblem(eve.do(http.MethodGet, path, ""), openapi.ProblemForeignLog, "alice")
	}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r, _ := http.NewRequestWithContext(ctx, http.MethodGet, c.url+contentOfB+"?format=diff", nil)
	got := make(chan string, 1)
	go func() {
		defer close(got)
		if rsp, err := alice.http.Do(r); err == nil {
			defer rsp.Body.Close()
			text, _ := io.ReadAll(rsp.Body)
			got <- string(text)
		}
	}()
	offer := d1.claimTransfer(asAgent + `,"wait_seconds":30`)
	if offer.TransferID == "" {
		t.Fatal("the agent has got no offer")
	}
	for name, other := range map[string]struct {
		as  *cluster
		who string
	}{
		"another client as the gateway":   {eve, gateway},
		"another client as the agent":     {eve, asAgent},
		"another daemon as the agent":     {c.as(p, "d9", identity.RoleDaemon), asAgent},
		"a former gateway":                {alice, gateway[:strings.LastIndex(gateway, ":")] + `:"w0"`},
		"an agent that lacks the store":   {d1, `"daemon_id":"d1"`},
		"an agent with a similar store":   {d1, `"daemon_id":"d1","stores":["file:///srv/vol"]`},
		"an agent with a store below":     {d1, `"daemon_id":"d1","stores":["file:///srv/volumes/a"]`},
		"an agent with a similar bucket":  {d1, `"daemon_id":"d1","stores":["s3://srv/srv"]`},
		"a caller that says nothing more": {alice, `"stores":["file:///srv"]`},
	} {
		accept := acceptance(other.who, offer.TransferID, "127.0.0.1:1", strings.Repeat("0", 64))
		if other.as.claimTransfer(other.who).TransferID != "" || other.as.claimTransfer(accept).TransferID != "" {
			t.Fatalf("%s has got the download", name)
		}
	}
	alice.takeTransfer(gateway, sending("abc", true))
	if text := <-got; text != "abc" {
		t.Errorf("downloaded %q", text)
	}
}

// Over HTTP/1.0, a body without a length ends with its connection, whether it is whole or not.
func TestDiffNeedsHTTP11(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	conn, err := net.Dial("tcp", strings.TrimPrefix(c.url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, _ = fmt.Fprintf(conn, "GET %s?format=diff HTTP/1.0\r\nHost: %s\r\n\r\n", contentOfB, conn.RemoteAddr())
	if got, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(got), "HTTP/1.0 400") || !strings.Contains(string(got), "proxy_http_version 1.1") {
		t.Errorf("%s, %v", got, err)
	}
}

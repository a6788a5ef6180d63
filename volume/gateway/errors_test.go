package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/gateway/control"
)

// A guest hears only of errors that waiting doesn't cure. For all others the connection ends, and the client repeats its
// requests.
func TestNBDCode(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		err    error
		code   nbd.Code
		hangUp bool
	}{
		{volume.ErrFull, nbd.ErrNoSpace, false},
		{volume.ErrDamaged, nbd.ErrIO, false},
		{volume.ErrRange, nbd.ErrInvalid, false},
		{errors.New("unknown"), nbd.ErrIO, false},
		{volume.ErrClosed, nbd.OK, true},
		{context.Canceled, nbd.OK, true},
		{&replog.NoQuorumError{}, nbd.OK, true},
		{rdmaio.ErrLane, nbd.OK, true}, // a log that must use RDMA, and whose daemons have lost it
	} {
		if code, hangUp := NBDCode(fmt.Errorf("replica r1: %w", c.err)); code != c.code || hangUp != c.hangUp {
			t.Errorf("%v: %v, %v", c.err, code, hangUp)
		}
	}
}

// The hint names an object's file, or its key in S3, as other programs want it.
func TestObjectPlace(t *testing.T) {
	t.Parallel()
	for store, want := range map[string]string{
		"file:///srv/my%20volumes":                                  "/srv/my volumes/id/c/1",
		"s3://volumes/a%20b/c?endpoint=https://s3.example&region=r": "s3://volumes/a b/c/id/c/1",
		"s3://volumes": "s3://volumes/id/c/1",
	} {
		if got := ObjectPlace(store, "id/c/1"); got != want {
			t.Errorf("%s: %s, want %s", store, got, want)
		}
	}
}

// The other gateway's lease can end between the refusal and the look at the volume.
func TestInUseAdvice(t *testing.T) {
	t.Parallel()
	other, command := &openapi.Writer{Name: control.GatewayName}, &openapi.Writer{Name: apicall.CommandWriter}
	refusal := &openapi.ProblemError{Problem: openapi.Problem{Type: openapi.ProblemLogInUse, Detail: "the server's reason", Writer: other}}
	for _, c := range []struct {
		mode           Mode
		leased         *openapi.Writer
		reason, advice string
	}{
		{Command, other, "is served by", "wait until its lease expires"},
		{serve, other, "is served by", "wait until its lease expires; if its host is gone, add --takeover"},
		{Command, command, "another command", apicall.AwaitCommand},
		{serve, command, "is in use by a command", "wait until that command has ended; if it has crashed, wait until its lease expires; if its host is gone, add --takeover"},
		{Command, nil, refusal.Problem.Detail, "repeat the command"},
		{serve, nil, refusal.Problem.Detail, "repeat the command; if its host is gone, add --takeover"},
	} {
		v := openapi.Volume{Name: "v1", VolumeID: "00000000-0000-4000-8000-000000000001"}
		v.Log.Writer = c.leased
		web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(v) }))
		t.Cleanup(web.Close)
		api, err := openapi.NewClientWithResponses(web.URL)
		if err != nil {
			t.Fatal(err)
		}
		g := Gateway{Cluster: &Cluster{API: api}, Record: v, o: Options{Mode: c.mode}}
		err = g.inUse(t.Context(), refusal)
		hint := fault.Hint(err, func(error) string { return "" })
		if !errors.Is(err, ErrInUse) || !strings.Contains(err.Error(), c.reason) || !strings.HasSuffix(hint, c.advice) {
			t.Errorf("%v, with the hint %q; want %q and %q", err, hint, c.reason, c.advice)
		}
	}
}

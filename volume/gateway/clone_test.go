package gateway

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
)

// The origin is deleted while the first gateway of its clone looks for its checkpoint.
func TestOriginDeletedMeanwhile(t *testing.T) {
	t.Parallel()
	v := openapi.Volume{Name: "v1", VolumeID: "00000000-0000-4000-8000-000000000001"}
	v.ClonedFrom = &openapi.ClonedFrom{VolumeID: "00000000-0000-4000-8000-000000000009", SnapshotID: "00000000-0000-4000-8000-000000000002", Held: true}
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, v.ClonedFrom.VolumeID) {
			v.ClonedFrom.Retired = &openapi.RetiredVolume{Checkpoint: "last"}
			w.Header().Set("Content-Type", openapi.ProblemMediaType)
			w.WriteHeader(http.StatusNotFound)
			_ = json.NewEncoder(w).Encode(openapi.Problem{Type: openapi.ProblemNotFound, Title: "t", Status: http.StatusNotFound})
			return
		}
		_ = json.NewEncoder(w).Encode(v)
	}))
	defer web.Close()
	api, err := openapi.NewClientWithResponses(web.URL)
	if err != nil {
		t.Fatal(err)
	}
	g := Gateway{Cluster: &Cluster{API: api}, Record: v}
	if o, err := g.origin(t.Context()); err != nil || o.Checkpoint != "last" {
		t.Errorf("%+v, %v", o, err)
	}
}

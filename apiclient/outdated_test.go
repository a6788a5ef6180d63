package apiclient

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestOutdatedServerIsNamed(t *testing.T) {
	t.Parallel()
	path := openapi.Problem{Type: openapi.ProblemNotFound, Status: 404, Detail: "the API has no such path"}
	member := openapi.Problem{
		Type: openapi.ProblemInvalidRequest, Status: 400,
		Fields: []openapi.FieldProblem{{Name: "x", Rule: "is not a known field"}},
	}
	for _, one := range []struct {
		version string
		refusal openapi.Problem
		named   bool
	}{
		{"0.11.0", member, true},
		{"0.11.0+1250.g826dd26", path, true},
		{"453564f", member, true},
		{"0.11.0", openapi.Problem{Type: openapi.ProblemNotFound, Status: 404, Detail: "no such volume"}, false},
		{"0.12.0", member, false},
		{"0.13.0", path, false},
	} {
		old := serve(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/status" {
				_ = json.NewEncoder(w).Encode(openapi.Status{Version: one.version})
				return
			}
			w.Header().Set("Content-Type", openapi.ProblemMediaType)
			w.WriteHeader(int(one.refusal.Status))
			_ = json.NewEncoder(w).Encode(one.refusal)
		})
		_, err := NewJobs(client(t, Options{}, old).API()).Get(t.Context(), "id")
		if !openapi.IsProblem(err, one.refusal.Type) || strings.Contains(err.Error(), "needs 0.12.0") != one.named {
			t.Errorf("%s: %v", one.version, err)
		}
	}
}

package volumecmd

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

// fenceAt runs the fence agent against an API that answers each request with fail, until fail returns
// false. It returns the exit status, and the number of clients that were changed.
func fenceAt(t *testing.T, input string, fail func(http.ResponseWriter) bool) (status int, changes int32) {
	t.Helper()
	var changed atomic.Int32
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch clients := (&openapi.VolumeClients{}); {
		case fail(w):
		case r.Method == http.MethodGet:
			v := openapi.Volume{Name: "v1", VolumeID: "id", Publication: &openapi.Publication{}, Clients: clients}
			cmdtest.AnswerJSON(w, http.StatusOK, v)
		default:
			changed.Add(1)
			cmdtest.AnswerJSON(w, http.StatusOK, clients)
		}
	}))
	defer api.Close()
	input = "volumes=v1\nplug=h2\nnodes=h2\n" + input
	streams := ui.Streams{In: strings.NewReader(input), Out: t.Output(), Err: t.Output()}
	status = cmdtest.Command(NewFence).Run(t.Context(), []string{"fence-agent", "--api", api.URL}, streams)
	return status, changed.Load()
}

func TestFenceWaitsForTheAPI(t *testing.T) {
	t.Parallel()
	for name, answer := range map[string]func(http.ResponseWriter){
		"no answer":      func(http.ResponseWriter) { panic(http.ErrAbortHandler) },
		"not ready":      cmdtest.Problem(http.StatusServiceUnavailable, openapi.ProblemUnavailable),
		"behind a proxy": func(w http.ResponseWriter) { w.WriteHeader(http.StatusBadGateway) },
	} {
		for action, want := range map[string]int32{"on": 1, "off": 1, "monitor": 0, "status": 0} {
			t.Run(name+"/"+action, func(t *testing.T) {
				t.Parallel()
				var requests atomic.Int32
				status, changes := fenceAt(t, "action="+action, func(w http.ResponseWriter) bool {
					n := requests.Add(1)
					if n == 1 || n == 4 { // the fourth is the change
						answer(w)
					}
					return n == 1 || n == 4
				})
				if status != ui.ExitOK || changes != want {
					t.Errorf("exit status %d after %d changes, want 0 after %d", status, changes, want)
				}
			})
		}
	}
}

func TestFenceGivesUp(t *testing.T) {
	t.Parallel()
	for input, answer := range map[string]func(http.ResponseWriter){
		"login_timeout=1":    cmdtest.Problem(http.StatusServiceUnavailable, openapi.ProblemUnavailable),
		"login_timeout=9999": cmdtest.Problem(http.StatusNotFound, openapi.ProblemNotFound),
		"login_timeout=soon": nil,
	} {
		status, changes := fenceAt(t, "action=on\n"+input, func(w http.ResponseWriter) bool {
			if answer != nil {
				answer(w)
			}
			return answer != nil
		})
		if status == ui.ExitOK || changes != 0 {
			t.Errorf("%s: exit status %d after %d changes", input, status, changes)
		}
	}
}

func TestFenceFailsWhileTheNodeMayWriteUnderAnotherName(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		writer, nodes string
		fences        bool
	}{{"h1", "h1,h2", true}, {"h2.site", "h1,h2,h2.site", false}, {"10.0.0.2", "h1,h2", false}} {
		for _, earlier := range [][]openapi.VolumeClient{nil, {{Name: "h2", State: openapi.ClientEvicted}}} {
			clients := &openapi.VolumeClients{
				Items: append(earlier, openapi.VolumeClient{Name: c.writer, State: openapi.ClientWriter}),
			}
			v := openapi.Volume{Name: "v1", VolumeID: "id", Publication: &openapi.Publication{}, Clients: clients}
			isFirst := true
			status, _ := fenceAt(t, "action=off\nnodes="+c.nodes, func(w http.ResponseWriter) bool {
				if !isFirst {
					return false
				}
				isFirst = false
				cmdtest.AnswerJSON(w, http.StatusOK, v)
				return true
			})
			if (status == ui.ExitOK) != c.fences {
				t.Errorf("%+v, after the evictions %v: exit status %d", c, earlier, status)
			}
		}
	}
}

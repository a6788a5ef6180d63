package volumecmd

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

// retireServer has the volume v1. What it answers to the deletion follows from its clones as they are, which may have changed since v1 was shown.
type retireServer struct {
	shown, now []openapi.Clone
	got        []string // requests
}

func (s *retireServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/v1/jobs" {
		cmdtest.Problem(http.StatusNotFound, openapi.ProblemNotFound)(w)
		return
	}
	v := newSnapshotServer().volume
	v.State, v.SnapshotCount, v.Clones = openapi.VolumeIdle, 0, s.shown
	s.shown = s.now
	if r.Method == http.MethodGet {
		cmdtest.AnswerJSON(w, http.StatusOK, v)
		return
	}
	held, waits := 0, 0
	for _, c := range s.now {
		if c.Held {
			held++
		} else {
			waits++
		}
	}
	retires := strings.HasSuffix(r.URL.Path, "/retire")
	s.got = append(s.got, map[bool]string{true: "retire", false: "delete"}[retires])
	switch {
	case retires && (held == 0 || waits > 0), !retires && held+waits > 0:
		cmdtest.Problem(http.StatusConflict, openapi.ProblemConflict)(w)
	case retires:
		cmdtest.AnswerJSON(w, http.StatusOK, openapi.RetiredVolume{Clones: []string{}})
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}

// Clones come, go and get their snapshots while their volume is being deleted. The command does what fits, or says what is to be done first.
func TestDeleteWhileClonesChange(t *testing.T) {
	t.Parallel()
	held, waits := []openapi.Clone{{Name: "v2", Held: true}}, []openapi.Clone{{Name: "v2"}}
	for name, c := range map[string]struct {
		shown, now []openapi.Clone
		status     int
		want, got  string
	}{
		"the last clone is gone":         {held, nil, ui.ExitFailed, "repeat the command", "retire"},
		"a clone has come":               {nil, held, ui.ExitOK, "removed v1", "delete retire"},
		"a clone waits for its snapshot": {waits, waits, ui.ExitFailed, "`graven volume serve v2` makes its disk, and `graven volume rm v2` deletes it", "delete retire"},
		"and nobody knew":                {nil, waits, ui.ExitFailed, "`graven volume serve v2` makes its disk, and `graven volume rm v2` deletes it", "delete retire"},
	} {
		s := &retireServer{shown: c.shown, now: c.now}
		web := httptest.NewServer(s)
		var out bytes.Buffer
		status := cmdtest.Command(New).Run(context.Background(), []string{"volume", "rm", "v1", "--yes", "--keep-objects", "--api", web.URL}, ui.Streams{In: strings.NewReader(""), Out: &out, Err: &out})
		web.Close()
		if said, got := cmdtest.Squeezed(out.String()), strings.Join(s.got, " "); status != c.status || !strings.Contains(said, c.want) || got != c.got {
			t.Errorf("%s: %d, requested %s\n%s\nwant %d, %s, %s", name, status, got, said, c.status, c.got, c.want)
		}
	}
}

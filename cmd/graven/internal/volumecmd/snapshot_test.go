package volumecmd

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

var at = time.Date(2026, 11, 3, 10, 0, 0, 0, time.UTC)

// snapshotServer is an API server with the served volume v1, which has a snapshot. What would change something is refused with problem.
type snapshotServer struct {
	volume  openapi.Volume
	problem openapi.ProblemType
	got     []string
}

func newSnapshotServer() *snapshotServer {
	return &snapshotServer{volume: openapi.Volume{
		VolumeID: "00000000-0000-4000-8000-000000000001", Name: "v1", State: openapi.VolumeServed, SizeBytes: 1 << 30, SnapshotCount: 1, CreatedAt: at,
		Stores: []openapi.VolumeStore{{URL: "file:///srv"}}, Report: &openapi.VolumeReport{At: at, FormatVersion: format.Version2},
		Log: openapi.Log{Name: "v-1", Writer: &openapi.Writer{Name: "volume serve", Host: "h1", PID: 7, Since: at}},
	}}
}

func (s *snapshotServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	one := openapi.Snapshot{SnapshotID: "00000000-0000-4000-8000-000000000002", Name: "monday", CreatedAt: at, SizeBytes: 1 << 30, AloneBytes: 4096}
	path, found := strings.CutPrefix(r.URL.Path, "/v1/volumes")
	of := strings.NewReplacer("/"+s.volume.VolumeID, "", "/v1", "").Replace(path)
	switch {
	case !found || strings.HasPrefix(path, "/v2"):
		cmdtest.Problem(http.StatusNotFound, openapi.ProblemNotFound)(w)
	case r.Method != http.MethodGet:
		s.got = append(s.got, r.Method+" "+of)
		switch {
		case s.problem != "":
			cmdtest.Problem(http.StatusConflict, s.problem)(w)
		case of == "/resize":
			w.WriteHeader(http.StatusNoContent)
		case r.Method == http.MethodPost:
			cmdtest.AnswerJSON(w, http.StatusCreated, one)
		default:
			w.WriteHeader(http.StatusNoContent)
		}
	case path == "":
		cmdtest.AnswerJSON(w, http.StatusOK, openapi.VolumeList{Items: []openapi.Volume{s.volume}})
	case of == "/snapshots":
		cmdtest.AnswerJSON(w, http.StatusOK, openapi.SnapshotList{Items: []openapi.Snapshot{one}})
	default:
		cmdtest.AnswerJSON(w, http.StatusOK, s.volume)
	}
}

// graven runs a command, and returns its exit status and all it has said.
func (s *snapshotServer) graven(t *testing.T, args ...string) (status int, said string) {
	t.Helper()
	web := httptest.NewServer(s)
	defer web.Close()
	var out bytes.Buffer
	args = append(slices.Clone(args), "--api", web.URL)
	status = cmdtest.Command(New).Run(context.Background(), args, ui.Streams{In: strings.NewReader(""), Out: &out, Err: &out})
	return status, cmdtest.Squeezed(out.String())
}

// While a gateway serves the volume, the API does the work.
func TestSnapshotCommands(t *testing.T) {
	t.Parallel()
	s := newSnapshotServer()
	for _, c := range []struct{ line, want string }{
		{"volume snapshot create v1@monday", "snapshot v1@monday"},
		{"volume snapshot create v1@monday -o json", `"snapshot_id": "00000000-0000-4000-8000-000000000002"`},
		{"volume snapshot ls v1", "SNAPSHOT CREATED SIZE FREES FROZEN\nv1@monday 2026-11-03 10:00:00Z 1 GiB 4 KiB no"},
		{"volume snapshot ls v1 -o json", `"alone_bytes": 4096`},
		{"volume snapshot rm v1@monday", "removed v1@monday"},
		{"volume snapshot rm v1@00000000-0000-4000-8000-000000000002 -o json", `"v1@monday"`},
		{"volume show v1", "\nsnapshots 1\n"},
		{"volume rm v1 --yes --snapshots --keep-objects", "removed v1"},
	} {
		if status, said := s.graven(t, strings.Split(c.line, " ")...); status != 0 || !strings.Contains(said, c.want) {
			t.Errorf("%s: %d\n%s\nwant %s", c.line, status, said, c.want)
		}
	}
	want := "POST /snapshots, POST /snapshots, DELETE /snapshots/00000000-0000-4000-8000-000000000002, DELETE /snapshots/00000000-0000-4000-8000-000000000002, DELETE , DELETE "
	if got := strings.Join(s.got, ", "); got != want {
		t.Errorf("requested\n%s, want\n%s", got, want)
	}
}

// Whatever is typed wrong, or can't be done, is answered with what to do.
func TestSnapshotErrors(t *testing.T) {
	t.Parallel()
	old := newSnapshotServer()
	old.volume.Report.FormatVersion = 1
	for _, c := range []struct {
		line    string
		problem openapi.ProblemType
		status  int
		want    string
	}{
		{"snapshot create", "", ui.ExitUsage, "VOLUME@SNAPSHOT is missing"},
		{"snapshot create v1", "", ui.ExitUsage, "such as v1@monday"},
		{"snapshot create v1@", "", ui.ExitUsage, "has no name after the @"},
		{"snapshot create @x", "", ui.ExitUsage, "names no volume"},
		{"snapshot create v1@a/b", "", ui.ExitUsage, "can't be a snapshot's name"},
		{"snapshot create v1@a@b", "", ui.ExitUsage, "can't be a snapshot's name"},
		{"snapshot create v1@00000000-0000-4000-8000-000000000002", "", ui.ExitUsage, "have IDs of this form"},
		{"snapshot create v2@a", "", ui.ExitFailed, "`graven volume ls` lists the volumes"},
		{"snapshot create v1@a", openapi.ProblemNameTaken, ui.ExitFailed, "`graven volume snapshot rm v1@a`"},
		{"snapshot create v1@a", openapi.ProblemGatewaySilent, ui.ExitFailed, "if the gateway has crashed"},
		{"snapshot ls v1@monday", "", ui.ExitUsage, "name only its volume, v1"},
		{"snapshot rm", "", ui.ExitUsage, "VOLUME@SNAPSHOT is missing"},
		{"snapshot rm v1@monday v1@tuesday", "", ui.ExitFailed, "`graven volume snapshot ls v1` lists them"},
		{"snapshot rm v1@monday v1", "", ui.ExitUsage, "such as v1@monday"},
		{"snapshot rollback v1@monday --yes", "", ui.ExitFailed, "served by volume serve (process 7 on h1)"},
		{"snapshot rollback v1@monday --yes", "", ui.ExitFailed, "hint: stop the guest, then that gateway"},
		{"rm v1 --yes", "", ui.ExitFailed, "add --snapshots"},
		{"snapshots", "", ui.ExitUsage, "did you mean snapshot?"},
	} {
		s := newSnapshotServer()
		s.problem = c.problem
		if status, said := s.graven(t, append([]string{"volume"}, strings.Fields(c.line)...)...); status != c.status || !strings.Contains(said, c.want) {
			t.Errorf("%s: %d\n%s\nwant %d, %s", c.line, status, said, c.status, c.want)
		}
		if c.problem == "" && len(s.got) > 0 {
			t.Errorf("%s: requested %q", c.line, s.got)
		}
	}
	old.problem = openapi.ProblemConflict
	if _, said := old.graven(t, "volume", "snapshot", "create", "v1@a"); !strings.Contains(said, "has format 1") {
		t.Errorf("a volume of an old format: %s", said)
	}
	full := newSnapshotServer()
	full.volume.SnapshotCount, full.problem = volume.MaxSnapshots, openapi.ProblemConflict
	if _, said := full.graven(t, "volume", "snapshot", "create", "v1@a"); !strings.Contains(said, "delete some first") {
		t.Errorf("a volume with as many snapshots as it can have: %s", said)
	}
	idle := newSnapshotServer()
	idle.volume.State, idle.volume.Log.Writer = openapi.VolumeIdle, nil
	if status, said := idle.graven(t, "volume", "snapshot", "rollback", "v1@monday"); status != ui.ExitUsage || !strings.Contains(said, "--yes") {
		t.Errorf("a rollback that nobody has confirmed: %d, %s", status, said)
	}
}

package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

// Each flag that takes one of a few words completes them, in every command that has it.
func TestWordFlagsAreCompleted(t *testing.T) {
	t.Parallel()
	ui.VisitCommands(newRootCommand(&ui.App{}), func(c *cobra.Command) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if slices.Contains(ui.WordFlags, f.Name) && len(flagValues(c, f.Name)) == 0 {
				t.Errorf("%s: --%s has no values", c.CommandPath(), f.Name)
			}
		})
	})
}

func TestVolumesAndSnapshotsAreCompleted(t *testing.T) {
	t.Parallel()
	v1 := openapi.Volume{VolumeID: "00000000-0000-4000-8000-000000000001", Name: "v1", State: openapi.VolumeServed, SnapshotCount: 1}
	monday := openapi.Snapshot{SnapshotID: "00000000-0000-4000-8000-000000000002", Name: "monday"}
	mux := http.NewServeMux()
	for path, body := range map[string]any{
		"/v1/volumes":                  openapi.VolumeList{Items: []openapi.Volume{v1}},
		"/v1/volumes/{name}":           v1,
		"/v1/volumes/{name}/snapshots": openapi.SnapshotList{Items: []openapi.Snapshot{monday}},
	} {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) { cmdtest.AnswerJSON(w, http.StatusOK, body) })
	}
	web := httptest.NewServer(mux)
	defer web.Close()
	for line, want := range map[string]string{
		"volume snapshot rm v":               "v1@",
		"volume snapshot rm v1@":             "v1@monday",
		"volume snapshot rm v1@a v1@m":       "v1@monday",
		"volume snapshot ls ":                "v1",
		"volume create v2 --from=v1@":        "v1@monday",
		"volume export v1@":                  "v1@monday",
		"volume export v1@tuesday --from=m":  "monday",
		"volume export v1@tuesday --format=": "diff",
		"volume import ":                     "v1",
	} {
		var out strings.Builder
		words := strings.Split("__complete "+line, " ")
		status := run(t.Context(), slices.Insert(words, len(words)-1, "--api", web.URL), ui.Streams{Out: &out, Err: io.Discard})
		if status != ui.ExitOK || !slices.Contains(strings.Split(out.String(), "\n"), want) {
			t.Errorf("%q is completed with status %d and\n%swant %s", line, status, &out, want)
		}
	}
}

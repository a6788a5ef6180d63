package volumecmd

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// Whatever is typed wrong is answered with what to do.
func TestExportErrors(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		line   string
		status int
		want   string
	}{
		{"export", ui.ExitUsage, "VOLUME@SNAPSHOT is missing"},
		{"export v1", ui.ExitUsage, "such as v1@monday"},
		{"export v1@tuesday", ui.ExitFailed, "`graven volume snapshot ls v1` lists them"},
		{"export v1@monday --from v1@monday", ui.ExitUsage, "name an older one"},
		{"export v1@monday --from v2@sunday", ui.ExitUsage, "a snapshot of the same volume"},
		{"export v1@monday --from sunday", ui.ExitFailed, "has no snapshot sunday"},
		{"export v1@monday --from sunday --format raw", ui.ExitUsage, "leave out --from"},
		{"export v1@monday --format qcow2", ui.ExitUsage, "must be one of diff, raw"},
		{"export v1@monday --out /", ui.ExitFailed, "/ already exists"},
		{"export v1@monday --socket /nonexistent/v1", ui.ExitFailed, "run the command on that host"},
		{"import v1", ui.ExitFailed, "the standard input: it is empty"},
		{"import v2 x", ui.ExitFailed, "`graven volume ls` lists the volumes"},
		{"import v1 x --format ova", ui.ExitUsage, "must be one of "},
		{"export-diff", ui.ExitUsage, "did you mean export?"},
	} {
		if status, said := newSnapshotServer().graven(t, append([]string{"volume"}, strings.Fields(c.line)...)...); status != c.status || !strings.Contains(said, c.want) {
			t.Errorf("%s: %d\n%s\nwant %d, %s", c.line, status, said, c.status, c.want)
		}
	}
}

package volumecmd

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

// Whatever is typed wrong, or can't be done, is answered with what to do, and nothing is created.
func TestCloneErrors(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		line   string
		status int
		want   string
	}{
		{"create v2", ui.ExitUsage, "--size is missing"},
		{"create v2 --from v1", ui.ExitUsage, "write VOLUME@SNAPSHOT, such as v1@monday"},
		{"create v2 --from missing.img", ui.ExitUsage, "there is no file missing.img"},
		{"create v2 --from ./missing.img", ui.ExitFailed, "no such file"},
		{"create v2 --from v1@monday --store /srv", ui.ExitUsage, "in the store of the other volume"},
		{"create v2 --from v1@monday --size 512MiB", ui.ExitUsage, "can't begin smaller"},
		{"create v2 --from v1@monday --size 5000", ui.ExitUsage, "multiple of 4KiB"},
		{"create v2 --from v1@sunday", ui.ExitFailed, "`graven volume snapshot ls v1` lists them"},
		{"create v2 --from v2@monday", ui.ExitFailed, "`graven volume ls` lists the volumes"},
		{"show v1", ui.ExitOK, "\nclones v2\n"},
		{"show v1", ui.ExitOK, "\ncloned from v0@sunday\n"},
	} {
		s := newSnapshotServer()
		s.volume.Clones, s.volume.ClonedFrom = []openapi.Clone{{Name: "v2"}}, &openapi.ClonedFrom{VolumeID: s.volume.VolumeID, Volume: "v0", Snapshot: "sunday"}
		if status, said := s.graven(t, append([]string{"volume"}, strings.Fields(c.line)...)...); status != c.status || !strings.Contains(said, c.want) {
			t.Errorf("%s: %d\n%s\nwant %d, %s", c.line, status, said, c.status, c.want)
		}
		if len(s.got) > 0 {
			t.Errorf("%s: requested %q", c.line, s.got)
		}
	}
}

package volumecmd

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
)

// The copies of a volume are shown with what is wrong with them.
func TestCopiesAreShown(t *testing.T) {
	t.Parallel()
	s := newSnapshotServer()
	s.volume.Stores[0].URL, s.volume.Log.Epoch = apicall.ClusterStore, 3
	s.volume.Report.UncopiedBytes, s.volume.Report.UncopiedSeconds = 3<<30, 90
	s.volume.Copies = []openapi.VolumeCopy{
		{DaemonID: "d1", State: openapi.CopyOK, Complete: true, Bytes: 4 << 30, Damaged: 2},
		{DaemonID: "d2", State: openapi.CopyDown, Complete: true, AwaySeconds: 65.2, Bytes: 4 << 30},
		{DaemonID: "d3", State: openapi.CopyOK},
	}
	for line, want := range map[string][]string{
		"show v1": {"\nnot copied yet 3 GiB, for about 1m30s more\n", "\nd1 ok complete 4 GiB 2\nd2 down for 1m5s complete 4 GiB 0\nd3 ok incomplete - 0"},
		"ls":      {" disks of d1,d2(down),d3(incomplete)"},
	} {
		_, said := s.graven(t, append([]string{"volume"}, strings.Fields(line)...)...)
		for _, w := range want {
			if !strings.Contains(said, w) {
				t.Errorf("volume %s: %s\nlacks %q", line, said, w)
			}
		}
	}
	s.volume.Log.Epoch = 0
	if _, said := s.graven(t, "volume", "show", "v1"); !strings.Contains(said, "\nd3 ok new - 0") {
		t.Errorf("never served: %s", said)
	}
}

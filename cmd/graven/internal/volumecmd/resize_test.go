package volumecmd

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

func TestResizeErrors(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		args   string
		idle   bool
		status int
		want   string
	}{
		{"v1", false, ui.ExitUsage, "SIZE is missing"},
		{"v1 20", false, ui.ExitUsage, "has no unit: write 20GiB"},
		{"v1 -1", false, ui.ExitUsage, ""},
		{"v1 much", false, ui.ExitUsage, "must be a number of bytes"},
		{"v1 5000", false, ui.ExitUsage, "must be a multiple of 4KiB"},
		{"v1 17TiB", false, ui.ExitUsage, "4KiB to 16TiB"},
		{"v1 1GiB", false, ui.ExitOK, "has 1 GiB already"},
		{"v1 512MiB", false, ui.ExitFailed, "add --shrink"},
		{"v1 512MiB --shrink --yes", false, ui.ExitFailed, "served by volume serve (process 7 on h1)"},
		{"v1 512MiB --shrink", true, ui.ExitUsage, "or with --yes"},
		{"v2 2GiB", false, ui.ExitFailed, "`graven volume ls` lists the volumes"},
		{"v1 2GiB", false, ui.ExitOK, "QEMU learns a size only when it connects"},
		{"v1 +10G -o json", false, ui.ExitOK, `"size_bytes": 11811160064`},
		{"v1 +1G", false, ui.ExitOK, "`graven volume resize v1 2GiB`"},
		{"v1 +16TiB", false, ui.ExitUsage, "4KiB to 16TiB"},
		{"v1 +10", false, ui.ExitUsage, "has no unit"},
		{"v1 2GiB -o json", false, ui.ExitOK, `"size_bytes": 2147483648`},
	} {
		s := newSnapshotServer()
		if c.idle {
			s.volume.State, s.volume.Log.Writer = openapi.VolumeIdle, nil
		}
		if status, said := s.graven(t, append([]string{"volume", "resize"}, strings.Fields(c.args)...)...); status != c.status || !strings.Contains(said, c.want) {
			t.Errorf("%s: %d\n%s\nwant %d, %s", c.args, status, said, c.status, c.want)
		}
		if want := c.status == ui.ExitOK && !strings.Contains(c.want, "already"); want != (len(s.got) == 1 && s.got[0] == "POST /resize") {
			t.Errorf("%s: requested %q", c.args, s.got)
		}
	}
}

package clustercmd

import (
	"bytes"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

// A daemon's disk for volumes is shown with its error.
func TestStoreDiskIsShown(t *testing.T) {
	t.Parallel()
	d := openapi.Daemon{DaemonID: "d1", Store: &openapi.DaemonStore{
		Dir: "/srv/store", Place: "ext4 on this host", SizeBytes: 8 << 30, FreeBytes: 2 << 30, UsedBytes: 6 << 30, CopyCount: 3, DamagedCount: 1,
	}}
	shown := func(fill func(*ui.Table)) string {
		var out bytes.Buffer
		if err := (&ui.App{Streams: ui.Streams{Out: &out}}).ShowTable(fill); err != nil {
			t.Fatal(err)
		}
		return cmdtest.Squeezed(out.String())
	}
	details := shown(func(t *ui.Table) { DaemonDetails(t, &d) })
	for _, want := range []string{"\nstore disk /srv/store, ext4\nstore size 8 GiB\nstore free 2 GiB\ncopies 3, 6 GiB\ndamaged objects 1\n"} {
		if !strings.Contains(details, want) {
			t.Errorf("%s\nlacks %q", details, want)
		}
	}
	if list := shown(func(t *ui.Table) { DaemonRows(t, []openapi.Daemon{d, {DaemonID: "d2"}}) }); !strings.Contains(list, " 0 2 GiB of 8 GiB 3 ") || !strings.Contains(list, " 0 - - ") {
		t.Errorf("listed as %s", list)
	}
	d.Store.Unreachable, d.Store.UnlistedCount, d.Store.UnlistedBytes = "d2 can't connect to 10.0.0.1:7073: i/o timeout", 2, 5<<30
	d.Store.Unlisted = []openapi.UnlistedCopy{{CopyID: "c1", VolumeID: "v1", Bytes: 4 << 30}}
	if got := shown(func(t *ui.Table) { DaemonDetails(t, &d) }); !strings.Contains(got, "\nstore disk's address d2 can't connect to 10.0.0.1:7073: i/o timeout\n") ||
		!strings.Contains(got, "\nunlisted copies 2, 5 GiB, which no volume lists\n") || !strings.Contains(got, "c1 of volume v1, 4 GiB\n") {
		t.Errorf("cut off, with copies that no volume lists: %s", got)
	}
	d.Store.Error = "input/output error"
	if got := shown(func(t *ui.Table) { DaemonDetails(t, &d) }) + shown(func(t *ui.Table) { DaemonRows(t, []openapi.Daemon{d}) }); !strings.Contains(got, "\nstore disk's error input/output error\n") || !strings.Contains(got, " failed ") {
		t.Errorf("with an error: %s", got)
	}
}

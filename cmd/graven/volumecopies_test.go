package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/clustercmd"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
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
	details := shown(func(t *ui.Table) { clustercmd.DaemonDetails(t, &d) })
	for _, want := range []string{"\nstore disk /srv/store, ext4\nstore size 8 GiB\nstore free 2 GiB\ncopies 3, 6 GiB\ndamaged objects 1\n"} {
		if !strings.Contains(details, want) {
			t.Errorf("%s\nlacks %q", details, want)
		}
	}
	if list := shown(func(t *ui.Table) { clustercmd.DaemonRows(t, []openapi.Daemon{d, {DaemonID: "d2"}}) }); !strings.Contains(list, " 0 2 GiB of 8 GiB 3 ") || !strings.Contains(list, " 0 - - ") {
		t.Errorf("listed as %s", list)
	}
	d.Store.Unreachable, d.Store.UnlistedCount, d.Store.UnlistedBytes = "d2 can't connect to 10.0.0.1:7073: i/o timeout", 2, 5<<30
	d.Store.Unlisted = []openapi.UnlistedCopy{{CopyID: "c1", VolumeID: "v1", Bytes: 4 << 30}}
	if got := shown(func(t *ui.Table) { clustercmd.DaemonDetails(t, &d) }); !strings.Contains(got, "\nstore disk's address d2 can't connect to 10.0.0.1:7073: i/o timeout\n") ||
		!strings.Contains(got, "\nunlisted copies 2, 5 GiB, which no volume lists\n") || !strings.Contains(got, "c1 of volume v1, 4 GiB\n") {
		t.Errorf("cut off, with copies that no volume lists: %s", got)
	}
	d.Store.Error = "input/output error"
	if got := shown(func(t *ui.Table) { clustercmd.DaemonDetails(t, &d) }) + shown(func(t *ui.Table) { clustercmd.DaemonRows(t, []openapi.Daemon{d}) }); !strings.Contains(got, "\nstore disk's error input/output error\n") || !strings.Contains(got, " failed ") {
		t.Errorf("with an error: %s", got)
	}
}

// A daemon counts as empty when no volume needs its disk, and can be removed then. A volume's only complete copy is not given up.
func TestDrainMovesCopies(t *testing.T) {
	skipShort(t)
	c := volumeCluster(t)
	must(t, "volume", "create", "v1", "--size", "64MiB", "--capacity", "64MiB", "--replicas", "1", "--api", c.api)
	s := c.serveVolume(t, "v1")
	s.must("write -P 1 0 16M")
	drained := c.volume("v1").Copies[0].DaemonID
	must(t, "daemon", "drain", drained, "--wait", "--timeout", "60s", "--api", c.api)
	copies := c.volume("v1").Copies
	for _, o := range copies {
		if o.DaemonID == drained || !o.Complete {
			t.Errorf("after the drain: %+v", copies)
		}
	}
	c.kill(drained)
	c.awaitState(drained, openapi.DaemonDown)
	must(t, "daemon", "rm", drained, "--api", c.api)
	s.must("read -P 1 0 16M")
	if _, errs, status := graven(t, nil, "daemon", "drain", copies[0].DaemonID, "--wait", "--timeout", "3s", "--api", c.api); status == 0 || !strings.Contains(errs, "needs two other daemons with a store disk, and there are 1") {
		t.Errorf("a drain without a third disk: %d, %s", status, errs)
	}
	must(t, "daemon", "undrain", copies[0].DaemonID, "--api", c.api)
	s.stop()

	for _, o := range copies {
		c.kill(o.DaemonID)
		c.awaitState(o.DaemonID, openapi.DaemonDown)
	}
	if out, _, status := graven(t, nil, "status", "--api", c.api); status != exitFailed || !strings.Contains(out, "volume-unavailable: volume v1") {
		t.Errorf("without its copies: %d, %s", status, out)
	}
}

package store

import (
	"slices"
	"strings"
	"testing"
)

// Each disk is tested by other daemons. One that none of them can reach gets no more copies.
func TestUnreachableDisks(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	ds := withDisks(t, s, 4)
	cut := ds[3]
	shown := func() string {
		d, _ := s.View().Daemon(cut.DaemonID)
		return d.Disk.Unreachable
	}
	isPlaced := func() bool {
		for range 20 {
			v, err := s.CreateVolume(t.Context(), onDisks(t, s))
			if err != nil {
				t.Fatal(err)
			}
			if slices.ContainsFunc(v.Copies, func(c VolumeCopy) bool { return c.DaemonID == cut.DaemonID }) {
				return true
			}
		}
		return false
	}
	for i := range ds[:3] {
		if !isPlaced() {
			t.Errorf("%d daemons can't reach the disk, and it gets no copies", i)
		}
		want := DiskAddress{DaemonID: cut.DaemonID, DiskID: cut.DiskID, Address: cut.Address}
		if test := report(t, s, ds[i]).Test; len(test) != 3 || !slices.Contains(test, want) {
			t.Errorf("%s tests %v", ds[i].DaemonID, test)
		}
		ds[i].Unreachable = []UnreachableDisk{{DaemonID: cut.DaemonID, Address: cut.Address, Error: "i/o timeout"}}
		report(t, s, ds[i])
		if text := shown(); !strings.Contains(text, ds[i].DaemonID) || !strings.HasSuffix(text, "can't connect to "+cut.Address+": i/o timeout") {
			t.Errorf("shown: %q", text)
		}
	}
	if isPlaced() {
		t.Error("no daemon can reach the disk, and it gets copies")
	}
	cut.Address = "127.0.0.1:7074"
	report(t, s, cut)
	if text := shown(); text != "" || !isPlaced() {
		t.Errorf("at another address: %q", text)
	}
	cut.Untested = true
	report(t, s, cut)
	if test := report(t, s, ds[0]).Test; len(test) != 2 {
		t.Errorf("without the disk that is not to be tested: %v", test)
	}
}

package store

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/store/internal/schema"
)

func TestNeededHost(t *testing.T) {
	t.Parallel()
	withoutSpare := func(t *tables) {
		t.copies.Sets["1"].MinCopies = 2
		t.copies.RemoveDisk("c")
	}
	for name, c := range map[string]struct {
		change func(*tables)
		want   string
	}{
		"all is well": {func(*tables) {}, ""},
		"a damaged copy": {func(t *tables) {
			t.copies.Disks["a"].Copies["a1"].Damaged = 1
		}, "host b has the only usable copies of volume 1"},
		"min_copies":        {func(t *tables) { t.copies.Sets["1"].MinCopies = 2 }, ""},
		"and no spare disk": {withoutSpare, "writes to volume 1 would wait without host a"},
		"a log with two acks": {func(t *tables) {
			t.Logs["2"].Rec.Replicas = t.Logs["2"].Rec.Replicas[:2]
		}, "log 2 would have too few replicas without host a"},
	} {
		all := unevenCluster()
		for _, l := range all.Logs {
			l.Rec.Epoch, l.Rec.Replicas = 1, append(l.Rec.Replicas, schema.ReplicaRecord{DaemonID: "c"})
		}
		c.change(all)
		got := newView(0).show(all).Redundancy()
		if len(got.Weak) > 0 || !strings.HasPrefix(got.NeededHost, c.want) || c.want == "" && got.NeededHost != "" {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestFailureOutlastsARebuildOfTheView(t *testing.T) {
	t.Parallel()
	old, rebuilt := unevenCluster(), unevenCluster()
	for _, all := range []*tables{old, rebuilt} {
		all.Daemons["a"].Live = nil
		all.refresh("a")
	}
	if rebuilt.inherit(old); rebuilt.copies.FailingFor("a") == 0 ||
		rebuilt.copies.Disks["a"].FailingAt != old.copies.Disks["a"].FailingAt {
		t.Error("the grace time begins anew")
	}
}

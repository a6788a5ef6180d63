package store

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/store/internal/schema"
)

func TestNeededHost(t *testing.T) {
	t.Parallel()
	withoutSpare := func(t *tables) {
		t.sets["1"].MinCopies = 2
		t.removeDisk("c")
	}
	for name, c := range map[string]struct {
		change func(*tables)
		want   string
	}{
		"all is well":         {func(*tables) {}, ""},
		"a damaged copy":      {func(t *tables) { t.disks["a"].copies["a1"].Damaged = 1 }, "host b has the only usable copies of volume 1"},
		"min_copies":          {func(t *tables) { t.sets["1"].MinCopies = 2 }, ""},
		"and no spare disk":   {withoutSpare, "writes to volume 1 would wait without host a"},
		"a log with two acks": {func(t *tables) { t.logs["2"].rec.Replicas = t.logs["2"].rec.Replicas[:2] }, "log 2 would have too few replicas without host a"},
	} {
		all := unevenCluster()
		for _, l := range all.logs {
			l.rec.Epoch, l.rec.Replicas = 1, append(l.rec.Replicas, schema.ReplicaRecord{DaemonID: "c"})
		}
		c.change(all)
		got := (&View{t: all}).Redundancy()
		if len(got.Weak) > 0 || !strings.HasPrefix(got.NeededHost, c.want) || c.want == "" && got.NeededHost != "" {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestFailureOutlastsARebuildOfTheView(t *testing.T) {
	t.Parallel()
	old, rebuilt := unevenCluster(), unevenCluster()
	for _, all := range []*tables{old, rebuilt} {
		all.daemons["a"].live = nil
		all.refresh("a")
	}
	if rebuilt.inherit(old); rebuilt.failingFor("a") == 0 || rebuilt.disks["a"].failingAt != old.disks["a"].failingAt {
		t.Error("the grace time begins anew")
	}
}

package hostlist

import "testing"

// The random test in package serving covers current releases. These cases have older ones, or need a guest to continue.
func TestStale(t *testing.T) {
	t.Parallel()
	own, other := Tenure{Holder: "a", Epoch: 5}, Tenure{Holder: "b", Epoch: 6}
	claim, gateway := Claim{Holder: "a", Epoch: 5}, Gateway{Host: "h1", Entry: "e1"}
	listed := func(t Tenure, last string) List { return List{[]Entry{{ID: "e1", Host: "h1", Tenure: t}}, last} }
	open, joined := gateway, gateway
	open.Open, joined.Joined = true, true
	for name, c := range map[string]struct {
		Gateway
		claim Claim
		now   Tenure
		list  List
		want  bool
	}{
		"the answer to its open was lost":       {gateway, claim, Tenure{Holder: "a", Epoch: 6}, List{}, false},
		"the target of its migration has read":  {gateway, claim, other, listed(own, "h2"), false},
		"it is listed again after that":         {gateway, claim, other, listed(own, "h2").TakeOver(Entry{ID: "e2", Host: "h1", Tenure: Tenure{Holder: "e2"}}), false},
		"a command had changed the disk before": {gateway, claim, other, listed(own, "h2").Begin("e2", other, true), true},
		"its stored entry has none":             {gateway, claim, other, listed(Tenure{}, "h2"), false},
		"its stored open has none":              {gateway, claim, Tenure{}, List{Last: "h1"}, false},
		"another host's stored open has none":   {gateway, claim, Tenure{}, List{Last: "h2"}, true},
		"an unnamed holder had this socket": {
			gateway, Claim{}, Tenure{Epoch: 6}, listed(Tenure{Epoch: 6}, "h1"), false,
		},
		"an unnamed holder had another socket": {
			gateway, claim, Tenure{Epoch: 6}, listed(Tenure{Epoch: 6}, "h1"), true,
		},
		"a restored record precedes its open log":   {open, claim, Tenure{Holder: "b", Epoch: 2}, List{}, false},
		"a command has fenced its open log":         {Gateway{Host: "h1", Open: true, Rewritten: true}, claim, other, listed(own, "h1"), true},
		"a new log has lower epochs":                {gateway, claim, Tenure{Holder: "b", Epoch: 2}, List{}, true},
		"a target finds its source after a restore": {joined, Claim{Target: own, Source: other}, other, List{}, false},
		"a target finds another writer":             {joined, Claim{Target: own, Source: other}, Tenure{Epoch: 7, Restored: true}, List{}, true},
	} {
		if got := c.Stale(c.claim, c.now, c.list, ""); got != c.want {
			t.Errorf("%s: stale is %v", name, got)
		}
	}
}

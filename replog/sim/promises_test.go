package sim

import "testing"

func TestLeases(t *testing.T) {
	t.Parallel()
	var all Stats
	for i := range uint64(max(1, *seeds/2)) {
		cfg := worldOf(*firstSeed + i)
		cfg.leases = true
		r := Run(cfg)
		all.Add(r.Stats)
		if r.Violation != nil {
			t.Fatalf("%v\n%s", r.Violation, traceOf(cfg))
		}
	}
	t.Logf("%+v", all)
	if *seeds >= 100 && min(all.Leases, all.HeldBack, all.Takeovers, all.Promotions) == 0 {
		t.Error("the runs tested too little")
	}
}

// promiseMutations has the rules of package promise.
func promiseMutations() []mutation {
	const rules, model = "replog/promise/promise.go", "replog/sim/promises.go"
	one := func(rule, file, old, weakened string) mutation { return mutation{rule, []patch{{file, old, weakened}}} }
	return []mutation{
		one("a fence waits for promises", rules, "p.term != term && p.until.After(until)", "false"),
		one("a restarted agent has promised", rules, "if wasFenced {", "if false {"),
		one("only the own seal outlasts forgotten promises", rules, "return s.Fence() == term", "return true"),
		one("promises allow for drift", rules, "return length - length/5", "return length"),
		one("promises count by quorum", rules, "isQuorum(lasts)", "lasts(0)"),
		one("a promise counts from the request", model, "Asked: asked,", "Asked: l.x.clock(),"),
		one("a returned promise is forgotten", model, "l.promises = promises{returned: true}", "_ = l.promises"),
	}
}

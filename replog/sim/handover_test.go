package sim

import "testing"

// TestHandover runs logs that are handed over, and logs that begin at an origin, as their successors do.
func TestHandover(t *testing.T) {
	t.Parallel()
	var handovers, doubts, successorAcks int
	for i := range uint64(max(1, *seeds/3)) {
		cfg := worldOf(*firstSeed + i)
		if cfg.handovers = cfg.Seed%5 != 0; !cfg.handovers {
			cfg.origin, cfg.Thin = 1<<36+64*cfg.Seed, cfg.Seed%2 == 1
		}
		w := newWorld(cfg.withDefaults())
		if w.run(); w.violation != nil {
			t.Fatalf("%v\n%s", w.violation, traceOf(cfg))
		}
		switch {
		case w.inDoubt:
			doubts++
		case w.successorFrom != 0:
			handovers++
		case cfg.origin != 0:
			successorAcks += w.stats.Acks
		}
	}
	t.Logf("%d handovers, %d in doubt; successors acknowledged %d records", handovers, doubts, successorAcks)
	if *seeds >= 300 && min(handovers, doubts, successorAcks) == 0 {
		t.Error("the runs tested too little")
	}
}

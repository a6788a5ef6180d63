package gateway

import (
	"log/slog"
	"strings"
	"testing"
)

func TestGatewayWithLittleMemory(t *testing.T) {
	t.Parallel()
	var said strings.Builder
	g := Gateway{Cluster: &Cluster{Logger: slog.New(slog.NewTextHandler(&said, nil))}, o: Options{Mode: serve, server: &Server{}}}
	g.Record.Log.CapacityBytes = 256 << 20
	if plan, err := g.planFor(1 << 30); err != nil || plan.Log != 256<<20 || said.Len() > 0 {
		t.Errorf("with enough: %+v, %v: %s", plan, err, &said)
	}
	for range 2 { // it opens the volume whenever that comes to its host
		if plan, err := g.planFor(224 << 20); err != nil || plan.Log != 96<<20 || g.memory != 224<<20 {
			t.Errorf("with half of it: %+v, %v", plan, err)
		}
	}
	if strings.Count(said.String(), "\n") != 1 || !strings.Contains(said.String(), `needs="448 MiB"`) {
		t.Errorf("it says: %s", &said)
	}
	if _, err := g.planFor(64 << 20); err == nil || !strings.Contains(err.Error(), "64 MiB of memory, and needs at least 96") {
		t.Errorf("with too little: %v", err)
	}
}

func TestOpenVolumesShareTheMemory(t *testing.T) {
	t.Parallel()
	var said strings.Builder
	c := &Cluster{Logger: slog.New(slog.NewTextHandler(&said, nil)), Memory: &MemoryBudget{Limit: 1 << 30}}
	open := func() *Gateway {
		g := &Gateway{Cluster: c, o: Options{Mode: Command}}
		g.Record.Log.CapacityBytes, g.Record.SizeBytes = 256<<20, 1<<40
		if _, err := g.planMemory(); err != nil {
			t.Fatal(err)
		}
		return g
	}
	first := open()
	if sum := first.memory + open().memory + open().memory + open().memory; sum > c.Memory.Limit || said.Len() > 0 {
		t.Errorf("four volumes plan for %d MiB: %s", sum>>20, &said)
	}
	if last := open(); last.memory != 96<<20 || said.Len() == 0 {
		t.Errorf("a volume beyond the limit plans for %d MiB, and says %q", last.memory>>20, &said)
	}
	c.Memory.release(first)
	if next := open(); next.memory != 224<<20 {
		t.Errorf("after a volume was closed, the next plans for %d MiB", next.memory>>20)
	}
}

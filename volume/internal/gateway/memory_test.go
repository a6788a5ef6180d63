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

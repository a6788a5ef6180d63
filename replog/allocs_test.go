package replog

import (
	"math"
	"runtime"
	"testing"

	"github.com/gravenio/graven/pmemlog/format"
)

// An append allocates next to nothing, in the writer and in three daemons together.
func TestAppendAllocates(t *testing.T) { // not in parallel: it counts all allocations
	c := newCluster(t, setup{capacity: 4 << 20})
	w := c.open(OpenRequest{}, func(o *Options) { o.Dial = DialTCP(testTCP()) })
	defer w.Close()
	rec := format.Record{Payload: make([]byte, 1000)}
	appended := 0
	run := func(n int) {
		for range n {
			if _, err := w.Append(t.Context(), rec); err != nil {
				t.Fatal(err)
			}
			if appended++; appended%500 == 0 {
				if err := w.Trim(w.Commit()); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	run(2000)
	const rounds, n = 2000, 4
	least := math.Inf(1) // handing the sockets over allocates, and a busy machine does it often: the best round counts
	for range rounds {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		run(n)
		runtime.ReadMemStats(&after)
		if least = min(least, float64(after.Mallocs-before.Mallocs)/n); least < 1 {
			return
		}
	}
	t.Errorf("%.2f allocations an append", least)
}

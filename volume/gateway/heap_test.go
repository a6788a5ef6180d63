package gateway

import (
	"runtime"
	"runtime/metrics"
	"testing"

	"github.com/gravenio/graven/test/await"
)

func TestGCPercentFollowsTheHeap(t *testing.T) {
	for live, want := range map[uint64]int{0: 100, 64 << 20: 100, 128 << 20: 50, 256 << 20: 25, 4 << 30: 25} {
		if got := gcPercent(live); got != want {
			t.Errorf("GOGC is %d for %d bytes, want %d", got, live, want)
		}
	}
	becomes := func(want uint64) {
		t.Helper()
		await.Until(t, "GOGC follows the heap", func() bool {
			runtime.GC()
			s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
			metrics.Read(s)
			return s[0].Value.Uint64() == want
		})
	}
	t.Setenv("GOGC", "")
	keepHeapTight()
	large := make([]byte, 256<<20) // it is never touched
	becomes(leastPercent)
	runtime.KeepAlive(large)
	becomes(usualPercent)
}

package gateway

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// By default, Go lets the heap grow to twice its live size between two collections. A gateway's
// large structures have few pointers, so more frequent collections cost it little.
const (
	heapRoom     = 64 << 20 // bytes by which the heap grows, within the two percentages
	leastPercent = 25
	usualPercent = 100
)

// gcPercent returns GOGC for a heap with so many live bytes.
func gcPercent(live uint64) int {
	return int(min(max(100*heapRoom/max(1, live), leastPercent), usualPercent))
}

// keepHeapTight adjusts GOGC after each collection from now on, unless the environment sets it.
func keepHeapTight() {
	if os.Getenv("GOGC") == "" {
		adjustHeap(usualPercent)
	}
}

// adjustHeap replaces the current GOGC, and has the next collection call it again.
func adjustHeap(current int) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	next := gcPercent(live[0].Value.Uint64())
	if next != current { // the change stops all goroutines for a moment
		debug.SetGCPercent(next)
	}
	runtime.AddCleanup(new(*byte), adjustHeap, next)
}

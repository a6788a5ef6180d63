package procs

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

const (
	restPeriod = 5 * time.Second
	// restBytes is the least that is worth a collection, and the most that a resting process allocates in a period.
	restBytes = 8 << 20
)

// heap is the state of Go's memory, in bytes.
type heap struct {
	allocated uint64 // since the start
	held      uint64 // not returned to the system
}

func readHeap() heap {
	s := []metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(s)
	return heap{allocated: s[0].Value.Uint64(), held: s[1].Value.Uint64() - s[2].Value.Uint64()}
}

// ReturnMemory gives the memory of each burst back to the system when the burst is over, until ctx ends. The runtime
// would keep it for minutes, because a process that allocates little seldom collects.
func ReturnMemory(ctx context.Context) {
	returnMemory(ctx, readHeap, func() {
		runtime.GC() // only the second collection frees the contents of pools
		debug.FreeOSMemory()
	})
}

func returnMemory(ctx context.Context, read func() heap, free func()) {
	last := read()
	for least := last.held; wait.Sleep(ctx, restPeriod) == nil; {
		now := read()
		if now.allocated-last.allocated < restBytes && now.held >= least+restBytes {
			free()
			now = read()
			least = now.held
		}
		last, least = now, min(least, now.held)
	}
}

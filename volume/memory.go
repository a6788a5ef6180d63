package volume

import (
	"fmt"

	"github.com/gravenio/graven/volume/format"
)

// What a gateway needs besides its log, in bytes.
const (
	usualMemory = 192 << 20 // with the usual limits, while its guest reads and writes as fast as it can
	tightMemory = 128 << 20 // with small ones
	leastMemory = 96 << 20  // for everything
)

// Plan says how a gateway uses limited memory, in bytes.
type Plan struct {
	Wanted uint64 // for full speed
	Log    uint64 // how much of its log it keeps in memory, at most
}

// PlanMemory returns the plan for a gateway with a limit, whose log has a ring of that size.
func PlanMemory(limit, ring uint64) (Plan, error) {
	p := Plan{Wanted: ring + usualMemory, Log: ring}
	if limit > 0 && limit < leastMemory {
		return p, fmt.Errorf("volume: its gateway may use %d MiB of memory, and needs at least %d, or %d for full speed", limit>>20, leastMemory>>20, p.Wanted>>20)
	}
	if limit > 0 {
		p.Log = min(ring, max(limit/4, limit-min(limit, tightMemory)))
	}
	return p, nil
}

// limits bound what a volume keeps in memory.
type limits struct {
	log, behind   uint64 // bytes of the ring that are used, and that stay below the trim LSN for slow replicas
	puts, windows int
	pages, fronts int // in the caches
}

// limitsOf returns the limits for a volume's options, and lowers these if memory is short.
func limitsOf(o *Options) (limits, error) {
	l := limits{log: o.Ring, behind: o.Ring, puts: puts, windows: 2 * streamWindows, pages: cachedPages, fronts: maxFronts}
	plan, err := PlanMemory(o.Memory, o.Ring)
	if o.Memory == 0 || o.Memory >= plan.Wanted || err != nil {
		return l, err
	}
	l.puts, l.windows, l.pages, l.fronts = 2, streamWindows/2, cachedPages/8, maxFronts/8
	o.MaxIndexed, o.CheckpointSegments = min(o.MaxIndexed, maxIndexed/8), min(o.CheckpointSegments, checkpointMax/16)
	if plan.Log < o.Ring {
		l.log, l.behind = plan.Log/5*4, plan.Log/5
	}
	return l, nil
}

// Memory is what a volume keeps in memory, in bytes. Index and Caches are estimates.
type Memory struct {
	Log     uint64 // records of the log
	Index   uint64 // where the blocks are that the checkpoint does not name, and the top of the map
	Caches  uint64 // pages of the map, checksums of objects, and maps of snapshots
	Buffers uint64 // objects that are being stored, and blocks that are read ahead
}

const (
	extentMemory = 48 // bytes of an extent in a tree that is half full
	frontMemory  = 4 * format.MaxBlocks
)

func (v *Volume) memory() Memory {
	m := Memory{Log: v.log.Tail() - v.log.TrimLSN(), Buffers: uint64(v.upload.buffers.lent.Load())}
	if l, ok := v.log.(Releaser); ok {
		m.Log = l.Held()
	}
	m.Caches = v.reader.memory()
	m.Buffers += v.ahead.memory()
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	m.Index = uint64(v.state.layout.Extents()+v.state.layout.Unmerged())*extentMemory + v.state.layout.Top().Memory()
	return m
}

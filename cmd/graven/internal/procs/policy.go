package procs

import (
	"math"
	"time"
)

const (
	// A processor is full when it is busy for this share of the time. Requests queue well before a
	// processor is saturated, but on a host without an idle CPU, another thread would only queue there.
	fullBesideIdleCPU = 0.5
	full              = 0.85

	// calmFor is how long a process must need fewer processors before it loses them.
	calmFor = time.Second
)

// load is what was measured in one period.
type load struct {
	period time.Duration
	used   float64 // CPUs, by this process
	idle   float64 // CPUs of the host
	blocks bool    // threads wait for disks, because AIO is refused
}

// policy decides the number of processors. It does no I/O.
type policy struct {
	n    int
	calm time.Duration // for so long fewer than n were needed
	peak int           // the most that were needed in that time
}

// next returns the number of processors after a period. most is their limit.
func (p *policy) next(l load, most int) int {
	if l.blocks { // each wait would hold the only processor up
		*p = policy{n: most}
		return most
	}
	level := full
	if l.idle >= 1 {
		level = fullBesideIdleCPU
	}
	needed := max(1, int(math.Ceil(l.used/level)))
	p.calm, p.peak = p.calm+l.period, max(p.peak, needed)
	switch {
	case needed > p.n:
		*p = policy{n: 2 * p.n}
	case needed == p.n:
		*p = policy{n: p.n}
	case p.calm >= calmFor:
		*p = policy{n: p.peak}
	}
	p.n = min(p.n, most)
	return p.n
}

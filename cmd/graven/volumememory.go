package main

import (
	"os"
	"runtime"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/gravenio/graven/volume"
)

// uncounted is the memory of a gateway that is neither its log nor Go's: its program, and the buffers of sockets. In bytes.
const uncounted = 32 << 20

// planMemory has the gateway keep within its cgroup's limit. It reports whether only a part of the log fits.
func (g *gateway) planMemory() (short bool, err error) {
	limit, err := memlimit.FromCgroup()
	if err != nil || g.tending != "" { // there is none, or it is an agent's
		return false, nil //nolint:nilerr // then nothing has to be planned
	}
	plan, err := g.planFor(limit)
	if err == nil && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(int64(limit - plan.Log - uncounted))
	}
	return plan.Log < uint64(g.record.Log.CapacityBytes), err
}

// planFor returns the plan for a limit, and says once if that slows the gateway down.
func (g *gateway) planFor(limit uint64) (volume.Plan, error) {
	plan, err := volume.PlanMemory(limit, uint64(g.record.Log.CapacityBytes))
	if err != nil {
		return plan, withHint(err, "raise the limit of its cgroup or container, such as MemoryMax= in its unit")
	}
	if g.memory = limit; limit < plan.Wanted && !g.brief {
		g.tightOnce.Do(func() {
			g.log.Warn("the gateway has less memory than it needs for full speed; raise the limit of its cgroup",
				"limit", humanSize(limit), "needs", humanSize(plan.Wanted), "usable_log", humanSize(plan.Log))
		})
	}
	return plan, nil
}

// freeMemory returns to the system what the process no longer uses. The runtime would take minutes for that.
func freeMemory() {
	runtime.GC() // what pools have goes with the second collection
	debug.FreeOSMemory()
}

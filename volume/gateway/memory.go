package gateway

import (
	"cmp"
	"os"
	"runtime"
	"runtime/debug"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway/internal/hostmemory"
)

// uncounted is the memory of a gateway that is neither its log nor Go's: its program, and the buffers of sockets. In bytes.
const uncounted = 32 << 20

// MemoryBudget divides a limit among open volumes. A volume keeps its share until it is closed.
type MemoryBudget struct {
	Limit uint64 // in bytes; 0 for that of the cgroup

	mu     sync.Mutex
	shares map[*Gateway]memoryShare
	tight  sync.Once // runs keepHeapTight
}

// memoryShare is what a gateway uses at most, and how much of that is its log.
type memoryShare struct{ all, log uint64 }

// taken returns the sum of the shares. The lock is held.
func (b *MemoryBudget) taken() (sum memoryShare) {
	for _, s := range b.shares {
		sum.all, sum.log = sum.all+s.all, sum.log+s.log
	}
	return sum
}

func (b *MemoryBudget) release(g *Gateway) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.shares, g)
}

// planMemory takes the gateway's share of the budget. It reports whether only a part of the log fits.
func (g *Gateway) planMemory() (short bool, err error) {
	b, limit := g.Memory, g.Memory.Limit
	if limit == 0 {
		limit, err = memlimit.FromCgroup()
	}
	if err != nil || g.o.Mode == Background || g.Owner != nil && g.Owner.Shared { // there is no limit, or the limit is that of an agent
		return false, nil //nolint:nilerr // then nothing has to be planned
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	others := b.taken()
	free := limit - min(limit, others.all)
	share := free
	if !g.Dedicated { // the rest is for the program, and for its later volumes
		share /= 2
	}
	share = max(share, min(limit, volume.MinMemory))
	plan, err := g.planFor(share)
	if err != nil {
		return false, err
	}
	if share > free {
		g.Logger.Warn("the open volumes can need more memory than the process may use; raise its limit, or open fewer", "limit", words.Size(limit), "volumes", len(b.shares)+1)
	}
	if b.shares == nil {
		b.shares = map[*Gateway]memoryShare{}
	}
	b.shares[g] = memoryShare{min(share, plan.Most(uint64(g.Record.SizeBytes))), plan.Log}
	if g.Dedicated && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(int64(max(limit, others.all+share) - others.log - plan.Log - uncounted))
	}
	return plan.Log < uint64(g.Record.Log.CapacityBytes), nil
}

// planFor returns the plan for a limit, and says once if that slows the gateway down.
func (g *Gateway) planFor(limit uint64) (volume.Plan, error) {
	plan, err := volume.PlanMemory(limit, uint64(g.Record.Log.CapacityBytes))
	if err != nil {
		return plan, fault.WithHint(err, "raise the limit of its cgroup or container, such as MemoryMax= in its unit")
	}
	if g.memory = limit; limit < plan.Wanted && g.o.Mode == serve {
		g.o.server.saidTight.Do(func() {
			g.Logger.Warn("the gateway has less memory than it needs for full speed; raise the limit of its cgroup",
				"limit", words.Size(limit), "needs", words.Size(plan.Wanted), "usable_log", words.Size(plan.Log))
		})
	}
	return plan, nil
}

// joinHost has a gateway that serves guests share its host's budget, until leave is called. Commands and jobs are
// short, or have the limit of their agent.
func (g *Gateway) joinHost() (leave func()) {
	if g.o.Mode != serve || !g.Dedicated && g.o.server.o.MemoryBudget == 0 {
		return func() {}
	}
	m := hostmemory.Join(hostmemory.Folder, cmp.Or(g.o.server.o.MemoryBudget, hostmemory.DefaultBudget()), g.Logger)
	g.share = m.Share
	return m.Leave
}

// freeMemory returns unused memory to the system. The runtime would take minutes for that.
func freeMemory() {
	runtime.GC() // only the second collection frees the contents of pools
	debug.FreeOSMemory()
}

package server

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// snapshots keeps the counts and alarms of the view up to date incrementally: for each
// daemon and log that has changed, the old values are subtracted and the new ones added.
type snapshots struct {
	mu      sync.Mutex
	changes *store.Changes
	sum     snapshot
	daemons map[string]*daemonPart // by ID
	logs    map[string]*logPart    // by ID

	daemonIndex, logIndex index

	// IDs of the daemons and logs that have alarms, and of the daemons with volatile media.
	troubledDaemons, troubledLogs, volatile map[string]struct{}
}

// snapshot holds the counts and alarms of one revision. It is read-only.
type snapshot struct {
	daemons  map[store.DaemonState]int
	logs     map[store.LogState]int
	bytes    openapi.ByteCounts
	removals openapi.OperatorCounts // of condemned replicas
	alarms   []alarm                // about daemons and logs, the most serious first
	members  []*store.Daemon        // all daemons, by ID
	returned []*store.Daemon        // those that have come back often enough to be flapping
	hosts    openapi.HostCounts

	revision   int64
	generation generation
}

// daemonPart is what one daemon contributes to the snapshot.
type daemonPart struct {
	daemon   *store.Daemon
	tags     []string
	bytes    openapi.ByteCounts
	removals openapi.OperatorCounts
	alarms   []alarm
}

// logPart is what one log contributes to the snapshot.
type logPart struct {
	log                              *store.Log
	tags                             []string
	unavailable, degraded, replacing []alarm
}

// updateInterval is how often the snapshot is updated without a request, so that a request
// finds few changes.
const updateInterval = 200 * time.Millisecond

// run updates the snapshot until ctx ends.
func (p *snapshots) run(ctx context.Context, v *store.View) {
	t := time.NewTicker(updateInterval)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			p.of(v)
		}
	}
}

// logsAfter returns up to n logs after the one with this name ("" for the first page) that have all
// of these tags, sorted by name, and the revision. See logTags.
func (p *snapshots) logsAfter(v *store.View, last string, n int, tags []string, only narrowing) ([]store.Log, int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.update(v)
	return p.logPage(last, n, tags, only), p.sum.revision
}

func (p *snapshots) logPage(last string, n int, tags []string, only narrowing) []store.Log {
	out := make([]store.Log, 0, n)
	p.logIndex.page(last, tags, func(id string) bool {
		if l := p.logs[id]; hasAll(l.tags, tags) && only.log(l.log) {
			out = append(out, *l.log)
		}
		return len(out) < n
	})
	return out
}

// daemonsAfter is logsAfter for daemons, by ID. See daemonTags.
func (p *snapshots) daemonsAfter(v *store.View, last string, n int, tags []string, only narrowing) ([]store.Daemon, int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.update(v)
	out := p.daemonPage(last, n, tags, only)
	for i := range out {
		if now, ok := v.Daemon(out[i].DaemonID); ok {
			out[i].LastSeen = now.LastSeen // which alone is no change
		}
	}
	return out, p.sum.revision
}

func (p *snapshots) daemonPage(last string, n int, tags []string, only narrowing) []store.Daemon {
	out := make([]store.Daemon, 0, n)
	p.daemonIndex.page(last, tags, func(id string) bool {
		if d := p.daemons[id]; hasAll(d.tags, tags) && only.daemon(d.daemon) {
			out = append(out, *d.daemon)
		}
		return len(out) < n
	})
	return out
}

func hasAll(have, want []string) bool {
	return !slices.ContainsFunc(want, func(tag string) bool { return !slices.Contains(have, tag) })
}

// of returns the snapshot of the view's current revision.
func (p *snapshots) of(v *store.View) snapshot {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.update(v)
	return p.copy()
}

// update brings the snapshot up to the view's current revision. The caller holds mu.
func (p *snapshots) update(v *store.View) {
	if p.changes == nil {
		p.changes = v.Changes()
	}
	p.apply(p.changes.Next())
}

func (p *snapshots) apply(now store.Changed) {
	if now.Anew {
		p.begin()
	}
	p.sum.revision, p.sum.generation = now.Revision, generation(now.Life)
	if len(now.Daemons)+len(now.Logs) > 0 || now.Anew {
		for id, d := range now.Daemons {
			p.putDaemon(id, d)
		}
		for id, l := range now.Logs {
			p.putLog(id, l)
		}
		p.sum.alarms = p.alarms()
	}
	if len(now.Daemons) > 0 {
		p.listMembers()
	}
}

func (p *snapshots) listMembers() {
	p.sum.members, p.sum.returned = make([]*store.Daemon, 0, len(p.daemons)), nil
	p.daemonIndex.page("", nil, func(id string) bool {
		d := p.daemons[id].daemon
		if p.sum.members = append(p.sum.members, d); len(d.Returns) >= store.FlapReturns {
			p.sum.returned = append(p.sum.returned, d)
		}
		return true
	})
	p.sum.hosts = hostsOf(p.sum.members).count()
}

// copy returns the snapshot, which later changes leave as it is.
func (p *snapshots) copy() snapshot {
	out := p.sum
	out.daemons, out.logs = maps.Clone(p.sum.daemons), maps.Clone(p.sum.logs)
	return out
}

func (p *snapshots) begin() {
	p.sum = snapshot{
		daemons: map[store.DaemonState]int{store.DaemonUp: 0, store.DaemonDown: 0, store.DaemonDraining: 0},
		logs:    map[store.LogState]int{store.LogClosed: 0, store.LogOpen: 0, store.LogDegraded: 0, store.LogRecovering: 0, store.LogUnavailable: 0},
	}
	p.daemons, p.logs = make(map[string]*daemonPart), make(map[string]*logPart)
	p.daemonIndex, p.logIndex = index{}, index{}
	p.troubledDaemons, p.troubledLogs, p.volatile = make(map[string]struct{}), make(map[string]struct{}), make(map[string]struct{})
}

// putDaemon replaces a daemon's contribution; d is nil if the daemon was deleted.
func (p *snapshots) putDaemon(id string, d *store.Daemon) {
	if was := p.daemons[id]; was != nil {
		p.countDaemon(was, -1)
		p.daemonIndex.put(indexKey(id, id), was.tags, false)
	}
	delete(p.daemons, id)
	delete(p.troubledDaemons, id)
	delete(p.volatile, id)
	if d == nil {
		return
	}
	is := partOfDaemon(d)
	p.countDaemon(is, 1)
	p.daemonIndex.put(indexKey(id, id), is.tags, true)
	p.daemons[id] = is
	if len(is.alarms) > 0 {
		p.troubledDaemons[id] = struct{}{}
	}
	if d.Media == string(openapi.MediaVolatile) {
		p.volatile[id] = struct{}{}
	}
}

// putLog replaces a log's contribution; l is nil if the log was deleted.
func (p *snapshots) putLog(id string, l *store.Log) {
	if was := p.logs[id]; was != nil {
		p.sum.logs[was.log.State]--
		p.logIndex.put(indexKey(was.log.Name, id), was.tags, false)
	}
	delete(p.logs, id)
	delete(p.troubledLogs, id)
	if l == nil {
		return
	}
	is := &logPart{log: l, tags: logTags(l), replacing: replacementAlarm(l)}
	is.unavailable, is.degraded = logAlarms(l)
	p.sum.logs[l.State]++
	p.logIndex.put(indexKey(l.Name, id), is.tags, true)
	p.logs[id] = is
	if len(is.unavailable)+len(is.degraded)+len(is.replacing) > 0 {
		p.troubledLogs[id] = struct{}{}
	}
}

func partOfDaemon(d *store.Daemon) *daemonPart {
	p := &daemonPart{daemon: d, tags: daemonTags(d), alarms: daemonAlarms(d), bytes: openapi.ByteCounts{
		Capacity: d.CapacityBytes, Reserved: d.ReservedBytes, Quarantined: d.QuarantinedBytes, Condemned: d.CondemnedBytes,
		Pools: cmp.Or(d.ThinBytes, d.CapacityBytes),
	}}
	if d.State == store.DaemonUp {
		p.bytes.Free = d.FreeBytes
	}
	if d.State == store.DaemonDown {
		p.removals.Planned = d.Condemned
	} else {
		p.removals.Running = d.Condemned
	}
	return p
}

// countDaemon adds a daemon's contribution (times is 1) or subtracts it (-1).
func (p *snapshots) countDaemon(d *daemonPart, times int) {
	p.sum.daemons[d.daemon.State] += times
	p.sum.removals.Planned += times * d.removals.Planned
	p.sum.removals.Running += times * d.removals.Running
	n := int64(times)
	b := &p.sum.bytes
	b.Capacity += n * d.bytes.Capacity
	b.Pools += n * d.bytes.Pools
	b.Free += n * d.bytes.Free
	b.Reserved += n * d.bytes.Reserved
	b.Quarantined += n * d.bytes.Quarantined
	b.Condemned += n * d.bytes.Condemned
}

// alarms returns the alarms in this order: unavailable logs, daemons, other logs,
// replacements, volatile media. Each group is sorted by name.
func (p *snapshots) alarms() []alarm {
	logs := make([]*logPart, 0, len(p.troubledLogs))
	for id := range p.troubledLogs {
		logs = append(logs, p.logs[id])
	}
	slices.SortFunc(logs, func(a, b *logPart) int { return strings.Compare(a.log.Name, b.log.Name) })
	var out, degraded, replacing []alarm
	for _, l := range logs {
		out = append(out, l.unavailable...)
		degraded = append(degraded, l.degraded...)
		replacing = append(replacing, l.replacing...)
	}
	for _, id := range slices.Sorted(maps.Keys(p.troubledDaemons)) {
		out = append(out, p.daemons[id].alarms...)
	}
	return append(append(append(out, degraded...), replacing...), volatileAlarm(slices.Sorted(maps.Keys(p.volatile)))...)
}

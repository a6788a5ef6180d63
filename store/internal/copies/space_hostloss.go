package copies

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// HostLoss says whether the other hosts could take the copies of any one host.
type HostLoss struct {
	// Host is the largest host with NoRoom, or else with NoDomain, or else the largest host; "" if no
	// host has a store disk.
	Host string
	// NoDomain counts the copies for which no other failure domain has a suitable disk.
	NoDomain int
	// NoRoom counts the other copies that may find no room, and NoRoomBytes is their size. If it is 0,
	// the copies fit in whichever order, and on whichever disks, they are placed, once garbage has given way.
	NoRoom      int
	NoRoomBytes int64
}

// HostLoss returns the figure of [Store.Space].
func (v *View) HostLoss() HostLoss {
	v.RLock()
	defer v.RUnlock()
	return v.t.hostLoss()
}

func (t *Table) hostLoss() (worst HostLoss) {
	e := newLossEstimate(t)
	for _, h := range e.hosts {
		switch loss := e.of(h); {
		case loss.NoRoom > 0:
			return loss
		case worst.Host == "", worst.NoDomain == 0 && loss.NoDomain > 0:
			worst = loss
		}
	}
	return worst
}

// lossEstimate has what the estimates for all hosts share.
type lossEstimate struct {
	t           *Table
	hosts       []*storageHost   // the largest first
	targets     []lossTarget     // the roomiest first
	rules       *placement.Index // in which no disk lacks room
	unreachable []string
}

type storageHost struct {
	name       string
	disks      []string
	size, used int64
}

type lossTarget struct {
	disk, host string
	room       int64
	garbage    int64 // what a collection adds to room
	// tightAt is the room at which the disk begins to collect. Only for a copy that needs no more is it sure to collect
	// before it refuses the copy.
	tightAt int64
}

// lostCopies are the copies of a lost host that the same disks could take.
type lostCopies struct {
	request placement.Request
	sizes   []int64 // in ascending order
	bytes   int64
	targets []int // indexes into lossEstimate.targets, in ascending order
}

func newLossEstimate(t *Table) *lossEstimate {
	e, hosts := &lossEstimate{t: t, rules: placement.NewIndex(), unreachable: t.unreachableDisks()}, map[string]*storageHost{}
	for _, id := range slices.Sorted(maps.Keys(t.Disks)) {
		row, name := t.Disks[id], t.HostOf(id)
		if hosts[name] == nil {
			hosts[name] = &storageHost{name: name}
			e.hosts = append(e.hosts, hosts[name])
		}
		h, d := hosts[name], row.Placeable
		h.disks, h.size, h.used = append(h.disks, id), h.size+row.Rec.SizeBytes, h.used+row.Rec.UsedBytes
		e.targets = append(e.targets, t.lossTarget(id))
		d.ID, d.FreeBytes = id, 1
		e.rules.Put(d)
	}
	slices.SortStableFunc(e.hosts, func(a, b *storageHost) int { return cmp.Or(cmp.Compare(b.size, a.size), cmp.Compare(b.used, a.used)) })
	slices.SortStableFunc(e.targets, func(a, b lossTarget) int { return cmp.Compare(b.room, a.room) })
	return e
}

func (t *Table) lossTarget(id string) lossTarget {
	row := t.Disks[id]
	to := lossTarget{disk: id, host: t.HostOf(id), room: row.Placeable.FreeBytes}
	if to.room <= 1 { // beyond the fill limit, garbage is no excuse
		return to
	}
	capacity := capacityOf(&row.Rec.Disk)
	to.tightAt = capacity*(100-headroom.TightPercent)/100 - headroom.ForGuests(capacity, t.maxFillPercent())
	for i := range row.Rec.Copies {
		to.garbage += t.yieldOf(&row.Rec.Copies[i])
	}
	return to
}

// of estimates the loss of a host. A copy finds no room only if each of its targets has less left than its
// size. That can't happen if the targets' room beyond this size exceeds all other copies that they may get.
func (e *lossEstimate) of(h *storageHost) HostLoss {
	out := HostLoss{Host: h.name}
	groups, all := e.copiesOn(h)
	if !slices.ContainsFunc(groups, func(g *lostCopies) bool { return !e.findTargets(h, g, all) }) {
		return out
	}
	for _, g := range groups {
		if e.findTargets(h, g, view.MaxBytes<<8); len(g.targets) == 0 {
			out.NoDomain += len(g.sizes)
		}
	}
	for _, g := range groups {
		var load int64
		for _, other := range groups {
			if haveCommon(g.targets, other.targets) {
				load += other.bytes
			}
		}
		for _, size := range slices.Backward(g.sizes) {
			if size == 0 || len(g.targets) == 0 || e.spare(g.targets, size) > load-size {
				break
			}
			out.NoRoom, out.NoRoomBytes = out.NoRoom+1, out.NoRoomBytes+size
			load, g.bytes = load-size, g.bytes-size
		}
	}
	return out
}

// copiesOn returns the copies that would be rebuilt after the loss of a host, and their size.
func (e *lossEstimate) copiesOn(h *storageHost) (groups []*lostCopies, bytes int64) {
	type key struct {
		domain, labels string
		spread         bool
		beside         [schema.MaxWanted]string
	}
	t, byKey := e.t, map[key]*lostCopies{}
	for _, disk := range h.disks {
		for id := range t.OnDisk[t.Disks[disk].Rec.DiskID] {
			set := t.Sets[id]
			k, n := key{domain: set.FailureDomain, spread: set.IsSpread()}, 0
			if len(set.Labels) > 0 {
				k.labels = fmt.Sprintf("%q", set.Labels)
			}
			for i := range set.Copies {
				if on := t.diskOwners[set.Copies[i].DiskID]; on != "" && !slices.Contains(h.disks, on) && n < set.Wanted() {
					k.beside[n], n = on, n+1
				}
			}
			if n == set.Wanted() { // its successor has its room already
				continue
			}
			slices.Sort(k.beside[:n])
			g := byKey[k]
			if g == nil {
				g = &lostCopies{request: t.RequestExcluding(set, 1, PlacementHints{Exclude: e.unreachable})}
				g.request.ReplicaBytes, g.request.Beside = 0, slices.Clone(k.beside[:n])
				byKey[k], groups = g, append(groups, g)
			}
			size := t.largest(set)
			g.sizes, g.bytes, bytes = append(g.sizes, size), g.bytes+size, bytes+size
		}
	}
	for _, g := range groups {
		slices.Sort(g.sizes)
	}
	slices.SortFunc(groups, func(a, b *lostCopies) int {
		return cmp.Or(cmp.Compare(b.bytes, a.bytes), slices.Compare(a.request.Beside, b.request.Beside))
	})
	return groups, bytes
}

// findTargets lists a group's targets until they are sure to take its largest copy, although they get
// this load. It reports whether they are.
func (e *lossEstimate) findTargets(h *storageHost, g *lostCopies, load int64) bool {
	size, spare := g.sizes[len(g.sizes)-1], int64(0)
	g.targets = g.targets[:0]
	for i, to := range e.targets {
		if to.host == h.name || e.rules.Check(g.request, to.disk) != nil {
			continue
		}
		g.targets = append(g.targets, i)
		if spare += to.spare(size); spare > load-size {
			return true
		}
	}
	return false
}

// spare returns how many bytes a disk must get before a copy of this size no longer fits.
func (to *lossTarget) spare(size int64) int64 {
	if size < to.tightAt {
		return max(0, to.room+to.garbage-size+1)
	}
	return max(0, to.room-size+1)
}

func (e *lossEstimate) spare(targets []int, size int64) (sum int64) {
	for _, i := range targets {
		sum += e.targets[i].spare(size)
	}
	return sum
}

func haveCommon(a, sorted []int) bool {
	return slices.ContainsFunc(a, func(i int) bool {
		_, found := slices.BinarySearch(sorted, i)
		return found
	})
}

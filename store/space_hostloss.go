package store

import (
	"cmp"
	"maps"
	"slices"

	"github.com/gravenio/graven/store/placement"
)

// HostLoss says whether the other hosts could take the copies of a host.
type HostLoss struct {
	// Host has the largest store disks; "" if there are none.
	Host string
	// NoDomain counts the copies for which no other failure domain has a suitable disk.
	NoDomain int
	// NoRoom counts the other copies that would find no room, and NoRoomBytes is their size.
	NoRoom      int
	NoRoomBytes int64
}

// largestHost returns the host with the largest store disks. Of several, it returns the fullest.
func (t *tables) largestHost() string {
	size, used := map[string]int64{}, map[string]int64{}
	for id, row := range t.disks {
		size[t.hostOf(id)] += row.rec.SizeBytes
		used[t.hostOf(id)] += row.rec.UsedBytes
	}
	if len(size) == 0 {
		return ""
	}
	return slices.MaxFunc(slices.Collect(maps.Keys(size)), func(a, b string) int {
		return cmp.Or(cmp.Compare(size[a], size[b]), cmp.Compare(used[a], used[b]), cmp.Compare(b, a))
	})
}

// lossOf places the copies of a host on the other hosts, the largest copy first.
func (t *tables) lossOf(host string) HostLoss {
	index, others, unreachable := placement.NewIndex(), map[string]placement.Daemon{}, t.unreachableDisks()
	var lost []placement.Request
	for _, id := range slices.Sorted(maps.Keys(t.disks)) {
		row := t.disks[id]
		if t.hostOf(id) != host {
			d := row.placeable
			d.ID, d.FreeBytes = id, max(1, d.FreeBytes) // an empty copy always fits
			others[id] = d
			index.Put(d)
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(t.onDisk[row.rec.DiskID])) {
			if set := t.sets[key]; len(set.Copies) <= set.Wanted() {
				lost = append(lost, t.requestExcluding(set, 1, placementHints{exclude: unreachable}))
			}
		}
	}
	slices.SortStableFunc(lost, func(a, b placement.Request) int { return cmp.Compare(b.ReplicaBytes, a.ReplicaBytes) })
	out := HostLoss{Host: host}
	for i, r := range lost {
		bytes := r.ReplicaBytes
		if to, err := index.Place(r, uint64(i)); err == nil {
			d := others[to[0]]
			d.FreeBytes = max(1, d.FreeBytes-bytes)
			others[d.ID] = d
			index.Put(d)
			continue
		}
		r.ReplicaBytes = 0
		if _, err := index.Place(r, 0); err != nil {
			out.NoDomain++
		} else {
			out.NoRoom, out.NoRoomBytes = out.NoRoom+1, out.NoRoomBytes+bytes
		}
	}
	return out
}

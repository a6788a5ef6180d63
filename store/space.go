package store

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/balance"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/planner"
)

// Space sums up the store disks, and the volumes on them.
type Space struct {
	// SizeBytes, UsedBytes and FreeBytes are the raw space of the disks that work.
	SizeBytes, UsedBytes, FreeBytes int64
	// StoredBytes counts one copy of each volume. UsableBytes is how much more fits, with Copies copies on different hosts.
	StoredBytes, UsableBytes int64
	Copies                   int
	// PromisedBytes is the sum of the volumes' sizes.
	PromisedBytes int64
	HostLoss      HostLoss
	// Rebuild is what degraded volumes lack, and Balance what has to move between disks.
	Rebuild, Balance Backlog
}

// Backlog is data that has to be copied.
type Backlog struct {
	Volumes int
	Bytes   int64
	rate    float64 // bytes a second, as gateways and agents report it
}

// Left returns the time that the backlog takes at the present rate; 0 if nothing is being copied.
func (b *Backlog) Left() time.Duration {
	const longest = 365 * 24 * time.Hour
	if b.rate == 0 {
		return 0
	}
	return time.Duration(min(float64(b.Bytes)/b.rate, longest.Seconds()) * float64(time.Second))
}

// Space returns the state of the store disks in the view. Its cost grows with the number of copies.
func (s *Store) Space() Space {
	s.view.mu.RLock()
	defer s.view.mu.RUnlock()
	return s.view.t.space(s.DefaultCopies())
}

func (t *tables) space(copies int) Space {
	out, rooms := Space{Copies: copies, HostLoss: t.lossOf(t.largestHost())}, map[string]int64{}
	for id, row := range t.disks {
		d := &row.rec.Disk
		if !t.offers(id) || d.Error != "" {
			continue
		}
		out.SizeBytes, out.UsedBytes, out.FreeBytes = out.SizeBytes+d.SizeBytes, out.UsedBytes+d.UsedBytes, out.FreeBytes+d.FreeBytes
		if !row.placeable.Draining && !d.ZeroWeight {
			rooms[t.hostOf(id)] += max(0, d.FreeBytes-row.incoming-diskReserve(d))
		}
	}
	out.UsableBytes = usableBytes(slices.Collect(maps.Values(rooms)), copies)
	for id, set := range t.sets {
		if v := t.volumes[id]; v != nil && v.rec != nil {
			out.PromisedBytes += v.rec.SizeBytes
		}
		size := t.largest(set)
		out.StoredBytes += size
		t.addBacklog(&out, id, set, size)
	}
	for _, o := range t.copyMoves {
		if o.Reason == planner.Balance { // otherwise the rules may allow no further move
			out.Balance.Bytes += balance.Excess(t.diskBins(), float64(cmp.Or(t.planner.Limits.MaxImbalancePercent, DefaultImbalancePercent))/100)
			break
		}
	}
	return out
}

// usableBytes returns how much data fits into hosts with these rooms, if no host has two copies of a byte.
func usableBytes(rooms []int64, copies int) int64 {
	var rest int64
	for _, r := range rooms {
		rest += r
	}
	slices.Sort(rooms)
	usable := rest / int64(copies)
	for i := 1; i < copies && i <= len(rooms); i++ { // the largest hosts take one copy each
		rest -= rooms[len(rooms)-i]
		usable = min(usable, rest/int64(copies-i))
	}
	return usable
}

// addBacklog adds the bytes that a volume needs until it has enough complete copies that can stay.
func (t *tables) addBacklog(s *Space, volumeID string, set *schema.CopySetRecord, size int64) {
	staying, leaving, begun := 0, 0, int64(0)
	for i := range set.Copies {
		c := &set.Copies[i]
		switch state, _ := t.copyState(c); {
		case state == CopyOK && c.Complete:
			staying++
		case state == CopyOK:
			begun += t.reported(c).Bytes
		case state == CopyDraining && c.Complete:
			leaving++
		}
	}
	if staying >= set.Wanted() || size == 0 {
		return
	}
	b, left := &s.Balance, max(0, int64(set.Wanted()-staying)*size-begun)
	if staying+leaving < set.Wanted() {
		b = &s.Rebuild
	}
	if l := t.logOfVolume(volumeID); l != nil && l.writer != nil {
		if r := t.volumes[volumeID].report; r != nil && r.UncopiedSeconds > 0 {
			b.rate += float64(r.UncopiedBytes) / float64(r.UncopiedSeconds)
			if staying+1 == set.Wanted() { // a returning copy also has objects that were deleted
				left = r.UncopiedBytes
			}
		}
	}
	b.Volumes, b.Bytes = b.Volumes+1, b.Bytes+left
}

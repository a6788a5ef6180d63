package copies

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/headroom"
	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/store/internal/balance"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// Space sums up the store disks, and the volumes on them.
type Space struct {
	// SizeBytes, UsedBytes and FreeBytes are the raw space of the disks that work.
	SizeBytes, UsedBytes, FreeBytes int64
	// StoredBytes counts one copy of each volume. UsableBytes is how much more fits, with Copies copies on different hosts.
	StoredBytes, UsableBytes int64
	Copies                   int
	// SavedBytes is how much more StoredBytes would be without compression.
	SavedBytes int64
	// PromisedBytes is the sum of the volumes' sizes.
	PromisedBytes int64
	// FullPercent is the fill above which a disk is nearly full. At MaxFillPercent, background work stops.
	FullPercent, MaxFillPercent int
	HostLoss                    HostLoss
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

// Space returns the state of the store disks in the view.
func (s *Service) Space() Space {
	s.view.RLock()
	defer s.view.RUnlock()
	return s.view.t.Space(s.DefaultCopies())
}

// Space adds up the store disks, for volumes with a number of copies.
func (t *Table) Space(copies int) Space {
	out, rooms := Space{Copies: copies, HostLoss: t.hostLoss()}, map[string]int64{}
	out.FullPercent, out.MaxFillPercent = t.fullPercent(), t.maxFillPercent()
	for id, row := range t.Disks {
		d := &row.Rec.Disk
		if !t.Offers(id) || d.Error != "" {
			continue
		}
		out.SizeBytes, out.UsedBytes, out.FreeBytes = out.SizeBytes+d.SizeBytes, out.UsedBytes+d.UsedBytes, out.FreeBytes+d.FreeBytes
		if !row.Placeable.Draining && !d.ZeroWeight {
			rooms[t.HostOf(id)] += max(0, guestsRoom(d)-row.incoming)
		}
	}
	out.UsableBytes = headroom.Usable(slices.Collect(maps.Values(rooms)), copies)
	for id, set := range t.Sets {
		if v := t.Volumes[id]; v != nil && v.Rec != nil {
			out.PromisedBytes += v.Rec.SizeBytes
		}
		if set.PartID == partid.First {
			t.addVolume(&out, id)
		}
	}
	for _, o := range t.CopyMoves {
		if o.Reason == planner.Balance { // otherwise the rules may allow no further move
			out.Balance.Bytes += balance.Excess(t.DiskBins(),
				float64(cmp.Or(t.Planner.Limits.MaxImbalancePercent, view.DefaultImbalancePercent))/100)
			break
		}
	}
	return out
}

// addVolume adds what a volume stores, and what it has to copy.
func (t *Table) addVolume(s *Space, volumeID string) {
	var copying schema.VolumeReport
	if l := t.LogOfVolume(volumeID); l != nil && l.Writer != nil && t.Volumes[volumeID].Report != nil {
		copying = *t.Volumes[volumeID].Report
	}
	var counted []*Backlog
	var stored int64
	for _, set := range t.SetsOf(volumeID) {
		size := t.largest(set)
		stored += size
		b, lacking, begun := t.backlogOf(s, set)
		if lacking <= 0 || size == 0 {
			continue
		}
		if lacking == 1 && copying.UncopiedSeconds > 0 && !set.IsSpread() { // a returning copy also has objects that were deleted
			b.Bytes += copying.UncopiedBytes
		} else {
			b.Bytes += max(0, int64(lacking)*size-begun)
		}
		if !slices.Contains(counted, b) {
			counted = append(counted, b)
		}
	}
	s.StoredBytes += stored
	if retired := t.Retired[volumeID]; retired != nil {
		s.SavedBytes += retired.Saving.In(stored)
	} else if v := t.Volumes[volumeID]; v != nil && v.Report != nil {
		s.SavedBytes += v.Report.Compression.SavedBytes
	}
	for _, b := range counted {
		if b.Volumes++; copying.UncopiedSeconds > 0 {
			b.rate += float64(copying.UncopiedBytes) / float64(copying.UncopiedSeconds) / float64(len(counted))
		}
	}
}

// backlogOf returns how many more complete copies that can stay a part needs, how many bytes these have already, and where they count.
func (t *Table) backlogOf(s *Space, set *schema.CopySetRecord) (b *Backlog, lacking int, begun int64) {
	a := t.account(set)
	if a.Settled.Len() >= set.Wanted() {
		return nil, 0, 0
	}
	for i := range set.Copies {
		if state, _ := t.stateIn(set, &a, i); state == CopyOK && !a.Readable.Has(i) {
			begun += t.reported(&set.Copies[i]).Bytes
		}
	}
	if b = &s.Balance; a.IsDegraded() {
		b = &s.Rebuild
	}
	return b, set.Wanted() - a.Settled.Len(), begun
}

// Usage returns the size and the used bytes of the disks that work.
func (t *Table) Usage() (size, used int64) {
	for id, row := range t.Disks {
		if d := row.Rec; t.Offers(id) && d.Error == "" {
			size, used = size+d.SizeBytes, used+d.UsedBytes
		}
	}
	return size, used
}

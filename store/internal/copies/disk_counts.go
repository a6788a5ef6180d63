package copies

// CopySort groups copies.
type CopySort struct {
	State    CopyState
	Complete bool
}

// DiskCounts sums up the disks that daemons offer, and the copies on them.
type DiskCounts struct {
	// SizeBytes, UsedBytes and FreeBytes are those of disks that can be used now.
	SizeBytes, UsedBytes, FreeBytes int64
	Damaged                         int
	Copies                          map[CopySort]int
}

// CountDisks counts the disks and the copies.
func (v *View) CountDisks() DiskCounts {
	v.RLock()
	defer v.RUnlock()
	out := DiskCounts{Copies: make(map[CopySort]int)}
	for id, row := range v.t.Disks {
		d := row.Rec
		for i := range d.Copies {
			out.Damaged += d.Copies[i].Damaged
		}
		if v.t.Offers(id) && d.Error == "" {
			out.SizeBytes, out.UsedBytes, out.FreeBytes = out.SizeBytes+d.SizeBytes, out.UsedBytes+d.UsedBytes, out.FreeBytes+d.FreeBytes
		}
	}
	for _, set := range v.t.Sets {
		for i := range set.Copies {
			state, _ := v.t.copyState(&set.Copies[i])
			out.Copies[CopySort{state, set.Copies[i].Complete && set.Generation >= v.t.Generation}]++
		}
	}
	return out
}

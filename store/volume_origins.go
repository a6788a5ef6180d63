package store

import (
	"fmt"
)

// OriginCopies is a volume from which a clone descends, directly or indirectly, with its copies on
// store disks. The clone also reads these copies.
type OriginCopies struct {
	VolumeID, Name string
	Deleted        bool
	Copies         []VolumeCopy
}

// origins returns the origins of a volume that have copies.
func (t *tables) origins(id string) (all []OriginCopies) {
	for _, origin := range t.OriginIDs(id) {
		o := OriginCopies{VolumeID: origin, Name: t.VolumeName(origin, ""), Copies: t.copies.VolumeCopies(origin)}
		if retired := t.Retired[origin]; retired != nil {
			o.Name, o.Deleted = retired.Name, true
		}
		if len(o.Copies) > 0 {
			all = append(all, o)
		}
	}
	return all
}

// storeFailure returns why a volume can't use its store, or "". A gateway notices only the failures
// of its own requests, so unavailable copies also count: while the volume is served, and, if an
// outage has already started, until the copies are available again.
func (t *tables) storeFailure(id string, already bool) string {
	if already || t.IsServed(id) {
		if t.copies.UnreadablePart(id) != nil {
			return "no complete copy can be read"
		}
		for _, origin := range t.OriginIDs(id) {
			if t.copies.UnreadablePart(origin) != nil {
				return fmt.Sprintf("no complete copy of its origin, %s, can be read", t.copies.TitleOfVolume(origin))
			}
		}
	}
	if report := t.Volumes[id].Report; report != nil {
		return report.StoreError
	}
	return ""
}

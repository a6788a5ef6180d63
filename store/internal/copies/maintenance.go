package copies

import "github.com/gravenio/graven/store/internal/schema"

func (t *Table) diskInMaintenance(name string) bool { return t.InMaintenance(DaemonOfDisk(name)) }

// isCopyPostponed reports whether no timer may rebuild the copy with this index elsewhere.
func (t *Table) isCopyPostponed(set *schema.CopySetRecord, i int) bool {
	if len(t.Maintenance) == 0 {
		return false
	}
	if state, on := t.copyState(&set.Copies[i]); state == CopyLost || !t.diskInMaintenance(on) {
		return false
	}
	complete := 0
	for j := range set.Copies {
		if j == i {
			continue
		}
		c := &set.Copies[j]
		if state, _ := t.copyState(c); state != CopyOK && state != CopyDraining {
			return false
		}
		if c.Complete {
			complete++
		}
	}
	return complete >= set.Wanted()-1 || set.CompleteCopies() == 0 // a volume that was never opened has no complete copy
}

// awaitsPostponedCopy reports whether a copy has missed objects during its daemon's maintenance, and is still
// unavailable. The copy that has got these objects instead is then not filled.
func (t *Table) awaitsPostponedCopy(set *schema.CopySetRecord) bool {
	for i := range set.Copies {
		if c := &set.Copies[i]; !c.Complete && t.isCopyPostponed(set, i) && t.FailingFor(t.diskOwners[c.DiskID]) > 0 {
			return set.CompleteCopies() > 0
		}
	}
	return false
}

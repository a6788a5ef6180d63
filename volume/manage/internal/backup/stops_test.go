package backup

import (
	"cmp"
	"testing"

	"github.com/gravenio/graven/internal/volumes/schedule"
)

// behindItsPartner returns a standby that lacks three backups, of which the primary's partner has the first two.
func (w *world) behindItsPartner() (primary, standby *fakeVolume, common Snapshot) {
	primary = w.emptyVolume()
	primary.owner = "ann"
	w.must(primary.write(0).backup(nil))
	standby = primary.standby()
	slow := w.emptyVolume()
	standby.record.Primary.Partners = []string{slow.id}
	for cell := range uint64(2) {
		w.must(primary.write(perRegion + cell).backup(nil))
		w.must(cmp.Or(errorOf(slow.Take(w.Context(), schedule.SnapshotName("p", w.clock))), slow.backup(nil)))
	}
	common = primary.snapshots[len(primary.snapshots)-1]
	w.must(primary.write(perRegion + 2).backup(nil))
	return primary, standby, common
}

func TestStandbyStopsAtTheNewestMomentOfItsPartners(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b, common := w.behindItsPartner()
	w.must(b.follow(nil))
	w.want(b.disk.equals(a.disk), "the standby has not reached the newest backup")
	w.want(len(b.snapshots) == 3 && b.snapshots[1].Name == common.Name, "the standby has imported %v", b.snapshots)
}

func TestDamagedStopStopsNoStandby(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b, common := w.behindItsPartner()
	runs, err := w.target(nil).list(t.Context(), a.id)
	w.must(err)
	w.stored.Store(runs.firstOf(common).object(), []byte("rot"))
	w.must(errorOf(b.site(nil).FollowOnce(t.Context())))
	w.want(b.disk.equals(a.disk), "the standby has not reached the newest backup")
}

func TestStopOfAFormerOwnerStopsNoStandby(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b, _ := w.behindItsPartner()
	a.owner, b.owner = "bob", "bob"
	w.must(cmp.Or(a.write(0).backup(nil), b.follow(nil)))
	w.want(b.disk.equals(a.disk), "the standby has not reached the newest backup")
}

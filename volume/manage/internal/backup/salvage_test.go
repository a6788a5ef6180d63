package backup

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

// backupWhole makes a backup that sends each region whole.
func (v *fakeVolume) backupWhole() *Backup {
	v.clock = v.clock.Add(2 * schedule.Day)
	refresh := int64(schedule.Day / time.Second)
	v.must(v.backupBy(schedule.Policy{
		Name: "p", EverySeconds: 60, KeepLast: 100, Backup: "t", RefreshSeconds: refresh,
	}, nil))
	return v.newestBackup()
}

func (w *world) newestBackup() *Backup {
	all := w.backups()
	return all[len(all)-1]
}

func (w *world) rot(b *Backup, region int32) {
	name := pieceName(b.series, b.name, region)
	w.want(w.content(name) != nil, "there is no piece %s", name)
	w.stored.Store(name, []byte("rot"))
}

// wantSalvaged restores a backup that has lost one range.
func (w *world) wantSalvaged(target *Target, b *Backup, want *disk) {
	w.Helper()
	lost, err := target.Salvage(w.Context(), b, &feedback.Sink{})
	w.want(err == nil && len(lost) == 1, "lost %v: %v", lost, err)
	got := newDisk(0)
	w.must(target.Restore(w.Context(), b, func(_ context.Context, export io.Reader) error {
		r, err := rbddiff.NewReader(export)
		w.must(err)
		return errorOf(got.apply(r))
	}))
	w.want(got.equals(want), "the disk has %v, want %v", got.cells, want.cells)
}

func TestSalvageTakesALostRegionFromOlderBackups(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	first, want := w.newestBackup(), v.disk.clone()
	second := v.write(0).backupWhole()
	w.must(v.write(1).backup(nil))
	third := v.write(2, perRegion).backupWhole()
	w.must(v.write(3).backup(nil))
	b, whole := w.newestBackup(), v.disk.clone()
	v.write(4).backupWhole() // a later backup may have what the user wants to get rid of

	// Each lost piece takes its own change with it, and leaves the increments after it.
	w.rot(third, 0)
	whole.cells[2] = want.cells[2]
	w.wantSalvaged(w.target(nil), b, whole)
	position := b.position(1)

	w.rot(second, 0)
	whole.cells[0] = want.cells[0]
	w.wantSalvaged(w.target(nil), b, whole)
	w.want(!b.Has(position), "a restore would continue on a disk with other data")

	w.rot(first, 0)
	for _, cell := range []uint64{0, 2, 4, 5, 6, perRegion - 1} {
		delete(whole.cells, cell)
	}
	w.wantSalvaged(w.target(nil), b, whole)
}

func TestSalvageHoldsTheOlderBackup(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	older, b := w.newestBackup(), v.write().backupWhole()
	w.rot(b, 0)
	w.must(errorOf(w.target(nil).Salvage(t.Context(), b, &feedback.Sink{})))
	w.must(w.target(nil).Restore(t.Context(), b, func(context.Context, io.Reader) error {
		w.want(len(w.names(older.object()+holdSuffix)) == 1, "a policy may delete the older backup")
		return nil
	}))
	w.want(!strings.Contains(strings.Join(w.names(""), " "), holdSuffix), "a hold is left: %v", w.names(runsFolder))
}

func TestSalvageTakesNoForeignData(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.emptyVolume()
	v.owner = "ann"
	w.must(v.write(0).backup(nil))
	want := v.disk.clone()
	w.must(v.rival().write(0, 1).backup(nil))
	v.owner = "bob"
	b := v.write(0).backupWhole()
	w.rot(b, 0)
	w.wantSalvaged(w.target(nil), b, want)

	asBob := w.target(nil)
	asBob.Owns = func(owner string, _ []string) bool { return owner == "bob" }
	w.wantSalvaged(asBob, b, newDisk(want.size))
}

func TestSalvageGoesBackToTheFormerPrimary(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	promoted, want := v.standby(), v.disk.clone()
	promoted.record.Standby = false
	b := promoted.write(0).backupWhole()
	w.rot(b, 0)
	w.wantSalvaged(w.target(nil), b, want)
}

func TestSalvageTakesNothingFromADrill(t *testing.T) {
	t.Parallel()
	for _, isFollowedDeleted := range []bool{false, true} {
		w := newWorld(t)
		v := w.volume()
		want := v.disk.clone()
		w.must(v.rival().write(0, 1).backup(nil))
		followed := v.write(0).backupWhole()
		promoted := v.standby()
		promoted.record.Standby = false
		b := promoted.write(0).backupWhole()
		w.rot(b, 0)
		if isFollowedDeleted {
			w.must(w.rm(nil, followed))
		} else {
			w.rot(followed, 0)
		}
		w.wantSalvaged(w.target(nil), b, want)
	}
}

func TestSalvageInPlaceKeepsWhatASnapshotHas(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	b := w.newestBackup()
	w.must(v.write(perRegion).backup(nil))
	v.snapshots = v.snapshots[1:]
	w.rot(b, 0)
	lost, err := v.site(nil).SalvageInPlace(t.Context(), b)
	w.want(err == nil && lost == nil, "lost %v: %v", lost, err)
	v.replace(b)
}

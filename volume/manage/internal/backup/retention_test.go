package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/volume/objects"
)

// restorable counts the backups that can be restored, and leaves no marker.
func (w *world) restorable() (n int) {
	for _, b := range w.backups() {
		if w.restore(refusing("put", "", objects.ErrDenied), b) == nil {
			n++
		}
	}
	return n
}

func refusing(verb, prefix string, err error) hook {
	return func(r request) error {
		if r.verb == verb && strings.HasPrefix(r.name, prefix) {
			return err
		}
		return nil
	}
}

func TestRetentionAfterALostPiece(t *testing.T) {
	t.Parallel()
	for _, content := range [][]byte{nil, {}} {
		w := newWorld(t)
		v := w.volume()
		w.must(v.write(0).backupKeeping(2, nil))
		lost := w.names(piecesFolder)[2]
		w.stored.Store(lost, content)
		if content == nil {
			w.stored.Delete(lost)
		}
		w.must(v.write(perRegion).backupKeeping(2, nil))
		w.want(w.restorable() == 2 && v.damage != "", "%d backups restore; reported: %q", w.restorable(), v.damage)
	}
}

func TestRetentionAfterARottenPiece(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	w.must(v.write(0).backupKeeping(2, nil))
	w.content(w.names(piecesFolder)[2])[200] ^= 1
	for _, want := range []int{1, 2, 2} {
		w.must(v.write(perRegion).backupKeeping(2, nil))
		w.want(w.restorable() == want, "%d backups restore, want %d", w.restorable(), want)
	}
	w.want(w.wantWhole() == 2 && v.damage == "", "damaged backups stay: %s", v.damage)
}

func TestArchivedPiecesAreSentAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	w.stored.Store(w.names(piecesFolder)[0], make([]byte, minArchived))
	archive := refusing("get", piecesFolder+v.id+"/"+w.backups()[0].name, objects.ErrArchived)
	w.must(cmp.Or(v.write().backup(archive), w.restore(archive, w.backups()[1])))
	w.want(strings.HasPrefix(v.damage, "1 of 2"), "the report is %q", v.damage)
}

// tiering is a bucket of S3's class Intelligent-Tiering.
type tiering struct{ objects.Store }

func (s tiering) ListClasses(ctx context.Context, prefix string, visit func(string, int64, string) error) error {
	return s.List(ctx, prefix, func(name string, _ int64) error {
		return visit(name, minArchived, "INTELLIGENT_TIERING")
	})
}

// That class archives the objects that were not read for months, and still lists them under its own name.
func TestPiecesArchivedForLackOfReadsAreSentAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	w.must(v.write(0).backup(nil))
	cold := refusing("get", w.names(piecesFolder)[2], objects.ErrArchived) // the oldest pieces were read all the time
	for i := 0; i < 200 && v.damage == ""; i++ {                           // each check has a chance of 1 in 3
		s := v.site(cold)
		s.store = tiering{s.store}
		w.must(errorOf(s.Backup(t.Context(), v.snapshots[len(v.snapshots)-1].ID.String(), nil)))
	}
	all := w.backups()
	w.must(w.restore(cold, all[len(all)-1]))
}

func TestRetentionPassesWhatItCannotDelete(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	locked := refusing("delete", w.backups()[0].object(), objects.ErrDenied)
	for range 3 {
		w.must(v.write(0).backupKeeping(1, locked))
	}
	w.want(w.wantWhole() == 2 && v.record.Backups[0].RetentionError != "", "the record is %+v", v.record)
	w.must(v.backupKeeping(1, nil))
	w.want(w.wantWhole() == 1 && v.record.Backups[0].RetentionError == "", "the record is %+v", v.record)
}

func TestPausedRetention(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	v.paused = true
	w.must(v.write(0).backupKeeping(1, nil))
	w.want(w.wantWhole() == 2, "a backup was deleted")
}

func TestGroupKeepsACommonMoment(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	fast, slow := w.emptyVolume(), w.emptyVolume()
	fast.partners, slow.partners = []string{slow.id}, []string{fast.id}
	for round := range 9 {
		w.must(fast.write(0).backupKeeping(1, nil))
		switch round % 3 {
		case 0:
			w.clock = w.clock.Add(-time.Minute)
			slow.write(0)
			fast.snapshots = fast.snapshots[len(fast.snapshots)-1:]
		case 2:
			w.must(slow.backupKeeping(1, nil))
		}
		all := w.backups()
		for _, b := range writtenBy(all, []string{slow.id}) {
			isSame := func(o *Backup) bool { return o != b && o.Snapshot == b.Snapshot }
			w.want(slices.ContainsFunc(all, isSame), "round %d: only the slow volume has %s", round, b.Snapshot)
		}
		w.want(len(all) <= 5, "round %d: %d backups stay", round, len(all))
	}
}

func TestRequestsOutlastAnOutage(t *testing.T) {
	t.Parallel()
	for cause, want := range map[error]error{errAway: nil, objects.ErrDenied: ErrDenied} {
		w, failures := newWorld(t), 20*attempts
		w.volume()
		target := w.target(func(r request) error {
			if r.verb != "get" || failures == 0 {
				return nil
			}
			failures--
			return cause
		})
		target.Outlast = time.Hour
		err := target.Restore(t.Context(), w.backups()[0], w.emptyVolume().Import)
		w.want(errors.Is(err, want), "after %q: got %v, want %v", cause, err, want)
	}
}

func TestRemainsOfAFirstBackupCanBeFound(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	gone, other := w.emptyVolume(), w.volume()
	gone.name = "gone"
	full := refusing("put", piecesFolder, objects.ErrFull)
	w.want(gone.write(0).backup(full) != nil, "a full target has taken a backup")
	hint := fault.Hint(other.write(0).backup(full), func(error) string { return "" })
	w.want(strings.Contains(hint, gone.id), "the hint is %q", hint)

	w.must(other.backup(nil))
	for name, want := range map[string]bool{other.name: false, gone.name: true} {
		cleared, err := w.target(nil).ClearNamed(t.Context(), name)
		w.want(err == nil && cleared == want, "%s: cleared is %v: %v", name, cleared, err)
	}
	w.wantNoGarbage()
}

// Of each day, the fast disk's newest backup is from a moment that the slow disk has skipped.
func TestGroupKeepsACommonMomentOfEachPeriod(t *testing.T) {
	t.Parallel()
	const days = 4
	daily := schedule.Policy{Name: "p", EverySeconds: 3600, KeepDaily: days}
	for _, c := range []struct {
		skips, grows bool
		most         int
	}{{false, false, 2*days + 1}, {true, false, 3 * days}, {true, true, 3*days + 3}} {
		w := newWorld(t)
		fast, slow, added := w.emptyVolume(), w.emptyVolume(), w.emptyVolume()
		fast.partners, slow.partners = []string{slow.id}, []string{fast.id}
		guest := []*fakeVolume{fast, slow}
		for day := 1; day <= days+1; day++ {
			if c.grows && day == days+1 {
				fast.partners, slow.partners = append(fast.partners, added.id), append(slow.partners, added.id)
				guest, added.partners = append(guest, added), []string{fast.id, slow.id}
			}
			for _, hour := range []int{22, 23} {
				for _, v := range guest {
					w.clock = time.Date(2027, 1, day, hour, 0, 0, 0, time.UTC)
					v.write()
					if v != slow || hour == 22 || !c.skips {
						w.must(v.backupBy(daily, nil))
					}
				}
			}
		}

		all, common := w.backups(), map[int]bool{}
		for _, b := range writtenBy(all, []string{slow.id}) {
			isSame := func(o *Backup) bool { return o.Snapshot == b.Snapshot }
			if slices.ContainsFunc(writtenBy(all, []string{fast.id}), isSame) {
				common[b.time.Day()] = true
			}
		}
		w.want(len(common) == days && len(all) <= c.most, "%+v: %d backups, with common moments on the days %v",
			c, len(all), common)
	}
}

// A repeated restore may plan a later backup for a disk that fails again, and then need the earlier one.
func TestRepeatedPlanKeepsItsEarlierHolds(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	for range 2 {
		w.must(w.target(nil).Hold(t.Context(), v.id, w.newestBackup().id, "plan"))
		w.must(v.write(0).backupKeeping(1, nil))
	}
	w.want(len(w.backups()) == 3, "%d backups are left, want two held ones and the newest", len(w.backups()))
	w.must(w.target(nil).Hold(t.Context(), v.id, "", "plan"))
	w.must(v.write(0).backupKeeping(1, nil))
	w.want(len(w.backups()) == 1, "%d backups are left after the release", len(w.backups()))
}

func TestHoldFailsUnlessTheClientMayOnlyRead(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v, id := w.volume(), w.newestBackup().id
	w.must(w.target(refusing("put", "", objects.ErrDenied)).Hold(t.Context(), v.id, id, "plan"))
	err := w.target(refusing("put", "", objects.ErrFull)).Hold(t.Context(), v.id, id, "plan")
	w.want(errors.Is(err, errFull), "a hold in a full target has returned %v", err)
}

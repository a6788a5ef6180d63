package backup

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/test/testseed"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/objects"
)

func TestRandomHistories(t *testing.T) {
	t.Parallel()
	w, random := newWorld(t), rand.New(rand.NewPCG(testseed.New(t), 0))
	v := w.volume()
	s := v.standby()
	for range 60 {
		cell := func() uint64 { return (random.Uint64N(3)*perRegion + random.Uint64N(12)) % (v.disk.size / cellSize) }
		switch some := random.IntN(len(v.snapshots)); random.IntN(8) {
		case 0:
			v.disk.resize((1+random.Uint64N(3))*regionSize + random.Uint64N(12)*cellSize)
		case 1:
			w.must(v.RollBack(t.Context(), v.snapshots[some]))
		case 2:
			v.snapshots = v.snapshots[:some]
		case 3:
			all := w.backups()
			w.must(w.rm(nil, all[random.IntN(len(all))]))
		case 4, 5:
			w.must(s.follow(nil))
			w.want(s.disk.equals(v.disk), "the standby differs")
		}
		delete(v.disk.cells, cell())
		w.must(v.write(cell(), cell(), cell()).backupKeeping(10, nil))
	}
	w.wantWhole()
}

func TestShrinkAndGrowth(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	s := v.standby()
	for _, size := range []uint64{3 * cellSize, 2 * regionSize} {
		v.disk.resize(size)
		w.must(v.write().backup(nil))
	}
	w.must(s.follow(nil))
	w.wantWhole()
}

func TestListsThatHaveParted(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	s := v.standby()
	w.must(cmp.Or(v.write(0, 1, 2, 3, 4, 5).backup(nil), v.write(6).backup(nil), s.follow(nil)))
	w.want(s.disk.equals(v.disk), "the standby differs")
}

// counting returns a hook that counts one kind of requests for pieces, and the other requests.
func counting(verb string, pieces, others *int) hook {
	*pieces, *others = 0, 0
	return func(r request) error {
		if strings.HasPrefix(r.name, piecesFolder) && r.verb == verb {
			*pieces++
		} else {
			*others++
		}
		return nil
	}
}

func TestRequestsAreFew(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	s := v.standby()
	var pieces, others int
	for range 12 {
		w.must(v.write(0).backupKeeping(8, counting("put", &pieces, &others)))
		w.want(pieces == 1 && others <= 14, "a backup has made %d requests for pieces and %d others", pieces, others)
		w.must(s.follow(counting("get", &pieces, &others)))
		w.want(pieces == 1 && others <= 7, "a follow has made %d requests for pieces and %d others", pieces, others)
	}
	w.must(cmp.Or(s.follow(nil), s.follow(counting("get", &pieces, &others))))
	w.want(pieces+others == 2, "a follow without news has made %d requests", pieces+others)
	w.must(v.backup(counting("put", &pieces, &others)))
	w.want(pieces == 0 && len(w.backups()) == 8, "a repeated backup has sent %d pieces", pieces)
	w.must(w.restore(counting("get", &pieces, &others), w.backups()[7]))
	w.want(pieces <= 4, "a restore of two regions has read %d pieces", pieces)
}

func TestOnlyARunWithAPieceIsContinued(t *testing.T) {
	t.Parallel()
	atEachRequest(t, func(w *world, p *point) {
		v := w.volume()
		_ = v.write(0, perRegion).backup(p.kills)
		begun, sent := w.names(runsFolder)[2:], len(w.names(piecesFolder)) > 2
		w.must(v.backup(func(r request) error {
			w.want(r.verb != "put" || w.content(r.name) == nil, "%s was sent again", r.name)
			return nil
		}))
		w.want(slices.Contains(begun, w.backups()[1].object()) == sent, "the first run had a piece: %v", sent)
		w.wantWhole()
	})
}

func TestRefusedRuns(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	v.write(0).claim = errAway
	w.want(v.backup(nil) != nil && len(w.backups()) == 1, "a former owner has made a backup")
	v.write(1).claim = nil
	w.must(v.backup(nil))
	for range 2 { // also without the snapshot of the newest backup
		_, err := v.site(nil).Backup(t.Context(), v.snapshots[1].ID.String(), nil)
		w.want(errors.Is(err, fault.ErrInvalid), "the backup of an older snapshot: %v", err)
		v.snapshots = v.snapshots[:2]
	}
	w.wantNoGarbage()
}

func TestNothingExpiresInAnOutage(t *testing.T) {
	t.Parallel()
	for trouble, verbs := range map[error]string{
		errAway: "put get list delete", objects.ErrFull: "put", syscall.EROFS: "put delete", hidden(""): "list",
	} {
		w := newWorld(t)
		v := w.volume()
		before, newest := w.names(""), v.newest
		w.clock = w.clock.AddDate(1, 0, 0)
		err := v.write(0).backupKeeping(1, func(r request) error {
			if strings.Contains(verbs, r.verb) {
				return trouble
			}
			return nil
		})
		w.want(err != nil && v.newest == newest, "%q: a backup was reported, so no alarm rises", trouble)
		w.want(slices.Equal(before, w.names("")), "%q: the target has changed", trouble)
		w.must(v.backupKeeping(2, nil))
		w.clock = w.clock.AddDate(-1, 0, 0)
		w.must(v.write(1).backupKeeping(2, nil))
		w.want(w.wantWhole() == 3, "%q: a jump of the clock has deleted a backup", trouble)
	}
}

func TestRefresh(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v, policy := w.volume(), schedule.Policy{Name: "p", EverySeconds: 60, KeepLast: 1, Backup: "t", RefreshSeconds: 120}
	for i, want := range []int{0, 2, 0, 2} {
		var pieces, others int
		w.must(v.write().backupBy(policy, counting("put", &pieces, &others)))
		w.want(pieces == want, "run %d has sent %d pieces, want %d", i, pieces, want)
	}
	w.wantWhole()
}

func TestNamesAndOwners(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	renamed, successor := w.volume(), w.emptyVolume()
	wantFound := func(q Query, n int, kind error) {
		t.Helper()
		found, err := w.target(nil).FindExactly(t.Context(), q)
		w.want(len(found) == n && errors.Is(err, kind), "%s: %d backups, %v", q, len(found), err)
	}
	renamed.name, successor.name, successor.owner = "v2", "v2", "ann"
	w.must(cmp.Or(renamed.write().backup(nil), successor.write().backup(nil)))
	ann := func(owner string, _ []string) bool { return owner == "ann" }
	wantFound(Query{Volume: "v1"}, 2, nil)
	wantFound(Query{Volume: "v2"}, 0, fault.ErrInvalid)
	wantFound(Query{Volume: "v2", Snapshot: successor.newest}, 1, nil)
	wantFound(Query{Volume: "v2", Owns: ann}, 1, nil)
	wantFound(Query{Volume: renamed.id}, 2, nil)
	wantFound(Query{Volume: renamed.id, Owns: ann}, 0, ErrNoBackup)
}

func TestListsHaveTheTimeOfALateSnapshot(t *testing.T) {
	t.Parallel()
	for late, isListed := range map[time.Duration]bool{0: false, 15 * time.Second: true, 48 * time.Hour: false} {
		w := newWorld(t)
		v := w.volume().write(1)
		newest := &v.snapshots[len(v.snapshots)-1]
		newest.Time = newest.takenAt().Add(late)
		w.must(v.backup(nil))
		listed := Listed(w.backups())
		if b := listed[len(listed)-1]; b.SnapshotAt.Equal(newest.Time) != isListed {
			t.Errorf("a snapshot that is %v late has the times %v and %v", late, b.TakenAt, b.SnapshotAt)
		}
	}
}

// Object lock keeps the versions of deleted objects, and the operator removes the delete markers.
func TestUndeletedBackupsDoNotPassForTheNewest(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	w.must(cmp.Or(v.write(0).backup(nil), v.write(1).backup(nil)))
	versions := map[string][]byte{}
	for _, name := range w.names("") {
		versions[name] = w.content(name)
	}
	w.stored.Clear()
	w.must(v.write(2).backup(nil))
	for name, content := range versions {
		w.stored.Store(name, content)
	}
	w.want(w.wantWhole() == 4 && w.newest(v.name, nil).Snapshot == v.newest, "a restore gets an older backup")
}

func TestUndeletedUnfinishedRunIsNoBackup(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	w.want(v.write(0).backup(refusing("put", piecesFolder, objects.ErrDenied)) != nil, "the backup has ended")
	versions := map[string][]byte{}
	w.must(w.target(func(r request) error {
		if r.verb == "delete" && w.content(r.name) != nil {
			versions[r.name] = w.content(r.name)
		}
		return nil
	}).Delete(t.Context(), w.backups(), true, &feedback.Sink{}))
	w.wantNoGarbage()

	for name, content := range versions {
		w.stored.Store(name, content)
	}
	w.want(w.wantWhole() == 1, "the target lists %d backups, want 1", len(w.backups()))
}

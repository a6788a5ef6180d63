package backup

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/volume/objects"
)

func TestRunWhileItsParentIsDeleted(t *testing.T) {
	t.Parallel()
	atEachRequest(t, func(w *world, p *point) {
		v := w.volume()
		_ = v.write(0).backup(p.does(func() { _ = w.rm(nil, w.backups()[0]) }))
		w.wantWhole()
		w.must(v.backup(nil))
	})
}

// newerBackups has another cluster make backups whose deletion lets a sweep free the pieces of the next run.
func (v *fakeVolume) newerBackups() []*Backup {
	other := v.rival()
	v.want(cmp.Or(other.write().backup(nil), other.write().backup(nil)) == nil, "the other cluster has failed")
	return slices.DeleteFunc(v.backups(), func(b *Backup) bool { return b.volumeID == v.id })
}

func TestRunWhileAnotherClusterSweeps(t *testing.T) {
	t.Parallel()
	atEachRequest(t, func(w *world, p *point) {
		v := w.volume()
		w.must(v.write(0, perRegion).backup(p.does(func() { _ = w.rm(nil, v.newerBackups()...) })))
		w.wantWhole()
	})
}

func TestSweepWhileASlowRunEnds(t *testing.T) {
	t.Parallel()
	atEachRequest(t, func(w *world, p *point) {
		v := w.volume()
		finish := suspend(request.putsManifest, v.write(0).backup)
		w.must(w.rm(p.does(finish), v.newerBackups()...))
		finish()
		w.wantWhole()
	})
}

func TestSweepDistrustsWhatItSees(t *testing.T) {
	t.Parallel()
	for _, trouble := range []string{"empty listings", "a torn listing", "an unreadable manifest"} {
		w := newWorld(t)
		v := w.volume()
		w.must(v.write(perRegion).backup(nil))
		first, listings := w.backups()[0], 0
		_ = w.target(func(r request) error {
			listsRuns := r.verb == "list" && strings.HasPrefix(r.name, runsFolder)
			switch {
			case trouble == "empty listings" && listsRuns:
				return hidden("")
			case trouble == "a torn listing" && listsRuns && listings == 0:
				listings++
				return hidden(first.name)
			case trouble == "an unreadable manifest" && r.name == first.object():
				return errAway
			}
			return nil
		}).sweep(t.Context(), v.id)
		w.want(w.wantWhole() == 2, "a backup is gone after %s", trouble)
	}
}

func TestKilledRunLeavesNothing(t *testing.T) {
	t.Parallel()
	atEachRequest(t, func(w *world, p *point) {
		v := w.volume()
		w.clock = w.clock.Add(schedule.Day)
		_ = v.write(0, perRegion).backupKeeping(1, p.kills)
		w.want(w.wantWhole() > 0, "no backup is left")
		w.clock = w.clock.Add(schedule.Day)
		w.must(v.write(1).backupKeeping(1, nil))
		w.want(w.wantWhole() == 1, "the policy has not kept exactly one backup")
		w.wantNoGarbage()
	})
}

func TestKilledDeletionOfTheLastBackup(t *testing.T) {
	t.Parallel()
	atEachRequest(t, func(w *world, p *point) {
		v := w.volume()
		if _ = w.rm(p.kills, w.backups()...); w.wantWhole() > 0 {
			w.must(w.rm(nil, w.backups()...))
		} else if p.left < 0 {
			w.must(errorOf(w.target(nil).Clear(t.Context(), v.id)))
		}
		w.want(len(w.names("")) == 0, "%q are left", w.names(""))
	})
}

func TestLateManifestRevivesNoBackup(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	var late request
	_ = v.write(perRegion).backup(func(r request) error {
		if r.putsManifest() && late.name == "" {
			late = r
			return errAway
		}
		return nil
	})
	w.must(v.backup(nil))
	w.must(w.rm(func(r request) error {
		if r.verb == "delete" && strings.HasSuffix(r.name, doneSuffix) {
			w.stored.Store(late.name, late.body)
			w.wantWhole()
		}
		return nil
	}, w.backups()[1]))
}

func TestRetentionSparesRestores(t *testing.T) {
	t.Parallel()
	for _, begunBefore := range []bool{false, true} {
		w := newWorld(t)
		v := w.volume()
		first := w.backups()[0]
		w.clock = w.clock.Add(schedule.Day)
		policy := func(h hook) error { return v.write(0, 1, 2, 3, 4, perRegion).backupKeeping(1, h) }
		prune := sync.OnceFunc(func() { w.want(policy(nil) == nil, "the policy has failed") })
		if begunBefore { // and so has not seen the hold
			prune = suspend(func(r request) bool { return r.verb == "delete" }, policy)
		}
		w.must(w.restore(func(r request) error {
			if strings.HasPrefix(r.name, piecesFolder) {
				prune()
			}
			return nil
		}, first))
		w.clock = w.clock.Add(schedule.Day)
		w.must(policy(nil))
		w.want(w.wantWhole() == 1, "the hold has outlasted the restore")
		w.wantNoGarbage()
	}
}

func TestRetentionSparesStandbysAndOthersBackups(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	s := v.standby()
	for range 3 {
		w.must(cmp.Or(v.write(0).backupKeeping(1, nil), v.write(1).backupKeeping(1, nil), s.follow(nil)))
	}
	w.want(s.disk.equals(v.disk) && s.fullImports == 1, "the standby differs, or has read all %d times", s.fullImports)
	w.must(cmp.Or(v.rival().write().backup(nil), errorOf(v.Take(t.Context(), "manual")), v.backup(nil)))
	w.clock = w.clock.Add(holdTime)
	w.must(v.write().backupKeeping(1, nil))
	w.want(w.wantWhole() == 3, "want the other cluster's backup, the user's, and the newest")
}

func TestFullTargetGivesUpExpiredData(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	v := w.volume()
	room := len(w.names(piecesFolder)) + 1
	for range 3 {
		w.must(v.write(perRegion).backupKeeping(1, func(r request) error {
			if r.verb == "put" && strings.HasPrefix(r.name, piecesFolder) && len(w.names(piecesFolder)) >= room {
				return objects.ErrFull
			}
			return nil
		}))
	}
	w.want(w.wantWhole() == 1, "the policy has not kept exactly one backup")
}

func TestFullTargetSaysWhyItStaysFull(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	err := w.emptyVolume().write(perRegion).backupKeeping(1, func(r request) error {
		if !strings.HasPrefix(r.name, piecesFolder) {
			return nil
		}
		return map[string]error{"put": objects.ErrFull, "list": objects.ErrRefused}[r.verb]
	})
	if !errors.Is(err, errFull) || !strings.Contains(err.Error(), objects.ErrRefused.Error()) {
		t.Errorf("the error is %v", err)
	}
}

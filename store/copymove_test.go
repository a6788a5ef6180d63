package store

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/planner"
)

func (f *fillingDisks) move(v *Volume, from, to int) *Operator {
	f.t.Helper()
	task, err := f.s.MoveCopy(f.t.Context(), v.Name, f.disks[from].DaemonID, f.disks[to].DaemonID)
	check(f.t, err)
	return task
}

// moveEnd returns the state in which the only move ends at this time, or "".
func (f *fillingDisks) moveEnd(w *copies.MoveWatch, now time.Duration) planner.State {
	f.s.view.core.RLock()
	defer f.s.view.core.RUnlock()
	return append(w.Ends(f.s.view.t.copies, now), planner.End{})[0].State
}

func TestMoveCopy(t *testing.T) {
	t.Parallel()
	f := newFillingDisks(t, Options{}, 100, 100, 1000, 12, 1)
	v, r := f.volume(10 << 30)
	refused := func(from, to, want string) {
		t.Helper()
		if _, err := f.s.MoveCopy(t.Context(), v.Name, from, to); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("from %s to %s: %v, want %q", from, to, err, want)
		}
	}
	refused(f.disks[2].DaemonID, "", "must be a daemon with a copy")
	refused(v.Copies[0].CopyID, f.disks[1].DaemonID, "has a copy already")
	refused(v.Copies[0].CopyID, f.disks[4].DaemonID, "too little free space")
	refused(v.Copies[0].CopyID, "d99", "no such daemon")
	check(t, f.s.CancelOperator(t.Context(), f.move(v, 0, 2).OperatorID))
	if len(f.leaving(v)) > 0 {
		t.Error("the copy leaves although its move was cancelled")
	}
	if first, again := f.move(v, 0, 3), f.move(v, 0, 3); first.Attempts != again.Attempts || len(f.leaving(v)) != 1 {
		t.Errorf("%+v, then %+v", first, again)
	}
	refused(f.disks[1].DaemonID, "", "is moving to")
	r.Add = true
	set := changed(t, f.s, v, r)
	if end := f.moveEnd(&copies.MoveWatch{}, 0); set.Copies[2].DaemonID != f.disks[3].DaemonID || end != "" {
		t.Fatalf("%q with %+v", end, set.Copies)
	}
	changed(t, f.s, v, ChangeCopiesRequest{Writer: r.Writer, Number: set.Number, Complete: []string{set.Copies[2].CopyID}, Remove: []string{v.Copies[0].CopyID}})
	if end := f.moveEnd(&copies.MoveWatch{}, 0); end != planner.Done {
		t.Errorf("the move ends as %q", end)
	}
}

func TestMoveEndsInTrouble(t *testing.T) {
	t.Parallel()
	f := newFillingDisks(t, Options{}, 100, 100, 100)
	v, r := f.volume(10 << 30)
	f.move(v, 0, 2)
	var set *CopySet
	for _, r.Add = range []bool{false, true} {
		set = changed(t, f.s, v, r)
		for i, want := range []planner.State{planner.Cancelled, planner.Cancelled, planner.Failed} {
			f.disks[i].Error = "I/O error"
			if f.report(); f.moveEnd(&copies.MoveWatch{}, 0) != want {
				t.Errorf("added %v: a failure of disk %d does not end the move as %s", r.Add, i, want)
			}
			f.disks[i].Error = ""
		}
		f.report()
	}
	var w copies.MoveWatch
	got := []planner.State{f.moveEnd(&w, 0)}
	f.disks[2].Copies = []StoredCopy{{CopyID: set.Copies[2].CopyID, VolumeID: v.VolumeID, Bytes: 1}}
	f.report()
	if got = append(got, f.moveEnd(&w, time.Hour), f.moveEnd(&w, 2*time.Hour)); !slices.Equal(got, []planner.State{"", "", planner.Failed}) {
		t.Errorf("at first, with progress, and without: %q", got)
	}
}

func TestWeightsSteerNewCopies(t *testing.T) {
	t.Parallel()
	f := newFillingDisks(t, Options{}, 100, 100, 100, 100)
	v, _ := f.volume(1 << 30)
	f.disks[2].UsedBytes, f.disks[2].FreeBytes, f.disks[2].Weight = 20<<30, 80<<30, 0.25
	f.disks[3].UsedBytes, f.disks[3].FreeBytes = 30<<30, 70<<30
	f.report()
	light := 0
	f.s.view.core.RLock()
	for range 1000 {
		if to, _ := f.s.view.t.copies.MoveTarget(f.s.view.t.copies.Sets[v.VolumeID], "",
			""); to == f.disks[2].DaemonID {
			light++
		}
	}
	f.s.view.core.RUnlock()
	if light > 400 { // 160 are expected, and 900 without the weight
		t.Errorf("the disk that exceeds its share gets %d of 1000 copies", light)
	}
	f.disks[2].ZeroWeight, f.disks[3].ZeroWeight = true, true
	f.report()
	if _, err := f.s.MoveCopy(t.Context(), v.Name, f.disks[0].DaemonID, ""); !errors.As(err, new(*NoDiskError)) {
		t.Errorf("with only disks of weight 0: %v", err)
	}
}

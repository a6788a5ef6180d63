package store

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// A complete copy that has damaged objects, or that its disk no longer has, is repaired also while no gateway serves the volume. Until then, the other one is needed.
func TestCopyIsDamagedOrMissing(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{RecoverAfter: time.Nanosecond})
	for what, spoil := range map[string]func(d *ReportDiskRequest){
		"damaged": func(d *ReportDiskRequest) { d.Copies[0].Damaged = 1 },
		"missing": func(d *ReportDiskRequest) { d.Copies = nil },
	} {
		ds := withDisks(t, s, 2)
		v, r := diskVolume(t, s, ds...)
		if err := s.CloseLog(t.Context(), r.Writer); err != nil {
			t.Fatal(err)
		}
		isTended := func() (found bool) {
			for _, d := range slices.Concat(ds, ds) {
				found = slices.Contains(report(t, s, d).Tend, v.VolumeID) || found
			}
			return found
		}
		for i := range ds {
			ds[i].Copies = []StoredCopy{{CopyID: v.Copies[i].CopyID, VolumeID: v.VolumeID}}
		}
		if isTended() {
			t.Errorf("%s: it is tended before", what)
		}
		if spoil(&ds[1]); !isTended() {
			t.Errorf("%s: it is not tended", what)
		}
		expire(t, s, schema.PrefixLive+ds[0].DaemonID)
		if err := s.DeleteDaemon(t.Context(), ds[0].DaemonID, true, 0); !errors.Is(err, ErrLastCopies) {
			t.Errorf("%s: the intact copy is given up: %v", what, err)
		}
	}
}

// A host that restarts does not get its copies of idle volumes replaced.
func TestTendWaitsForTheGraceTime(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{RecoverAfter: time.Nanosecond})
	ds := withDisks(t, s, 3)
	v, r := diskVolume(t, s, ds[:2]...)
	if err := s.CloseLog(t.Context(), r.Writer); err != nil {
		t.Fatal(err)
	}
	expire(t, s, schema.PrefixLive+ds[0].DaemonID)
	if tend := report(t, s, ds[1]).Tend; len(tend) > 0 {
		t.Errorf("at once: %v", tend)
	}
	s.view.core.Lock()
	s.view.t.Planner.Limits.GraceSeconds, s.view.t.Planner.Limits.MaxDownPercent = 0, 100
	s.view.core.Unlock()
	if tend := report(t, s, ds[1]).Tend; !slices.Equal(tend, []string{v.VolumeID}) {
		t.Errorf("after the grace time: %v", tend)
	}
}

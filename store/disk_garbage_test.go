package store

import (
	"slices"
	"testing"
)

// reportGarbage has a volume's gateway report sizes in GiB, and then the disks theirs.
func (f *fillingDisks) reportGarbage(v *Volume, r ChangeCopiesRequest, stored, garbage int64) {
	f.t.Helper()
	numbers := VolumeReport{StoredBytes: stored << 30, GarbageBytes: garbage << 30}
	if err := f.s.ReportVolume(f.t.Context(), v.VolumeID, r.Writer, numbers); err != nil {
		f.t.Fatal(err)
	}
	f.report()
}

// Garbage is collected before a copy is moved, or an alarm is raised for it.
func TestGarbageDoesNotCrowdADisk(t *testing.T) {
	t.Parallel()
	f := newFillingDisks(t, Options{}, 100, 1000, 1000)
	v, r := f.volume(75 << 30)
	grow := func(gibibytes int64) {
		d, n := &f.disks[0], gibibytes<<30
		d.Copies[0].Bytes, d.UsedBytes, d.FreeBytes = d.Copies[0].Bytes+n, d.UsedBytes+n, d.FreeBytes-n
	}
	want := func(what string, crowded bool) {
		t.Helper()
		if d := f.first(); d.NearlyFull != crowded || (d.Leaving > 0) != crowded {
			t.Errorf("%s: nearly full is %v, and %d copies leave", what, d.NearlyFull, d.Leaving)
		}
	}

	grow(10)
	f.reportGarbage(v, r, 85, 10)
	want("75% of data and 10% of garbage", false)
	f.reportGarbage(v, r, 0, 0)
	want("a gateway that still counts the objects", false)
	if err := f.s.ReportVolume(t.Context(), v.VolumeID, r.Writer, VolumeReport{StoredBytes: 75 << 30}); err != nil {
		t.Fatal(err)
	}
	want("the garbage is gone, and the disk has not said so yet", false)
	f.reportGarbage(v, r, 85, 2)
	want("83% of data", true)
	f.reportGarbage(v, r, 85, 10)
	want("a move that has not begun", false)
	grow(6)
	f.reportGarbage(v, r, 91, 16)
	want("garbage beyond the fill limit", true)
}

// An agent opens an idle volume with garbage while one of its disks is tight.
func TestIdleVolumeIsCollectedOnATightDisk(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		stored, garbage  int64
		served, isTended bool
	}{
		"tight":           {75, 10, false, true},
		"roomy":           {65, 10, false, false},
		"without garbage": {75, 0, false, false},
		"served":          {75, 10, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFillingDisks(t, Options{})
			f.add(100 << 30)
			f.add(1000 << 30)
			v, r := f.volume(c.stored << 30)
			f.reportGarbage(v, r, c.stored, c.garbage)
			if !c.served {
				check(t, f.s.CloseLog(t.Context(), r.Writer))
			}
			tended := slices.Concat(report(t, f.s, f.disks[0]).Tend, report(t, f.s, f.disks[1]).Tend)
			if c.isTended != slices.Equal(tended, []string{v.VolumeID}) {
				t.Errorf("agents are to open %q", tended)
			}
		})
	}
}

// The room for a lost host's copies includes the garbage that the rebuild itself makes the other disks collect.
func TestSpareRoomIncludesGarbage(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		volumes        int
		stored, excess int64 // GiB of each volume, and how much of that is garbage
		fits           bool
	}{
		"data":                                  {6, 160, 0, false},
		"garbage":                               {6, 160, 50, true},
		"no more than a busy volume keeps":      {6, 160, 20, false},
		"copies that a roomy disk would refuse": {3, 320, 100, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFillingDisks(t, Options{})
			for range 3 {
				f.add(1000 << 30)
			}
			for range c.volumes {
				v, r := f.volume(c.stored << 30)
				f.reportGarbage(v, r, c.stored, c.excess)
				f.disks = append(f.disks[1:], f.disks[0]) // the next volume is on another pair
			}
			if loss := f.s.View().HostLoss(); (loss.NoRoom == 0) != c.fits {
				t.Errorf("%+v", loss)
			}
		})
	}
}

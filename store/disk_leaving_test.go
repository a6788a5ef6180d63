package store

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// fillingDisks is a cluster of its own, whose disks report the copies that are on record.
type fillingDisks struct {
	t     *testing.T
	s     *Store
	disks []ReportDiskRequest
}

func newFillingDisks(t *testing.T, o Options, gibibytes ...int64) *fillingDisks {
	f := &fillingDisks{t: t, s: startOwn(t, own(t, t.TempDir()), o)}
	for _, size := range gibibytes {
		f.add(size << 30)
	}
	return f
}

func (f *fillingDisks) add(size int64) {
	d := disk(daemon(f.t, f.s))
	d.SizeBytes, d.FreeBytes = size, size
	report(f.t, f.s, d)
	f.disks = append(f.disks, d)
}

// volume makes a served volume on the first two disks.
func (f *fillingDisks) volume(bytes int64) (*Volume, ChangeCopiesRequest) {
	v, r := diskVolume(f.t, f.s, f.disks[:2]...)
	for i, c := range v.Copies {
		d := &f.disks[i]
		d.Copies = append(d.Copies, StoredCopy{CopyID: c.CopyID, VolumeID: v.VolumeID, Bytes: bytes})
		d.UsedBytes, d.FreeBytes = d.UsedBytes+bytes, d.FreeBytes-bytes
	}
	f.report()
	return v, r
}

func (f *fillingDisks) report() {
	for _, d := range slices.Backward(f.disks) {
		report(f.t, f.s, d)
	}
}

// leaving returns which of the volumes' copies on the first disk have to move, as their gateways are told.
func (f *fillingDisks) leaving(vs ...*Volume) (which []int) {
	for i, v := range vs {
		if changed(f.t, f.s, v, ChangeCopiesRequest{}).Copies[0].State == CopyDraining {
			which = append(which, i)
		}
	}
	return which
}

func (f *fillingDisks) first() *DaemonDisk {
	d, _ := f.s.View().Daemon(f.disks[0].DaemonID)
	return d.Disk
}

// A disk above 80% is nearly full. The smallest copy that is enough leaves it, as soon as another disk can take that copy without becoming nearly full.
func TestCopiesLeaveANearlyFullDisk(t *testing.T) {
	t.Parallel()
	f := newFillingDisks(t, Options{}, 100, 1000)
	large, _ := f.volume(60 << 30)
	middle, r := f.volume(19 << 30)
	if f.first().NearlyFull {
		t.Error("79% are nearly full")
	}
	little, _ := f.volume(2 << 30)
	f.add(2 << 30)
	if f.report(); !f.first().NearlyFull || len(f.leaving(large, middle, little)) > 0 {
		t.Errorf("without room elsewhere: %+v", f.first())
	}
	f.add(1000 << 30)
	if _, err := f.s.PauseOperators(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	if f.report(); len(f.leaving(large, middle, little)) > 0 {
		t.Error("a copy leaves while repairs are paused")
	}
	if _, err := f.s.PauseOperators(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	if f.report(); !slices.Equal(f.leaving(large, middle, little), []int{1}) || f.first().Leaving != 1 {
		t.Fatalf("leaving: %v", f.leaving(large, middle, little))
	}
	r.Add = true
	if set := changed(t, f.s, middle, r); len(set.Copies) != 3 || set.Copies[2].DaemonID != f.disks[3].DaemonID {
		t.Fatalf("%+v", set)
	}
	f.disks[0].FreeBytes += 2 << 30
	if f.report(); !slices.Equal(f.leaving(large, middle, little), []int{1}) {
		t.Errorf("the move does not go on: %v", f.leaving(large, middle, little))
	}
	if err := f.s.CloseLog(t.Context(), r.Writer); err != nil {
		t.Fatal(err)
	}
	if tasks := report(t, f.s, f.disks[1]); !slices.Equal(tasks.Tend, []string{middle.VolumeID}) {
		t.Errorf("an idle volume is not tended: %+v", tasks)
	}
}

func TestNearlyFull(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		percent          int
		size, used, free int64 // MiB
		want             bool
	}{
		"a setting":                             {50, 4096, 2100, 1996, true},
		"a higher setting":                      {95, 4096, 3800, 296, false},
		"a small disk, before its reserve":      {0, 100, 64, 36, true},
		"a shared file system that others fill": {0, 100 << 10, 1 << 10, 10 << 10, false},
		"and go on filling":                     {0, 100 << 10, 1 << 10, 200, true},
	} {
		tables := newTables()
		tables.copies.FullPercent = c.percent
		if got := tables.copies.IsNearlyFull(&Disk{
			SizeBytes: c.size << 20, UsedBytes: c.used << 20,
			FreeBytes: c.free << 20,
		}); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// Room that one copy is about to take is not promised to another, also not by a server whose view is behind.
func TestPlacementCountsCopiesOnTheirWay(t *testing.T) {
	t.Parallel()
	f := newFillingDisks(t, Options{}, 1000, 1000)
	var volumes []*Volume
	var requests []ChangeCopiesRequest
	for range 4 {
		v, r := f.volume(60 << 30)
		r.Add = true
		volumes, requests = append(volumes, v), append(requests, r)
	}
	for range 3 {
		f.add(100 << 30)
	}
	set, _ := recordIn[schema.CopySetRecord](t, f.s, schema.PrefixCopies+volumes[3].VolumeID)
	_, early, err := f.s.view.copies.PlaceCopies(set, 1, copies.PlacementHints{})
	if err != nil {
		t.Fatal(err)
	}
	taken := map[string]bool{}
	for i := range 3 {
		added := changed(t, f.s, volumes[i], requests[i]).Copies[2]
		if taken[added.DaemonID] {
			t.Errorf("%s gets 120 GiB", added.DaemonID)
		}
		if taken[added.DaemonID] = true; i == 0 { // complete, and not yet in a report
			changed(t, f.s, volumes[i], ChangeCopiesRequest{Writer: requests[i].Writer, Number: requests[i].Number + 1, Complete: []string{added.CopyID}})
		}
	}
	if got := changed(t, f.s, volumes[3], requests[3]); got.NoDisk == "" {
		t.Errorf("a fourth copy: %+v", got.Copies)
	}
	tx := f.s.db.Begin()
	early.Add(tx)
	if err := tx.Commit(t.Context()); !errors.Is(err, txn.ErrAgain) {
		t.Errorf("a placement from before the others: %v", err)
	}
}

// Agents remove what the deletion of a volume with clones has left: they audit its copies again when the command has had its time.
func TestDeletedVolumeIsAuditedAgain(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	v, _, ds := clonedOnDisks(t, s)
	retire(t, s, v)
	ds[0].Audits, ds[0].Copies = true, []StoredCopy{{CopyID: v.Copies[0].CopyID, VolumeID: v.VolumeID, Audited: time.Now().UnixMilli() + 1}}
	if tasks := report(t, s, ds[0]); len(tasks.Audit) > 0 &&
		time.Since(time.UnixMilli(ds[0].Copies[0].Audited)) < copies.PruneAfter/2 {
		t.Errorf("while the command prunes: %+v", tasks.Audit)
	}
	left, _ := recordIn[schema.RetiredRecord](t, s, schema.PrefixRetired+v.VolumeID)
	left.DeletedAt = time.UnixMilli(ds[0].Copies[0].Audited + 1).Add(-copies.PruneAfter)
	if _, err := plant(t.Context(), s, txn.Put(schema.PrefixRetired+v.VolumeID, left)); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Until(left.DeletedAt.Add(copies.PruneAfter))) // 2 ms at most: rounds are wall-clock milliseconds
	if tasks := report(t, s, ds[0]); len(tasks.Audit) != 1 || len(tasks.Audit[0].Clones) != 1 || !tasks.Audit[0].Prune {
		t.Errorf("afterwards: %+v", tasks.Audit)
	}
	left.AllClones, ds[0].Copies[0].Audited = false, 0
	if _, err := plant(t.Context(), s, txn.Put(schema.PrefixRetired+v.VolumeID, left)); err != nil {
		t.Fatal(err)
	}
	if tasks := report(t, s, ds[0]); len(tasks.Audit) != 1 || tasks.Audit[0].Prune {
		t.Errorf("an adopted volume, whose other clones may follow: %+v", tasks.Audit)
	}
}

package store

import (
	"errors"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// spreadVolume is a served volume in a cluster of its own, whose agents know parts.
type spreadVolume struct {
	t     *testing.T
	s     *Store
	v     *Volume
	w     WriterRef
	disks []ReportDiskRequest
}

func newSpreadVolume(t *testing.T) *spreadVolume {
	t.Helper()
	t.Parallel()
	s, stop, err := start(own(t, t.TempDir()), Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stop() })
	c := &spreadVolume{t: t, s: s}
	c.disks = withDisks(t, c.s, 4)
	v, r := diskVolume(t, c.s, c.disks[:2]...)
	c.v, c.w = v, r.Writer
	return c
}

func (c *spreadVolume) try(r ChangeCopiesRequest) (*CopySet, error) {
	r.Writer = c.w
	return c.s.ChangeCopies(c.t.Context(), c.v.VolumeID, r)
}

func (c *spreadVolume) change(r ChangeCopiesRequest) *CopySet {
	c.t.Helper()
	set, err := c.try(r)
	if err != nil {
		c.t.Fatal(err)
	}
	return set
}

func (c *spreadVolume) create() VolumePart {
	c.t.Helper()
	all := c.change(ChangeCopiesRequest{Part: partid.New(), Create: true}).Parts
	return all[len(all)-1]
}

func (c *spreadVolume) rewrite(edit func(*schema.CopySetRecord)) {
	c.t.Helper()
	key := schema.PrefixCopies + c.v.VolumeID
	rec, _ := recordIn[schema.CopySetRecord](c.t, c.s, key)
	edit(rec)
	if _, err := plant(c.t.Context(), c.s, txn.Put(key, rec)); err != nil {
		c.t.Fatal(err)
	}
}

func (c *spreadVolume) toRemove() (ids []string) {
	for _, d := range c.disks {
		ids = append(ids, c.s.view.copies.DiskTasks(d.DaemonID,
			copies.Settings{RecoverAfter: c.s.opts.RecoverAfter}).Remove...)
	}
	return ids
}

func (c *spreadVolume) reportStored(o VolumeCopy) {
	d := &c.disks[slices.IndexFunc(c.disks, func(d ReportDiskRequest) bool { return d.DiskID == o.DiskID })]
	d.Copies = append(d.Copies, StoredCopy{CopyID: o.CopyID, VolumeID: o.VolumeID, Bytes: 1})
	report(c.t, c.s, *d)
}

func TestPartIsPendingUntilACopyIsComplete(t *testing.T) {
	c := newSpreadVolume(t)
	interrupted := c.create()
	c.reportStored(interrupted.Copies[0])
	p := c.create()
	if v, _ := c.s.View().Volume(c.v.VolumeID); !p.Pending || v.Parts != nil ||
		!slices.Equal(c.toRemove(), copies.IDsOfCopies(interrupted.Copies[1:])) {
		t.Errorf("only the empty copy of the first attempt may go: %v, %+v, %+v", c.toRemove(), p, v.Parts)
	}
	for name, r := range map[string]ChangeCopiesRequest{
		"a late request for the first attempt": {
			Part: interrupted.PartID, Number: interrupted.Number, Complete: copies.IDsOfCopies(interrupted.Copies),
		},
		"a repeated creation": {Part: p.PartID, Create: true},
		"an unknown part":     {Part: partid.New(), Add: true},
	} {
		if _, err := c.try(r); !errors.Is(err, ErrConflict) {
			t.Errorf("%s: %v", name, err)
		}
	}
	c.change(ChangeCopiesRequest{Part: p.PartID, Number: p.Number, Complete: copies.IDsOfCopies(p.Copies[:1])})
	v, _ := c.s.View().Volume(c.v.VolumeID)
	if len(v.Parts) != 2 || v.Copies[0].CopyID != p.Copies[0].CopyID || len(c.s.View().WeakCopies()) != 1 {
		t.Errorf("the volume must show its degraded part: %+v", v)
	}
	if on := c.s.view.copies.VolumesOn(p.Copies[0].DaemonID); len(on.Last) != 1 {
		t.Errorf("the disk has the last complete copy of a part: %+v", on)
	}
}

func TestRestoredRecordGetsItsPartsBack(t *testing.T) {
	c := newSpreadVolume(t)
	reported, named := c.create(), partid.New()
	c.reportStored(reported.Copies[0])
	c.rewrite(func(rec *schema.CopySetRecord) {
		rec.Parts, rec.Copies[0].Complete, rec.Copies[1].Complete = nil, false, false
	})
	if _, err := c.try(ChangeCopiesRequest{Part: partid.New(), Create: true}); !errors.Is(err, ErrConflict) {
		t.Errorf("a new part while the list may be old: %v", err)
	}
	set := c.change(ChangeCopiesRequest{})
	set = c.change(ChangeCopiesRequest{
		Number: set.Number, Complete: copies.IDsOfCopies(set.Copies), Parts: []string{named}, Discover: true,
	})
	if len(set.Parts) != 2 || len(set.Parts[0].Copies) != 1 || set.Parts[1].PartID != named {
		t.Fatalf("%+v", set.Parts)
	}
	late := reported.Copies[1]
	c.reportStored(late)
	if err := c.s.RemoveCopy(t.Context(), late.DaemonID, late.CopyID); !errors.Is(err, ErrConflict) {
		t.Errorf("the removal of an unlisted copy while its part has no complete copy: %v", err)
	}
}

func TestLargestVolumeIsDiscardedInOneTransaction(t *testing.T) {
	c := newSpreadVolume(t)
	c.rewrite(func(rec *schema.CopySetRecord) {
		for range partid.MaxParts - 1 {
			part := partid.New()
			for i := range copies.MaxCopies {
				d := c.disks[i%len(c.disks)]
				rec.Include([]schema.CopyRecord{{CopyID: partid.NewCopy(part), DaemonID: d.DaemonID, DiskID: d.DiskID, Complete: true}})
			}
		}
	})
	if set := c.change(ChangeCopiesRequest{Part: partid.New(), Create: true}); !strings.Contains(set.NoDisk, "maximum number of parts") {
		t.Errorf("one more part: %q", set.NoDisk)
	}
	tx := c.s.db.Begin()
	err := c.s.copies.DiscardAll(t.Context(), tx, c.v.VolumeID)
	if err == nil {
		const callers = 50 // operations that a deletion may add
		tx.Do(slices.Repeat([]clientv3.Op{clientv3.OpGet(schema.KeyCluster)}, callers)...)
		err = tx.Commit(t.Context())
	}
	if want := schema.DefaultCopies + (partid.MaxParts-1)*copies.MaxCopies; err != nil || len(c.toRemove()) != want {
		t.Errorf("%d of %d copies are discarded: %v", len(c.toRemove()), want, err)
	}
}

func TestSilentDisksMayHideAPart(t *testing.T) {
	t.Parallel()
	c := unevenCluster()
	c.Generation, c.RestoredAt = 1, 2
	for reporter, want := range [][]string{{"b", "c"}, nil} {
		name := c.copies.WithDisks[reporter]
		if c.copies.SetDisk(name, c.copies.Disks[name].Rec, 3); !slices.Equal(c.copies.MayHideParts("0"), want) {
			t.Errorf("after the report of %s: %v, want %v", name, c.copies.MayHideParts("0"), want)
		}
	}
}

// A recovery has confirmed the list while the daemons of a part were down.
func TestRepeatedRecoveryFindsALatePart(t *testing.T) {
	c := newSpreadVolume(t)
	late := c.create()
	c.rewrite(func(rec *schema.CopySetRecord) { rec.Parts = nil })
	c.reportStored(late.Copies[0])
	set := c.change(ChangeCopiesRequest{Number: c.change(ChangeCopiesRequest{}).Number, Discover: true})
	if len(set.Parts) != 1 || set.Parts[0].PartID != late.PartID {
		t.Errorf("%+v", set.Parts)
	}
}

// A job can't write to the room that is kept for guests, so its part would stay empty.
func TestJobGetsNoPartBeyondTheFillLimit(t *testing.T) {
	c := newSpreadVolume(t)
	for i := range c.disks {
		d := &c.disks[i]
		d.SizeBytes, d.UsedBytes, d.FreeBytes = 100<<30, 95<<30, 5<<30
		report(t, c.s, *d)
	}
	c.s.view.core.Lock()
	defer c.s.view.core.Unlock()
	tables, id := c.s.view.t, c.v.VolumeID
	place := func() error {
		_, err := tables.copies.PlacePart(id, tables.copies.SetsOf(id)[0], partid.New(), nil)
		return err
	}
	tables.jobs.Queues[id] = &schema.JobQueueRecord{
		Jobs: []schema.QueuedJobRecord{{Kind: view.KindFlatten, Long: true}},
	}
	if err := place(); err != nil {
		t.Errorf("for a gateway: %v", err)
	}
	tables.VolumeLog(id).Writer.Rec.Recovering = true
	if place() == nil {
		t.Error("a flatten has got a part")
	}
	tables.jobs.Queues[id].Jobs[0].Kind = "compact"
	for _, on := range []bool{true, false} {
		tables.Volumes[id].Rec.Compress = &on
		if err := place(); (err == nil) != on { // only compression frees more than it takes
			t.Errorf("for a compaction with compress=%v: %v", on, err)
		}
	}
	delete(tables.jobs.Queues, id)
	if err := place(); err != nil {
		t.Errorf("for a repair, which stores the writes of a guest: %v", err)
	}
	tables.Volumes[id].Rec.ForImport, tables.Volumes[id].Report = true, nil
	if place() == nil {
		t.Error("an import has got a part")
	}
}

func TestRecoveryFindsCopiesThatAreNewerThanTheBackup(t *testing.T) {
	c := newSpreadVolume(t)
	later := c.change(ChangeCopiesRequest{}).Copies[1]
	c.reportStored(later)
	for want, isComplete := range []bool{true, false} {
		c.rewrite(func(rec *schema.CopySetRecord) { rec.Copies, rec.Copies[0].Complete = rec.Copies[:1], isComplete })
		set := c.change(ChangeCopiesRequest{Number: c.change(ChangeCopiesRequest{}).Number, Discover: true})
		if len(set.Copies) != want+1 || !isComplete && (set.Copies[1].CopyID != later.CopyID || set.Copies[1].Complete) {
			t.Errorf("with a complete copy: %v; the set has %+v", isComplete, set.Copies)
		}
	}
}

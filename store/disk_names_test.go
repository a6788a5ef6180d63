package store

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
)

// addDisk reports a further disk of the first daemon.
func (c *spreadVolume) addDisk(dir string) ReportDiskRequest {
	c.t.Helper()
	d := c.disks[0]
	d.DiskID, d.Dir, d.Several, d.Copies = uuid.NewString(), dir, true, nil
	report(c.t, c.s, d)
	return d
}

func (c *spreadVolume) wantDisks(ids ...string) {
	c.t.Helper()
	d, _ := c.s.View().Daemon(c.disks[0].DaemonID)
	if !slices.EqualFunc(d.Disks, ids, func(disk DaemonDisk, id string) bool { return disk.DiskID == id }) {
		c.t.Errorf("the disks are %+v, want %v", d.Disks, ids)
	}
}

func TestDisksKeepTheirNumbers(t *testing.T) {
	c := newSpreadVolume(t)
	first, b := c.disks[0].DiskID, c.addDisk("/b")
	c.addDisk("/c")
	b.Dir = "/moved"
	report(t, c.s, b)
	replaced := c.addDisk("/c")
	c.wantDisks(first, b.DiskID, replaced.DiskID)

	unopened := b
	unopened.DiskID, unopened.Error = uuid.NewString(), "not mounted"
	report(t, c.s, unopened)
	c.wantDisks(first, b.DiskID, replaced.DiskID)
	if d, _ := c.s.View().Daemon(b.DaemonID); d.Disk.SizeBytes != 2*b.SizeBytes || d.Disk.Error != "" || d.Disks[1].Error == "" {
		t.Errorf("the sum must have the disks that work: %+v", d.Disk)
	}
	if rec, _ := recordIn[schema.DiskRecord](t, c.s, schema.PrefixDisks+b.DaemonID+":2"); rec.V != schema.SpreadVersion {
		t.Errorf("the record has the version %d", rec.V)
	}

	if err := c.s.ForgetDisk(t.Context(), b.DaemonID, 2); !errors.Is(err, ErrConflict) {
		t.Errorf("a disk that is offered: %v", err)
	}
	expire(t, c.s, schema.PrefixLive+b.DaemonID)
	for number, want := range map[int]error{1: ErrConflict, 2: nil, 4: ErrNotFound} {
		if err := c.s.ForgetDisk(t.Context(), b.DaemonID, number); !errors.Is(err, want) {
			t.Errorf("disk %d: %v, want %v", number, err, want)
		}
	}
	c.wantDisks(first, replaced.DiskID)
}

// A disk takes the folder of a disk that was removed, and is replaced there later.
func TestNewDiskReplacesTheLastDiskOfItsFolder(t *testing.T) {
	c := newSpreadVolume(t)
	removed, moved := c.addDisk("/b"), c.addDisk("/c")
	moved.Dir = "/b"
	report(t, c.s, moved)
	c.wantDisks(c.disks[0].DiskID, removed.DiskID, c.addDisk("/b").DiskID)
}

func TestCopyMovesWithinItsDaemon(t *testing.T) {
	c := newSpreadVolume(t)
	sibling, old := c.addDisk("/b"), c.v.Copies[0]
	for _, d := range c.disks[2:] {
		d.ZeroWeight = true
		report(t, c.s, d)
	}
	c.reportStored(old)
	add := ChangeCopiesRequest{Writer: c.w, Number: c.change(ChangeCopiesRequest{}).Number, Add: true}
	if set := c.change(add); set.NoDisk == "" {
		t.Fatalf("a daemon got two copies that stay: %+v", set.Copies)
	}
	if err := c.s.DrainDisk(t.Context(), old.DaemonID, 1, true); err != nil {
		t.Fatal(err)
	}
	c.disks[0].FreeBytes--
	report(t, c.s, c.disks[0])
	set := c.change(add)
	if len(set.Copies) != 3 || set.Copies[2].DiskID != sibling.DiskID {
		t.Fatalf("%+v", set)
	}
	c.change(ChangeCopiesRequest{
		Number: set.Number, Complete: copies.IDsOfCopies(set.Copies[2:]), Remove: []string{old.CopyID},
	})
	for range 3 {
		sibling.FreeBytes--
		report(t, c.s, sibling)
	}
	if !slices.Contains(c.toRemove(), old.CopyID) {
		t.Errorf("another disk's reports have ended the removal: %v", c.toRemove())
	}
}

func furtherDisk(t *testing.T, s *Store) ReportDiskRequest {
	t.Helper()
	d := withDisks(t, s, 1)[0]
	d.DiskID, d.Dir, d.Several, d.ZeroWeight = uuid.NewString(), "/b", true, true // other tests place nothing there
	report(t, s, d)
	return d
}

func lostOfDisks() []lostAnswer {
	return []lostAnswer{
		{action: "DrainDisk", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			d := furtherDisk(t, s)
			return func(ctx context.Context, s *Store) (any, error) { return nil, s.DrainDisk(ctx, d.DaemonID, 2, true) }, func() error {
				rec, _ := recordIn[schema.DiskRecord](t, s, schema.PrefixDisks+d.DaemonID+":2")
				return equal("draining", rec.Draining, true)
			}
		}},
		{action: "ForgetDisk", again: ErrNotFound, stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			d := furtherDisk(t, s)
			expire(t, s, schema.PrefixLive+d.DaemonID)
			return func(ctx context.Context, s *Store) (any, error) { return nil, s.ForgetDisk(ctx, d.DaemonID, 2) }, func() error {
				rec, _ := recordIn[schema.DiskRecord](t, s, schema.PrefixDisks+d.DaemonID+":2")
				return equal("forgotten", rec == nil, true)
			}
		}},
	}
}

func diskRaces() []race {
	s := shared.store
	isDrained := func(t *testing.T, d ReportDiskRequest) error {
		rec, _ := recordOf[schema.DiskRecord](t, schema.PrefixDisks+d.DaemonID+":2")
		return errors.Join(equal("draining", rec.Draining, true), equal("free", rec.FreeBytes, d.FreeBytes))
	}
	return []race{
		{"ReportDisk", "drained meanwhile", schema.TableDisks, func(t *testing.T, p *plan) error {
			d := furtherDisk(t, s)
			p.before = func() error { return s.DrainDisk(t.Context(), d.DaemonID, 2, true) }
			d.FreeBytes--
			_, err := shared.edges.ReportDisk(p.in(t.Context()), d)
			return errors.Join(err, isDrained(t, d))
		}},
		{"DrainDisk", "reported meanwhile", schema.TableDisks, func(t *testing.T, p *plan) error {
			d := furtherDisk(t, s)
			d.FreeBytes--
			p.before = func() error { _, err := s.ReportDisk(t.Context(), d); return err }
			return errors.Join(shared.edges.DrainDisk(p.in(t.Context()), d.DaemonID, 2, true), isDrained(t, d))
		}},
		{"ForgetDisk", "forgotten meanwhile", schema.TableDisks, func(t *testing.T, p *plan) error {
			d := furtherDisk(t, s)
			expire(t, s, schema.PrefixLive+d.DaemonID)
			p.before = func() error { return s.ForgetDisk(t.Context(), d.DaemonID, 2) }
			return answered(shared.edges.ForgetDisk(p.in(t.Context()), d.DaemonID, 2), ErrNotFound)
		}},
		{"ForgetDisk", "got a copy meanwhile", schema.TableCopies, func(t *testing.T, p *plan) error {
			d := furtherDisk(t, s)
			expire(t, s, schema.PrefixLive+d.DaemonID)
			p.before = func() error { diskVolume(t, s, d); return nil }
			return answered(shared.edges.ForgetDisk(p.in(t.Context()), d.DaemonID, 2), ErrConflict)
		}},
	}
}

package store

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/test/await"
)

// crowdedDisks returns a server with an etcd of its own, and the reports of disks with so many copies each.
func crowdedDisks(t *testing.T, disks, copies int) (*Embedded, *Store, []ReportDiskRequest) {
	t.Helper()
	e := own(t, t.TempDir())
	s, stop, err := start(e, Options{CallTimeout: await.Patience})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	var all []ReportDiskRequest
	for range disks {
		d := disk(daemon(t, s, func(r *RegisterRequest) { r.LeaseTTL = MaxLeaseTTL }))
		for range copies {
			c := StoredCopy{CopyID: uuid.NewString(), VolumeID: uuid.NewString(), Bytes: 16 << 30, Audited: 1 << 40}
			d.Copies = append(d.Copies, c)
		}
		report(t, s, d)
		all = append(all, d)
	}
	return e, s, all
}

// wantReport compares a server's view with a disk's last report.
func wantReport(t *testing.T, s *Store, d *ReportDiskRequest) {
	t.Helper()
	if err := s.view.WaitRevision(t.Context(), etcdRevision(t, s)); err != nil {
		t.Fatal(err)
	}
	s.view.core.RLock()
	defer s.view.core.RUnlock()
	row := s.view.t.copies.Disks[d.DaemonID]
	differs := func(c StoredCopy) bool { return row.Copies[c.CopyID] == nil || *row.Copies[c.CopyID] != c }
	if row.Rec.Disk != d.Disk || len(row.Copies) != len(d.Copies) || slices.ContainsFunc(d.Copies, differs) {
		t.Fatalf("the view has %+v, want %+v", row.Rec, d)
	}
}

func TestReportsStoreOnlyChanges(t *testing.T) {
	t.Parallel()
	e, s, all := crowdedDisks(t, 1, 100)
	d := &all[0]
	base := func() *schema.DiskRecord {
		rec, _ := recordIn[schema.DiskRecord](t, s, schema.PrefixDisks+d.DaemonID)
		return rec
	}
	first := base()
	grow := func() {
		d.Copies[7].Bytes, d.UsedBytes = d.Copies[7].Bytes+8<<20, d.UsedBytes+8<<20
		report(t, s, *d)
		wantReport(t, s, d)
	}
	grow()
	d.Copies[0].CopyID = uuid.NewString()
	grow()
	if err := s.DrainDisk(t.Context(), d.DaemonID, 1, true); err != nil {
		t.Fatal(err)
	}
	wantReport(t, s, d)
	if grow(); !base().ReportedAt.Equal(first.ReportedAt) || !base().Draining {
		t.Error("a report has replaced the base, or has ended the drain")
	}
	late, stop, err := start(e, Options{})
	if err != nil {
		t.Fatal(err)
	}
	wantReport(t, late, d)
	stop()

	// A stored delta may belong to an earlier base.
	grow()
	d.Copies, d.UsedBytes = base().Copies[:50], 1
	if _, err := e.Client.Do(t.Context(),
		txn.Put(schema.PrefixDisks+d.DaemonID, copies.RecordOf(d, base()))); err != nil {
		t.Fatal(err)
	}
	wantReport(t, s, d)

	grow()
	expire(t, s, schema.PrefixLive+d.DaemonID)
	if err := s.ForgetDisk(t.Context(), d.DaemonID, 1); err != nil {
		t.Fatal(err)
	}
	if left, _ := recordIn[schema.DiskChangesRecord](t, s, schema.PrefixDiskChanges+d.DaemonID); left != nil {
		t.Error("the changes have outlived the disk")
	}
}

var reportLoad = flag.String("reports", "", "measure etcd under the reports of `DISKS,COPIES,CHANGING,ROUNDS`")

// TestSizeOfReports gives the figures of docs/reference/limits.md. 240 rounds are the two hours of history that etcd
// has before a compaction.
func TestSizeOfReports(t *testing.T) {
	t.Parallel()
	var disks, copies, changing, rounds int
	if _, err := fmt.Sscanf(*reportLoad, "%d,%d,%d,%d", &disks, &copies, &changing, &rounds); err != nil {
		t.Skip("a measurement: give -reports")
	}
	e, s, all := crowdedDisks(t, disks, copies)
	size := func() int64 {
		status, err := e.Client.Status(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		return status.DbSize >> 20
	}
	for round := range rounds {
		if round%20 == 0 {
			t.Logf("%d MiB after %d rounds", size(), round)
		}
		var g errgroup.Group
		g.SetLimit(32)
		for i := range all {
			g.Go(func() error {
				d := &all[i]
				for k := range changing {
					d.Copies[k].Bytes += rand.Int64N(64<<20) - 24<<20
				}
				d.UsedBytes++
				_, err := s.ReportDisk(t.Context(), *d)
				return err
			})
		}
		if err := g.Wait(); err != nil {
			t.Fatal(err)
		}
	}
	wantReport(t, s, &all[0])
	t.Logf("%d MiB after %d rounds", size(), rounds)
}

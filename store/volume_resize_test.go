package store

import (
	"errors"
	"strings"
	"testing"

	caller "github.com/gravenio/graven/internal/auth/identity"
)

// sized is a report of an empty list and a size.
func sized(number, bytes int64) SnapshotReport {
	r := listed(number)
	r.SizeBytes = bytes
	return r
}

// The gateway resizes the disk, and the record gets the size that it reports.
func TestResizeVolume(t *testing.T) {
	t.Parallel()
	s := shared.store
	ann := caller.With(t.Context(), caller.Principal{Name: "ann", Roles: []caller.Role{caller.RoleAdmin}})
	v := makeVolume(t, s)
	if err := s.ResizeVolume(ann, v.Name, 2<<30); !errors.Is(err, ErrNotServed) {
		t.Errorf("without a gateway: %v", err)
	}
	for _, bytes := range []int64{0, 4097, MaxVolumeBytes + VolumeBlock} {
		if err := s.ResizeVolume(ann, v.Name, bytes); !errors.Is(err, ErrInvalid) {
			t.Errorf("%d bytes: %v", bytes, err)
		}
	}
	fakeGateway(t, shared.edges, v, ref(open(t, s, v.Log.LogID, asGateway)), func(*SnapshotTask) SnapshotTaskResult { return SnapshotTaskResult{} })
	if err := s.ResizeVolume(ann, v.Name, 2<<30); err != nil {
		t.Fatal(err)
	}
	if seen, _ := s.View().Volume(v.Name); seen.SizeBytes != 2<<30 {
		t.Errorf("it has %d bytes", seen.SizeBytes)
	}
	if e := journalOf(s, v.Log.LogID)[0]; e.Kind != JournalVolumeResized || e.Who != "ann" || !strings.Contains(e.Detail, "2147483648") {
		t.Errorf("the journal has %+v", e)
	}
}

// Whatever arrives late, the newest size stays.
func TestSizeOfADelayedReport(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v, w := servedVolume(t, s)
	report := func(w WriterRef, r SnapshotReport, want int64) {
		t.Helper()
		if err := s.ReportSnapshots(ctx, v.VolumeID, w, r); err != nil {
			t.Error(err)
		}
		if seen, _ := s.View().Volume(v.Name); seen.SizeBytes != want {
			t.Errorf("after report %d of %d bytes, it has %d, want %d", r.Number, r.SizeBytes, seen.SizeBytes, want)
		}
	}
	report(w, sized(2, 2<<30), 2<<30)
	report(w, sized(1, 1<<30), 2<<30)
	report(w, sized(2, 1<<30), 2<<30)
	report(w, listed(3), 2<<30) // a gateway that does not report sizes
	next := ref(open(t, s, v.Log.LogID, asGateway, takeover))
	if err := s.ReportSnapshots(ctx, v.VolumeID, w, sized(9, 1<<30)); !errors.Is(err, ErrSuperseded) {
		t.Errorf("the gateway before: %v", err)
	}
	report(next, sized(1, 4096), 4096) // rolled back
	if err := s.ReportSnapshots(ctx, v.VolumeID, next, sized(2, 5000)); !errors.Is(err, ErrInvalid) {
		t.Errorf("no size: %v", err)
	}
}

package store

import (
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// rewrite changes a volume's record.
func rewrite(t *testing.T, s *Store, id string, edit func(*schema.VolumeRecord)) {
	t.Helper()
	rec, _ := recordIn[schema.VolumeRecord](t, s, schema.PrefixVolumes+id)
	edit(rec)
	if _, err := plant(t.Context(), s, txn.Put(schema.PrefixVolumes+id, rec)); err != nil {
		t.Fatal(err)
	}
}

// The journal calls a clone's store failing for as long as no copy of a deleted origin's origin can be read, whatever the gateway reports.
func TestJournalKnowsTheOriginsOfAClone(t *testing.T) {
	t.Parallel()
	s, _ := leading(t, own(t, t.TempDir()), time.Millisecond)
	ds := withDisks(t, s, 4)
	template, served := diskVolume(t, s, ds[0], ds[1])
	if err := s.CloseLog(t.Context(), served.Writer); err != nil {
		t.Fatal(err)
	}
	clone, gateway := diskVolume(t, s, ds[2], ds[3])
	middle := uuid.NewString()
	if _, err := plant(t.Context(), s, txn.Put(schema.PrefixRetired+middle, schema.RetiredRecord{
		Header: schema.NewHeader(), Name: "middle", RetiredVolume: RetiredVolume{Clones: []string{clone.VolumeID}}, Origin: &VolumeOrigin{VolumeID: template.VolumeID},
	})); err != nil {
		t.Fatal(err)
	}
	rewrite(t, s, clone.VolumeID, func(r *schema.VolumeRecord) { r.Origin = &VolumeOrigin{VolumeID: middle} })
	reports := func(text string) {
		if err := s.ReportVolume(t.Context(), clone.VolumeID, gateway.Writer, VolumeReport{StoreError: text}); err != nil {
			t.Fatal(err)
		}
	}
	for _, d := range ds[:2] {
		d.Error = "input/output error"
		report(t, s, d)
	}
	awaitEntry(t, s, JournalStoreFailing, 1, clone.Name+" can't use its store: no complete copy of its origin, volume "+template.Name+", can be read")
	reports("connection refused")
	reports("") // its readers have given up
	s.view.core.RLock()
	away := s.view.t.storeFailure(clone.VolumeID, true)
	s.view.core.RUnlock()
	if away == "" {
		t.Error("the store counts as back")
	}
	ds[0].Copies = []StoredCopy{{CopyID: template.Copies[0].CopyID, VolumeID: template.VolumeID}}
	report(t, s, ds[0])
	awaitEntry(t, s, JournalStoreBack, 1, "can use its store again")
}

// An idle volume is repaired although its move was interrupted, in either direction.
func TestTendWhileMoving(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{RecoverAfter: time.Nanosecond})
	ds := withDisks(t, s, 3)
	v, served := diskVolume(t, s, ds[0], ds[1])
	served.Incomplete = []string{v.Copies[1].CopyID}
	changed(t, s, v, served)
	if err := s.CloseLog(t.Context(), served.Writer); err != nil {
		t.Fatal(err)
	}
	ds[0].Copies = []StoredCopy{{CopyID: v.Copies[0].CopyID, VolumeID: v.VolumeID}}
	folder := VolumeStore{StoreID: uuid.NewString(), URL: "file:///srv/volumes"}
	for _, stores := range [][]VolumeStore{{v.Stores[0], folder}, {folder, v.Stores[0]}} {
		rewrite(t, s, v.VolumeID, func(r *schema.VolumeRecord) { r.Stores = stores })
		if tend := report(t, s, ds[0]).Tend; !slices.Equal(tend, []string{v.VolumeID}) {
			t.Errorf("on its way to %s, the daemon tends %v", stores[1].URL, tend)
		}
	}
}

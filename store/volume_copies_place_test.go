package store

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// Copies are placed by the rules that the volume was created with: labels hold for good, and excluded daemons get none at first.
func TestRulesForCopies(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	fast := withDisks(t, s, 3, func(r *RegisterRequest) { r.Labels = map[string]string{"tier": "fast"} })
	withDisks(t, s, 3)
	r := onDisks(t, s)
	r.Log.Placement.Labels = map[string]string{"tier": "fast"}
	r.Exclude = []string{fast[0].DaemonID}
	v, err := s.CreateVolume(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	on := func(cs []VolumeCopy) (ids []string) {
		for _, c := range cs {
			ids = append(ids, c.DaemonID)
		}
		return ids
	}
	if ids := on(v.Copies); !equalSets(ids, []string{fast[1].DaemonID, fast[2].DaemonID}) {
		t.Errorf("copies on %v", ids)
	}
	w := ref(open(t, s, v.Log.LogID, asGateway))
	set := changed(t, s, v, ChangeCopiesRequest{
		Writer: w, Number: 1, Complete: copies.IDsOfCopies(v.Copies), Add: true,
	})
	if ids := on(set.Copies); !slices.Contains(ids, fast[0].DaemonID) {
		t.Errorf("with another copy: %v, %s", ids, set.NoDisk)
	}

	r = onDisks(t, s)
	r.Log.Placement.Labels = map[string]string{"tier": "faster"}
	if _, err := s.CreateVolume(t.Context(), r); !errors.As(err, new(*NoDiskError)) || !strings.Contains(err.Error(), "label excludes 6") {
		t.Errorf("without such daemons: %v", err)
	}
}

// A clone's grant names a copy of each volume from which it was cloned, also indirectly. One of too many is refused.
func TestChainOfClones(t *testing.T) {
	t.Parallel()
	s := startOwn(t, own(t, t.TempDir()), Options{})
	ds := withDisks(t, s, 2)
	v, r := diskVolume(t, s, ds...)
	if err := s.ReportSnapshots(t.Context(), v.VolumeID, r.Writer, listed(1, snapshot("monday"))); err != nil {
		t.Fatal(err)
	}
	// The volume becomes a clone of a deleted one, which was a clone of another, and so on.
	origins := 1
	longer := func(n int) {
		t.Helper()
		rec, _ := recordIn[schema.VolumeRecord](t, s, schema.PrefixVolumes+v.VolumeID)
		for ; origins < n; origins++ {
			id := uuid.NewString()
			set := schema.CopySetRecord{Header: schema.NewHeader(), Number: 1}
			for _, d := range ds {
				set.Copies = append(set.Copies, schema.CopyRecord{CopyID: uuid.NewString(), DaemonID: d.DaemonID, DiskID: d.DiskID, Complete: true})
			}
			left := schema.RetiredRecord{Header: schema.NewHeader(), Name: "old", Origin: rec.Origin}
			rec.Origin = &VolumeOrigin{VolumeID: id, SnapshotID: uuid.NewString(), Volume: "old", Snapshot: "monday"}
			rev, err := plant(t.Context(), s, txn.Put(schema.PrefixRetired+id, left),
				txn.Put(schema.PrefixCopies+id, set), txn.Put(schema.PrefixVolumes+v.VolumeID, rec))
			if err == nil {
				err = s.View().WaitRevision(t.Context(), rev)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	longer(copies.MaxOrigins)
	clone := makeClone(t, s, v)
	w := ref(open(t, s, clone.Log.LogID, asGateway))
	w.ClientKey = strings.Repeat("a", 64) // the longest grant that there is
	set := changed(t, s, clone, ChangeCopiesRequest{Writer: w})
	read := map[string]bool{}
	for _, c := range set.Origins {
		read[c.VolumeID] = true
	}
	if len(read) != copies.MaxOrigins || len(claims(t, s, set).Read) != len(set.Origins) {
		t.Errorf("the clone can read %d of %d volumes", len(read), copies.MaxOrigins)
	}
	longer(copies.MaxOrigins + 1)
	if _, err := s.CreateVolume(t.Context(), cloneReq(t, s, v)); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "graven volume export "+v.Name+"@monday") {
		t.Errorf("with one more: %v", err)
	}
}

package store

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

func asStaging(r *OpenLogRequest) { r.ClientLevel = schema.StagedLevel }

// firstOpen creates a volume on the store disks, has a command and then a gateway open it, and returns its record.
func firstOpen(t *testing.T, s *Store, edits ...func(*OpenLogRequest)) (*Volume, schema.VolumeRecord) {
	t.Helper()
	v, err := s.CreateVolume(t.Context(), onDisks(t, s))
	check(t, err)
	check(t, s.CloseLog(t.Context(), ref(open(t, s, v.Log.LogID, asGateway, asStaging, func(r *OpenLogRequest) {
		r.Name = view.CommandName
	}))))
	check(t, s.CloseLog(t.Context(), ref(open(t, s, v.Log.LogID, append(edits, asGateway, func(r *OpenLogRequest) {
		r.Name, r.Host = view.GatewayName, "h1"
	})...))))
	rec, _ := recordIn[schema.VolumeRecord](t, s, schema.PrefixVolumes+v.VolumeID)
	return v, *rec
}

func TestFirstGatewayChoosesTheFormat(t *testing.T) {
	t.Parallel()
	for _, downgrade := range []bool{false, true} {
		f := newFillingDisks(t, Options{AllowDowngrade: downgrade}, 100, 100)
		s := f.s
		upgradeAgent := func(i int) {
			f.disks[i].ClientLevel = schema.StagedLevel
			report(t, s, f.disks[i])
		}
		upgradeAgent(0)
		if _, rec := firstOpen(t, s, asStaging); rec.IsStaged() {
			t.Error("a volume gets format 3 beside an older agent")
		}
		upgradeAgent(1)
		old, _ := firstOpen(t, s)
		open(t, s, old.Log.LogID, asGateway, asStaging)
		if rec, _ := recordIn[schema.VolumeRecord](t, s, schema.PrefixVolumes+old.VolumeID); rec.IsStaged() || rec.V != schema.Version {
			t.Errorf("the volume of an older gateway has the record %+v", rec)
		}
		open(t, s, old.Log.LogID, asGateway, asStaging, func(r *OpenLogRequest) { r.Takeover, r.Upgrades = true, true })
		if rec, _ := recordIn[schema.VolumeRecord](t, s, schema.PrefixVolumes+old.VolumeID); rec.IsStaged() == downgrade {
			t.Errorf("with --allow-downgrade=%v, an upgrade leaves the record %+v", downgrade, rec)
		}
		if _, rec := firstOpen(t, s, asStaging); rec.IsStaged() == downgrade || (rec.V == schema.Version) != downgrade {
			t.Errorf("with --allow-downgrade=%v, a new volume has the record %+v", downgrade, rec)
		}
	}
}

func TestFormat3RefusesOlderPrograms(t *testing.T) {
	t.Parallel()
	f := newFillingDisks(t, Options{}, 100, 100)
	s, ctx := f.s, t.Context()
	for i := range f.disks {
		f.disks[i].ClientLevel = schema.StagedLevel
		report(t, s, f.disks[i])
	}
	v, _ := firstOpen(t, s, asStaging)
	w := open(t, s, v.Log.LogID, asGateway, asStaging)
	check(t, s.View().WaitRevision(ctx, etcdRevision(t, s)))
	f.disks[0].ClientLevel = schema.SpreadLevel
	_, opening := s.OpenLog(ctx, OpenLogRequest{Log: v.Log.LogID, Volume: true, Takeover: true, ClientLevel: schema.SpreadLevel})
	_, reading := s.ChangeCopies(ctx, v.Name, ChangeCopiesRequest{ClientLevel: schema.SpreadLevel})
	_, reporting := s.ReportDisk(ctx, f.disks[0])
	for what, err := range map[string]error{"gateway": opening, "reader": reading, "agent": reporting, "host": s.View().CheckClientLevel(v.Name, schema.SpreadLevel)} {
		if err == nil || !strings.Contains(err.Error(), "has format 3") {
			t.Errorf("an older %s: %v", what, err)
		}
	}
	check(t, s.CloseLog(ctx, ref(w))) // it was not fenced
}

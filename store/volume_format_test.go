package store

import (
	"testing"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// firstOpen creates a volume on the store disks, has a command and then a gateway open it, and returns its record.
func firstOpen(t *testing.T, s *Store, edits ...func(*OpenLogRequest)) (*Volume, schema.VolumeRecord) {
	t.Helper()
	v, err := s.CreateVolume(t.Context(), onDisks(t, s))
	check(t, err)
	check(t, s.CloseLog(t.Context(), ref(open(t, s, v.Log.LogID, asGateway, func(r *OpenLogRequest) {
		r.Name = view.CommandName
	}))))
	check(t, s.CloseLog(t.Context(), ref(open(t, s, v.Log.LogID, append(edits, asGateway, func(r *OpenLogRequest) {
		r.Name, r.Host = view.GatewayName, "h1"
	})...))))
	rec, _ := recordIn[schema.VolumeRecord](t, s, schema.PrefixVolumes+v.VolumeID)
	return v, *rec
}

func TestFirstGatewayOrAnUpgradeGivesFormat3(t *testing.T) {
	t.Parallel()
	s := newFillingDisks(t, Options{}, 100, 100).s
	v, rec := firstOpen(t, s)
	check(t, equal("a new volume is staged", rec.IsStaged(), true), equal("its version", rec.V, schema.StagedVersion))

	key := schema.PrefixVolumes + v.VolumeID
	rec.V, rec.InitialFormat = schema.Version, 2
	putAll(t, s, txn.Put(key, rec))
	for _, upgrades := range []bool{false, true} {
		open(t, s, v.Log.LogID, asGateway, func(r *OpenLogRequest) { r.Takeover, r.Upgrades = true, upgrades })
		now, _ := recordIn[schema.VolumeRecord](t, s, key)
		check(t, equal("a stored volume is staged", now.IsStaged(), upgrades))
	}
}

package store

import (
	"testing"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

func TestEveryOpenedVolumeHasFormat3(t *testing.T) {
	t.Parallel()
	s := newFillingDisks(t, Options{}, 100, 100).s
	v, err := s.CreateVolume(t.Context(), onDisks(t, s))
	check(t, err)
	key := schema.PrefixVolumes + v.VolumeID
	rec, _ := recordIn[schema.VolumeRecord](t, s, key)
	check(t, equal("a new volume is staged", rec.IsStaged(), true),
		equal("its version", rec.V, schema.StagedVersion))

	rec.V, rec.InitialFormat = schema.Version, 2
	putAll(t, s, txn.Put(key, *rec))
	open(t, s, v.Log.LogID, asGateway)
	rec, _ = recordIn[schema.VolumeRecord](t, s, key)
	check(t, equal("a stored volume is staged", rec.IsStaged(), true),
		equal("its version", rec.V, schema.StagedVersion))
}

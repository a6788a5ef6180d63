package store

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// volumeWithKeys has only the keys of an encrypted volume. Its format would lock other tests' agents out.
func volumeWithKeys(t *testing.T) (*Volume, WriterRef) {
	t.Helper()
	v, w := servedVolume(t, shared.store)
	rec, e := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+v.VolumeID)
	rec.Keys = &VolumeKeys{MasterKey: "a"}
	_, err := shared.store.client.Do(t.Context(), txn.Put(e.Key, rec))
	check(t, err)
	return v, w
}

func needsMasterKeys(t *testing.T, v *Volume, want string) error {
	rec, _ := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+v.VolumeID)
	return equal("master keys", rec.Keys.MasterKey+strings.Join(rec.NextMasterKeys, ""), want)
}

func racesOfVolumeKeys() []race {
	b, c := VolumeKeys{MasterKey: "b"}, VolumeKeys{MasterKey: "c"}
	return []race{
		{"SetVolumeKeys", "taken over meanwhile", schema.TableLogs, func(t *testing.T, p *plan) error {
			v, w := volumeWithKeys(t)
			p.before = opened(t, v.Log.LogID, asGateway, takeover)
			return answered(shared.edges.SetVolumeKeys(p.in(t.Context()), v.VolumeID, w, b, false), ErrSuperseded)
		}},
		{"SetVolumeKeys", "another rotation begun", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v, w := volumeWithKeys(t)
			p.before = func() error { return shared.store.SetVolumeKeys(t.Context(), v.VolumeID, w, b, true) }
			err := shared.edges.SetVolumeKeys(p.in(t.Context()), v.VolumeID, w, c, true)
			return errors.Join(err, needsMasterKeys(t, v, "abc"))
		}},
		{"SetVolumeKeys", "another successor meanwhile", "rotations", func(t *testing.T, p *plan) error {
			v, w := volumeWithKeys(t)
			other, otherWriter := volumeWithKeys(t)
			own := VolumeKeys{MasterKey: v.VolumeID}
			check(t, shared.store.SetVolumeKeys(t.Context(), v.VolumeID, w, own, false))
			check(t, shared.store.SetVolumeKeys(t.Context(), other.VolumeID, otherWriter, own, false))
			p.before = func() error {
				return shared.store.SetVolumeKeys(t.Context(), other.VolumeID, otherWriter, b, false)
			}
			err := shared.edges.SetVolumeKeys(p.in(t.Context()), v.VolumeID, w, c, false)
			rec, _ := recordOf[schema.RotationRecord](t, schema.PrefixRotations+own.MasterKey)
			return errors.Join(err, equal("successors", strings.Join(rec.To, ""), "bc"))
		}},
		{"SetPartlyPlain", "taken over meanwhile", schema.TableLogs, func(t *testing.T, p *plan) error {
			v, w := volumeWithKeys(t)
			p.before = opened(t, v.Log.LogID, asGateway, takeover)
			return answered(shared.edges.SetPartlyPlain(p.in(t.Context()), v.VolumeID, w, true), ErrSuperseded)
		}},
		{"SetPartlyPlain", "a rotation begun", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v, w := volumeWithKeys(t)
			p.before = func() error { return shared.store.SetVolumeKeys(t.Context(), v.VolumeID, w, b, true) }
			err := shared.edges.SetPartlyPlain(p.in(t.Context()), v.VolumeID, w, true)
			return errors.Join(err, needsMasterKeys(t, v, "ab"))
		}},
	}
}

func lostOfVolumeKeys() []lostAnswer {
	return []lostAnswer{{action: "SetVolumeKeys", stage: func(t *testing.T, _ *Store) (lostCall, func() error) {
		v, w := volumeWithKeys(t)
		return func(ctx context.Context, s *Store) (any, error) {
			return nil, s.SetVolumeKeys(ctx, v.VolumeID, w, VolumeKeys{MasterKey: "b"}, true)
		}, func() error { return needsMasterKeys(t, v, "ab") }
	}}, {action: "SetPartlyPlain", stage: func(t *testing.T, _ *Store) (lostCall, func() error) {
		v, w := volumeWithKeys(t)
		isRecorded := func() error {
			rec, _ := recordOf[schema.VolumeRecord](t, schema.PrefixVolumes+v.VolumeID)
			return equal("may have plain blocks", rec.MayHavePlain(), false)
		}
		return func(ctx context.Context, s *Store) (any, error) {
			return nil, s.SetPartlyPlain(ctx, v.VolumeID, w, false)
		}, isRecorded
	}}}
}

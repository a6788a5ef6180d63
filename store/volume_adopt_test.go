package store

import (
	"errors"
	"fmt"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/schema"
)

// adoptionReq returns the adoption of a volume in a folder.
func adoptionReq(t *testing.T, s *Store, origins ...AdoptedOrigin) CreateVolumeRequest {
	t.Helper()
	r := volumeReq(t, s)
	r.Adopt = &Adoption{VolumeID: uuid.NewString(), InitialFormat: NewVolumeFormat, Origins: origins}
	return r
}

func volumeAdoptionRaces() []race {
	s := shared.store
	origin := func(id, checkpoint string) AdoptedOrigin {
		return AdoptedOrigin{VolumeOrigin: VolumeOrigin{VolumeID: id, SnapshotID: uuid.NewString(), Volume: "origin", Snapshot: "monday"}, Checkpoint: checkpoint}
	}
	// fromDisks returns the adoption of a volume of which two daemons have reported a copy, and these copies.
	fromDisks := func(t *testing.T) (CreateVolumeRequest, []schema.CopyRecord) {
		r := adoptionReq(t, s)
		r.Stores[0].URL = ClusterStore
		var copies []schema.CopyRecord
		for _, d := range withDisks(t, s, 2) {
			copies = append(copies, schema.CopyRecord{DaemonID: d.DaemonID, CopyID: found(t, s, &Volume{VolumeID: r.Adopt.VolumeID}, d)})
		}
		return r, copies
	}
	listsOnly := func(t *testing.T, r *CreateVolumeRequest, want schema.CopyRecord) error {
		set, _ := recordOf[schema.CopySetRecord](t, schema.PrefixCopies+r.Adopt.VolumeID)
		if set == nil || len(set.Copies) != 1 || set.Copies[0].CopyID != want.CopyID {
			return fmt.Errorf("the volume lists %+v, want only the copy on %s", set, want.DaemonID)
		}
		return nil
	}
	adopt := func(t *testing.T, p *plan, r CreateVolumeRequest) error {
		_, err := shared.edges.CreateVolume(p.in(t.Context()), r)
		return err
	}
	other := func(t *testing.T, r CreateVolumeRequest) func() error {
		return func() error {
			_, err := s.CreateVolume(t.Context(), r)
			return err
		}
	}
	twoClones := func(t *testing.T, p *plan, o AdoptedOrigin, earlier ...string) error {
		first, second := adoptionReq(t, s, o), adoptionReq(t, s, o)
		p.before = other(t, first)
		err := adopt(t, p, second)
		got, want := retiredOn(t, &Volume{VolumeID: o.VolumeID}), append(earlier, first.Adopt.VolumeID, second.Adopt.VolumeID)
		if !equalSets(got, want) {
			err = errors.Join(err, fmt.Errorf("the objects are kept for %v, want %v", got, want))
		}
		return err
	}
	return []race{
		{"CreateLog", "an adopted clone whose deleted origin is adopted meanwhile", schema.TableRetired, func(t *testing.T, p *plan) error {
			return twoClones(t, p, origin(uuid.NewString(), "last"))
		}},
		{"CreateLog", "an adopted clone whose deleted origin gets another clone meanwhile", schema.TableRetired, func(t *testing.T, p *plan) error {
			o := origin(uuid.NewString(), "last")
			r := adoptionReq(t, s, o)
			if err := other(t, r)(); err != nil {
				return err
			}
			return twoClones(t, p, o, r.Adopt.VolumeID)
		}},
		{"CreateLog", "an adopted clone of many deleted origins, one of which is adopted as living meanwhile", schema.TableVolumes, func(t *testing.T, p *plan) error {
			living, r := adoptionReq(t, s), adoptionReq(t, s)
			for range maxComparedKeys {
				r.Adopt.Origins = append(r.Adopt.Origins, origin(uuid.NewString(), "last"))
			}
			living.Adopt.VolumeID, living.Stores = r.Adopt.Origins[1].VolumeID, r.Stores
			p.before = other(t, living)
			err := adopt(t, p, r)
			retired, _ := recordOf[schema.RetiredRecord](t, schema.PrefixRetired+living.Adopt.VolumeID)
			return errors.Join(err, equal("a living volume counts as deleted", retired != nil, false))
		}},
		{"CreateLog", "an adopted clone and the deletion of its origin begun", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			r := adoptionReq(t, s, origin(v.VolumeID, ""))
			r.Stores = v.Stores
			p.before = func() error { return s.DeleteVolume(t.Context(), v.VolumeID, 0, false) }
			return answered(adopt(t, p, r), ErrConflict)
		}},
		{"CreateLog", "an adopted volume whose copy is to be removed meanwhile", schema.TableUnneeded, func(t *testing.T, p *plan) error {
			r, copies := fromDisks(t)
			p.before = func() error { return s.RemoveCopy(t.Context(), copies[0].DaemonID, copies[0].CopyID) }
			return errors.Join(adopt(t, p, r), listsOnly(t, &r, copies[1]))
		}},
		{"CreateLog", "an adopted volume and the daemon of a copy deleted meanwhile", schema.TableDaemons, func(t *testing.T, p *plan) error {
			r, copies := fromDisks(t)
			expire(t, s, schema.PrefixLive+copies[0].DaemonID)
			p.before = func() error { return s.DeleteDaemon(t.Context(), copies[0].DaemonID, false, 0) }
			return errors.Join(adopt(t, p, r), listsOnly(t, &r, copies[1]))
		}},
	}
}

package store

import (
	"context"
	"errors"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/schema"
)

func hasBlockSize(s *Store, v *Volume, want int) error {
	now, _ := s.View().Volume(v.VolumeID)
	return equal("the block size of "+v.Name, now.BlockSize, want)
}

func TestBlockSize(t *testing.T) {
	t.Parallel()
	s, ctx := shared.store, t.Context()
	v, w := withSnapshot(t, s)
	before := makeClone(t, s, v)
	r := cloneReq(t, s, v)
	r.BlockSize = 4096
	other, err := s.CreateVolume(ctx, r)
	if err != nil {
		t.Fatal(err)
	}
	r = volumeReq(t, s)
	r.BlockSize = 1024
	_, refused := s.CreateVolume(ctx, r)
	err = errors.Join(
		equal("in the answer", v.BlockSize, 512), hasBlockSize(s, v, 512), hasBlockSize(s, other, 4096), answered(refused, ErrInvalid),
		answered(s.SetBlockSize(ctx, v.Name, 4096), ErrLogInUse), s.SetBlockSize(ctx, v.Name, 512), s.CloseLog(ctx, w),
		answered(s.SetBlockSize(ctx, v.Name, 0), ErrInvalid), s.SetBlockSize(ctx, v.Name, 4096), hasBlockSize(s, v, 4096),
		hasBlockSize(s, before, 512), hasBlockSize(s, makeClone(t, s, v), 4096))
	if err != nil {
		t.Error(err)
	}
	gone := makeVolume(t, s)
	err = errors.Join(s.DeleteVolume(ctx, gone.Name, 0, false), s.DeleteVolume(ctx, gone.Name, 0, true))
	if _, left := recordOf[schema.BlockSizeRecord](t, schema.PrefixBlockSizes+gone.VolumeID); err != nil || left.Exists() {
		t.Errorf("the record of a deleted volume is left: %t, %v", left.Exists(), err)
	}
}

// A stored volume may have no record of its block size.
func TestBlockSizeOfAnOlderVolume(t *testing.T) {
	t.Parallel()
	s := shared.store
	v, _ := withSnapshot(t, s)
	err := handed(s.client.Do(t.Context(), clientv3.OpDelete(schema.PrefixBlockSizes+v.VolumeID)))
	if err := errors.Join(err, hasBlockSize(s, makeClone(t, s, v), 4096), hasBlockSize(s, v, 4096)); err != nil {
		t.Error(err)
	}
}

func blockSizeRaces() []race {
	s := shared.store
	return []race{
		{"SetBlockSize", "opened meanwhile", schema.TableWriters, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			p.before = opened(t, v.Log.LogID, asGateway)
			return answered(shared.edges.SetBlockSize(p.in(t.Context()), v.VolumeID, 4096), ErrLogInUse)
		}},
		{"SetBlockSize", "its deletion begun", schema.TableVolumes, func(t *testing.T, p *plan) error {
			v := makeVolume(t, s)
			p.before = func() error { return s.DeleteVolume(t.Context(), v.VolumeID, 0, false) }
			return answered(shared.edges.SetBlockSize(p.in(t.Context()), v.VolumeID, 4096), ErrConflict)
		}},
	}
}

func lostOfBlockSizes() []lostAnswer {
	return []lostAnswer{{action: "SetBlockSize", stage: func(t *testing.T, s *Store) (lostCall, func() error) {
		v := makeVolume(t, s)
		return func(ctx context.Context, s *Store) (any, error) { return nil, s.SetBlockSize(ctx, v.VolumeID, 4096) }, func() error {
			rec, _ := recordOf[schema.BlockSizeRecord](t, schema.PrefixBlockSizes+v.VolumeID)
			return equal("the block size", rec.Bytes, 4096)
		}
	}}}
}

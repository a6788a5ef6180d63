package store

import (
	"testing"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/store/internal/txn"
)

func TestStalledDeletionIsNotable(t *testing.T) {
	t.Parallel()
	s, ctx := jobStore(t), t.Context()
	v := makeVolume(t, s)
	stalls := func() bool {
		return len(s.view.SumVolumes().Notable) == 1 && !s.view.StalledDeletion(v.VolumeID).IsZero()
	}
	check(t, s.DeleteVolume(ctx, v.Name, 0, false), equal("stalls at its beginning", stalls(), false))
	read, err := s.readVolume(ctx, v.Name)
	if err != nil {
		t.Fatal(err)
	}
	read.rec.DeletingSince = read.rec.DeletingSince.Add(-deletionTime)
	_, err = plant(ctx, s, txn.Put(read.volume.Key, read.rec))
	check(t, err)
	await.Until(t, "the deletion stalls", stalls)
	job := makeJob(t, s, jobReq(kindDelete, v))
	check(t, equal("stalls while its job has no owner", stalls(), true))
	ownJob(t, s, job)
	check(t, equal("stalls while its job runs", stalls(), false))
}

package store

import (
	"testing"

	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/test/await"
)

func TestStalledDeletionIsNotable(t *testing.T) {
	t.Parallel()
	s, ctx := jobStore(t), t.Context()
	v := makeVolume(t, s)
	stalls := func() bool {
		return len(s.view.SumVolumes().Notable) == 1 && !s.view.StalledDeletion(v.VolumeID).IsZero()
	}
	check(t, s.DeleteVolume(ctx, v.Name, 0, false), equal("stalls at its beginning", stalls(), false))
	read, err := s.records.ReadVolume(ctx, v.Name)
	if err != nil {
		t.Fatal(err)
	}
	read.Rec.DeletingSince = read.Rec.DeletingSince.Add(-deletionTime)
	_, err = plant(ctx, s, txn.Put(read.Entry.Key, read.Rec))
	check(t, err)
	await.Until(t, "the deletion stalls", stalls)
	job := makeJob(t, s, jobReq(jobs.KindDelete, v))
	check(t, equal("stalls while its job has no owner", stalls(), true))
	ownJob(t, s, job)
	check(t, equal("stalls while its job runs", stalls(), false))
}

package store

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/test/await"
)

func TestOnlyAbandonedDownloadsLoseTheirSnapshots(t *testing.T) {
	t.Parallel()
	s, ctx := jobStore(t), t.Context()
	v := makeVolume(t, s)
	r := OpenLogRequest{Log: v.Log.LogID, LeaseTTL: time.Hour, Volume: true, TakesJobs: "delete_snapshot"}
	opened, err := s.OpenLog(ctx, r)
	if err != nil {
		t.Fatal(err)
	}
	name, release, err := s.HoldDownload(ctx, v.VolumeID)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	imported := view.DownloadName(uuid.NewString(), "0a1b2c3d")
	w := WriterRef{WriterID: opened.WriterID, Epoch: opened.Epoch, Nonce: opened.Nonce}
	check(t, s.ReportSnapshots(ctx, v.VolumeID, w, listed(1, snapshot("download:mine"), snapshot(imported), snapshot(name))))
	await.Until(t, "the snapshots", func() bool { return namesOf(s, v) != "" })
	sweep := func() []Job {
		check(t, s.sweepDownloadsOnce(ctx), s.sweepDownloadsOnce(ctx))
		jobs, _ := s.view.Jobs("", 10, JobFilter{})
		return jobs
	}
	check(t, equal("jobs during the download", len(sweep()), 0))
	release()
	if jobs := sweep(); len(jobs) != 1 || jobs[0].Kind != "delete_snapshot" || jobs[0].Volumes[0].Snapshot != name {
		t.Errorf("jobs after the download: %+v", jobs)
	}
}

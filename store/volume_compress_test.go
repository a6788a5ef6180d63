package store

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

func errorOnly[T any](_ T, err error) error { return err }

func TestReportMarksAVolumeThatEtcdTakesForPlain(t *testing.T) {
	t.Parallel()
	for _, found := range []Compression{{SavedBytes: 1 << 20}, {Examined: true}} {
		s := newFillingDisks(t, Options{}, 100, 100).s
		v, err := s.CreateVolume(t.Context(), onDisks(t, s))
		check(t, err)
		w := open(t, s, v.Log.LogID, asGateway)
		check(t, s.ReportVolume(t.Context(), v.Name, ref(w), VolumeReport{StoredBytes: 1 << 20, Compression: found}))
		rec, _ := recordIn[schema.VolumeRecord](t, s, schema.PrefixVolumes+v.VolumeID)
		check(t, equal("compressed", rec.Compressed, true))
	}
}

func TestClusterCompressesNewVolumes(t *testing.T) {
	t.Parallel()
	s := newFillingDisks(t, Options{CompressVolumes: true}, 100, 100).s
	keys := func(context.Context, string, OriginKeys) (*VolumeKeys, error) {
		return &VolumeKeys{MasterKey: "k", Sealed: "c", Digest: "d"}, nil
	}
	for name, c := range map[string]struct {
		edit func(*CreateVolumeRequest)
		want bool
	}{
		"default":   {func(*CreateVolumeRequest) {}, true},
		"off":       {func(r *CreateVolumeRequest) { r.Compress = new(false) }, false},
		"encrypted": {func(r *CreateVolumeRequest) { r.Keys = keys }, false},
	} {
		request := onDisks(t, s)
		c.edit(&request)
		v, err := s.CreateVolume(t.Context(), request)
		check(t, err)
		if got := v.Compress != nil && *v.Compress; got != c.want {
			t.Errorf("%s: the volume compresses: %v", name, got)
		}
	}
}

// An idle volume gets one job, after a while, and that job keeps no other job out.
func TestIdleVolumeIsCompressedByAJobThatYields(t *testing.T) {
	t.Parallel()
	f := newFillingDisks(t, Options{}, 100, 100)
	s, ctx := f.s, t.Context()
	v, first := f.volume(1 << 30)
	check(t, s.CloseLog(ctx, first.Writer))
	w := open(t, s, v.Log.LogID, asGateway, func(r *OpenLogRequest) { r.Name = view.CommandName })
	check(t, s.ReportVolume(ctx, v.Name, ref(w), VolumeReport{StoredBytes: 1 << 30, FormatVersion: 2}))
	ended := make(chan struct{})
	close(ended)
	check(t, errorOnly(s.ClaimJob(ctx, ClaimJobRequest{
		ClaimID: uuid.NewString(), Owner: "agent", DaemonID: f.disks[0].DaemonID,
		Kinds: []string{"compact", "upgrade"}, Busy: true,
	}, ended)))

	compactor := s.jobs.NewCompactor()
	jobsAfter := func(pause time.Duration) []Job {
		t.Helper()
		check(t, s.View().WaitRevision(ctx, etcdRevision(t, s)), compactor.Round(ctx, time.Now().Add(pause)))
		all, _ := s.View().Jobs("", 10, JobFilter{Volume: v.Name})
		return all
	}
	check(t, equal("jobs without the option", len(jobsAfter(time.Hour)), 0), s.SetCompress(ctx, v.Name, true),
		equal("jobs while it is open", len(jobsAfter(time.Hour)), 0), s.CloseLog(ctx, ref(w)),
		equal("jobs right after the close", len(jobsAfter(0)), 0))
	all := jobsAfter(time.Hour)
	if len(all) != 1 || all[0].Kind != "compact" || len(jobsAfter(2*time.Hour)) != 1 {
		t.Fatalf("an idle volume has the jobs %+v", all)
	}

	_, refusal := s.CreateJob(ctx, CreateJobRequest{Kind: "upgrade", Volumes: []string{v.Name}})
	displaced, err := s.ReadJob(ctx, all[0].JobID)
	check(t, errors.Join(refusal, err))
	check(t, equal("state", displaced.State, JobCancelled))
}

// idleVolumes has a compactor, and an agent that takes its jobs.
type idleVolumes struct {
	*fillingDisks
	compactor *jobs.Compactor
	now       time.Time
}

func newIdleVolumes(t *testing.T) *idleVolumes {
	f := newFillingDisks(t, Options{}, 100, 100)
	ended := make(chan struct{})
	close(ended)
	check(t, errorOnly(f.s.ClaimJob(t.Context(), ClaimJobRequest{
		ClaimID: uuid.NewString(), Owner: "agent", DaemonID: f.disks[0].DaemonID,
		Kinds: []string{"compact", "rollback", "snapshot"}, Busy: true,
	}, ended)))
	return &idleVolumes{f, f.s.jobs.NewCompactor(), time.Now()}
}

// closed returns a volume that was closed with 1 GiB of data, of which compression has saved some bytes.
func (f *idleVolumes) closed(saved int64) *Volume {
	f.t.Helper()
	v, r := f.volume(1 << 30)
	last := VolumeReport{StoredBytes: 1 << 30, FormatVersion: 2, Compression: Compression{SavedBytes: saved}}
	check(f.t, f.s.ReportVolume(f.t.Context(), v.Name, r.Writer, last), f.s.CloseLog(f.t.Context(), r.Writer))
	return v
}

// wantJobs checks how many jobs a volume has after the compactor's next round.
func (f *idleVolumes) wantJobs(when string, v *Volume, n int) {
	f.t.Helper()
	f.now = f.now.Add(24 * time.Hour)
	ctx := f.t.Context()
	check(f.t, f.s.View().WaitRevision(ctx, etcdRevision(f.t, f.s)), f.compactor.Round(ctx, f.now),
		f.s.View().WaitRevision(ctx, etcdRevision(f.t, f.s)))
	all, _ := f.s.View().Jobs("", 10, JobFilter{Volume: v.Name})
	check(f.t, equal("jobs "+when, len(all), n))
}

func TestIdleVolumeIsNotExpandedOnATightDisk(t *testing.T) {
	t.Parallel()
	f := newIdleVolumes(t)
	v := f.closed(1 << 30)
	check(t, f.s.SetCompress(t.Context(), v.Name, false))
	fill := func(percent int64) {
		f.disks[1].UsedBytes, f.disks[1].FreeBytes = percent<<30, (100-percent)<<30
		f.report()
	}
	fill(75)
	f.wantJobs("at 75%", v, 0)
	fill(50)
	f.wantJobs("at 50%", v, 1)
}

func TestIdleVolumeIsNotConvertedWhileACopyIsUnavailable(t *testing.T) {
	t.Parallel()
	f := newIdleVolumes(t)
	v := f.closed(0)
	check(t, f.s.SetCompress(t.Context(), v.Name, true))
	f.disks[1].Error = "input/output error"
	f.report()
	f.wantJobs("while a disk fails", v, 0)
	f.disks[1].Error = ""
	f.report()
	f.wantJobs("when the disk is back", v, 1)
}

func TestCompactionWithoutAnAgentDelaysNoOther(t *testing.T) {
	t.Parallel()
	f := newIdleVolumes(t)
	request := onDisks(t, f.s)
	request.Stores = []VolumeStore{{StoreID: uuid.NewString(), URL: "file:///mnt/volumes"}}
	inFolder, err := f.s.CreateVolume(t.Context(), request)
	check(t, err)
	v := f.closed(0)
	check(t, f.s.SetCompress(t.Context(), v.Name, true),
		errorOnly(f.s.CreateJob(t.Context(), CreateJobRequest{Kind: "compact", Volumes: []string{inFolder.Name}})))
	f.wantJobs("beside a job that no agent can take", v, 1)

	next := f.closed(0)
	check(t, f.s.SetCompress(t.Context(), next.Name, true))
	f.wantJobs("beside a job that an agent can take", next, 0)
}

func TestJobOfAGroupDisplacesAllCompactions(t *testing.T) {
	t.Parallel()
	f := newIdleVolumes(t)
	for n := 1; n <= 3; n++ {
		var group []string
		for range n {
			name := f.closed(0).Name
			group = append(group, name)
			check(t, errorOnly(f.s.CreateJob(t.Context(), CreateJobRequest{
				Kind: "compact", Volumes: []string{name}, Yields: true,
			})))
		}
		_, err := f.s.CreateJob(t.Context(), CreateJobRequest{Kind: "rollback", Volumes: group, Snapshot: "s"})
		if errors.Is(err, ErrJobConflict) {
			t.Errorf("the rollback of %d volumes: %v", n, err)
		}
	}
}

// Only an open volume ends the holds of its former clones, so its last report still calls the data held.
func TestIdleVolumeIsConvertedWhenItsCloneIsGone(t *testing.T) {
	t.Parallel()
	for _, on := range []bool{true, false} {
		f := newIdleVolumes(t)
		v, r := f.volume(1 << 30)
		held := Compression{Enabled: on, HeldBytes: 1 << 30, SavedBytes: 1 << 20}
		last := VolumeReport{StoredBytes: 1 << 30, FormatVersion: 2, Compression: held}
		check(t, f.s.ReportVolume(t.Context(), v.Name, r.Writer, last), f.s.CloseLog(t.Context(), r.Writer),
			f.s.SetCompress(t.Context(), v.Name, on))
		key := schema.CloneKey(v.VolumeID, uuid.NewString())
		for jobs, state := range []schema.CloneState{schema.CloneHeld, schema.CloneDeleted} {
			clone := view.NewCloneRecord(&VolumeOrigin{SnapshotID: uuid.NewString(), Snapshot: "s"}, "clone", state)
			tx := f.s.db.Begin()
			tx.Put(key, clone)
			check(t, tx.Commit(t.Context()))
			f.wantJobs("with a clone that is "+string(state), v, jobs)
		}
	}
}

func TestCompactionDelaysNoDefaultPolicy(t *testing.T) {
	t.Parallel()
	f := newIdleVolumes(t)
	s, ctx := f.s, t.Context()
	control, busy := f.closed(0), f.closed(0)
	usual := nightly("usual", "")
	usual.Default = true
	check(t, errorOnly(s.CreateJob(ctx, CreateJobRequest{Kind: "compact", Volumes: []string{busy.Name}, Yields: true})),
		s.SetPolicy(ctx, usual), s.View().WaitRevision(ctx, etcdRevision(t, s)),
		s.protection.NewScheduler().Round(ctx, time.Now().Add(time.Hour)),
		s.View().WaitRevision(ctx, etcdRevision(t, s)))
	n := &nights{s: s}
	check(t, equal("policies without a job", n.policiesOf(control), "usual"),
		equal("policies beside a compaction", n.policiesOf(busy), "usual"))
}

// A job that has met an outage of the store leaves the data stuck.
func TestIdleVolumeGetsAnotherJobAfterAFailure(t *testing.T) {
	t.Parallel()
	for _, on := range []bool{true, false} {
		for jobs, stuck := range []int64{0, 1 << 30} {
			f := newIdleVolumes(t)
			v, r := f.volume(1 << 30)
			last := VolumeReport{StoredBytes: 1 << 30, FormatVersion: 2}
			last.Compression = Compression{Enabled: on, StuckBytes: stuck, SavedBytes: stuck / 2}
			check(t, f.s.ReportVolume(t.Context(), v.Name, r.Writer, last), f.s.CloseLog(t.Context(), r.Writer),
				f.s.SetCompress(t.Context(), v.Name, on))
			f.wantJobs(fmt.Sprintf("for %+v", last.Compression), v, jobs)
		}
	}
}

// The owner of a displaced job learns that with its next report, and then needs time to close the volume.
func TestRequestWaitsForTheOwnerOfADisplacedCompaction(t *testing.T) {
	t.Parallel()
	for what, one := range map[string]struct {
		cancelled bool // by an earlier request
		closes    time.Duration
	}{
		"a quick owner":      {false, 300 * time.Millisecond},
		"a repeated request": {true, 300 * time.Millisecond},
		"a slow owner":       {false, 5500 * time.Millisecond},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			if testing.Short() && one.closes > time.Second {
				t.Skip("takes several seconds")
			}
			f := newIdleVolumes(t)
			s, ctx, v := f.s, t.Context(), f.closed(0)
			check(t, s.SetLogOwner(ctx, v.Log.LogID, Ownership{Owner: "ann"}, 0))
			if !one.cancelled {
				job := CreateJobRequest{Kind: "compact", Volumes: []string{v.Name}, Yields: true}
				check(t, errorOnly(s.CreateJob(ctx, job)), s.View().WaitRevision(ctx, etcdRevision(t, s)))
			}
			w := open(t, s, v.Log.LogID, asGateway, func(r *OpenLogRequest) {
				r.Name, r.Recovering = view.CompactName, true
			})
			closed := make(chan error)
			time.AfterFunc(one.closes, func() { closed <- s.CloseLog(ctx, ref(w)) })
			check(t, s.SetLogOwner(ctx, v.Log.LogID, Ownership{Owner: "bob"}, 0), <-closed)
		})
	}
}

package store

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/store/internal/rollback"
	"github.com/gravenio/graven/store/internal/schema"
)

// jobPair runs two servers on an etcd of their own. The calls of edge follow their plans.
func jobPair(t *testing.T) (edge, other *Store) {
	t.Helper()
	e, o := own(t, t.TempDir()), Options{CallTimeout: time.Minute}
	other = startOwn(t, e, o)
	edge, stop, err := startOn(edgeClient(e.Client, nil), e.Lease, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	return knowingServers(t, edge, 2), knowingServers(t, other, 2)
}

// jobScene is the stage of a race: two servers, and an idle volume with a snapshot.
type jobScene struct {
	*testing.T
	p       *plan
	edge, s *Store
	v       *Volume
}

func jobRace(action, name, guard string, play func(x *jobScene) error) race {
	return race{action, name, guard, func(t *testing.T, p *plan) error {
		x := &jobScene{T: t, p: p}
		x.edge, x.s = jobPair(t)
		x.v = idleWithSnapshot(t, x.s)
		if p.at = schema.TableJobs; action == "OpenLog" || action == "Renew" {
			p.at = schema.TableWriters
		}
		return play(x)
	}}
}

// post creates a job at the edge, while the other side happens.
func (x *jobScene) post(r CreateJobRequest, other func() error, want error) error {
	x.p.before = other
	return answered(posted(x.edge.CreateJob(x.p.in(x.Context()), r)), want)
}

func (x *jobScene) job(kind string) *Job { return makeJob(x.T, x.s, jobReq(kind, x.v)) }

// lostWriter leaves a writer that has lost its lease.
func (x *jobScene) lostWriter(edit func(*OpenLogRequest)) WriterRef {
	a := open(x.T, x.s, x.v.Log.LogID, edit)
	expire(x.T, x.s, schema.PrefixWriters+x.v.Log.LogID)
	return ref(a)
}

func renewing(ctx context.Context, s *Store, w WriterRef) error {
	_, err := s.Renew(ctx, w)
	return err
}

func jobCreationRaces() []race {
	return []race{
		jobRace("CreateJob", "another exclusive job", schema.TableJobQueues, func(x *jobScene) error {
			x.job("rollback") // so that the cluster's record does not change
			x.v = idleWithSnapshot(x.T, x.s)
			return x.post(jobReq("rollback", x.v), func() error { x.job("upgrade"); return nil }, ErrJobConflict)
		}),
		jobRace("CreateJob", "a gateway gets its lease back", schema.TableWriters, func(x *jobScene) error {
			w := x.lostWriter(asGateway)
			return x.post(jobReq("rollback", x.v), func() error { return renewing(x.Context(), x.s, w) }, ErrLogInUse)
		}),
		jobRace("CreateJob", "a gateway starts and crashes", schema.TableLogs, func(x *jobScene) error {
			pin := hostReq(HostEnter, "h1")
			pin.Pin = true
			_, err := x.s.ListHost(x.Context(), x.v.Name, pin)
			check(x.T, err)
			gateway := onHost("h1", "", false) // only an open without an entry leaves the list as it is
			check(x.T, x.s.CloseLog(x.Context(), ref(open(x.T, x.s, x.v.Log.LogID, gateway))))
			return x.post(jobReq("rollback", x.v), func() error { x.lostWriter(gateway); return nil }, ErrOtherHost)
		}),
		jobRace("CreateJob", "the host of a crashed gateway is listed again", schema.TableHosts, func(x *jobScene) error {
			entry := listHost(x.T, x.s, x.v, HostEnter, "h1")
			x.lostWriter(onHost("h1", entry, false))
			check(x.T, x.s.ReleaseHost(x.Context(), x.v.Name, entry))
			return x.post(jobReq("rollback", x.v), func() error { listHost(x.T, x.s, x.v, HostTakeover, "h1"); return nil }, ErrOtherHost)
		}),
		jobRace("CreateJob", "the volume changes", schema.TableVolumes, func(x *jobScene) error {
			r := jobReq("grow", x.v)
			now, _ := x.s.View().Volume(x.v.Name)
			r.IfMatch = now.ModRevision
			return x.post(r, func() error { return x.s.RenameVolume(x.Context(), x.v.Name, "renamed") }, ErrPrecondition)
		}),
		jobRace("CreateJob", "a new generation", schema.TableCluster, func(x *jobScene) error {
			return x.post(jobReq("rollback", x.v), func() error {
				return loaded(x.s.rollback.ReloadIdentity(x.Context(), rollback.NewGeneration{Least: 1}))
			}, ErrJobsUnavailable)
		}),
		jobRace("CreateJob", "its repetition is done first", schema.TableIdem, func(x *jobScene) error {
			r := jobReq("grow", x.v)
			r.IdempotencyKey = "key"
			err := x.post(r, func() error { finish(x.T, x.s, makeJob(x.T, x.s, r)); return nil }, nil)
			all, _ := x.edge.View().Jobs("", 9, JobFilter{})
			return errors.Join(err, equal("jobs", len(all), 1))
		}),
	}
}

func jobRaces() []race {
	return append(jobCreationRaces(),
		jobRace("ClaimJob", "cancelled meanwhile", schema.TableJobs, func(x *jobScene) error {
			job := x.job("rollback")
			x.p.before = func() error { return posted(x.s.CancelJob(x.Context(), job.JobID, false)) }
			got, err := claimNow(x.p.in(x.Context()), x.edge, ClaimJobRequest{JobID: job.JobID})
			return errors.Join(err, equal("claimed", got, ""), jobIs(x.T, x.s, job, "cancelled job-cancelled"))
		}),
		jobRace("ReportJob", "abandoned meanwhile", schema.TableJobs, func(x *jobScene) error {
			job := x.job("rollback")
			claim, _ := ownJob(x.T, x.s, job)
			x.p.before = func() error { return posted(x.s.CancelJob(x.Context(), job.JobID, true)) }
			err := posted(x.edge.ReportJob(x.p.in(x.Context()), job.JobID, JobReport{ClaimID: claim, State: JobRunning, Progress: json.RawMessage(`{}`)}))
			return errors.Join(answered(err, ErrJobLost), jobIs(x.T, x.s, job, "failed outcome-unknown"))
		}),
		jobRace("end a job", "claimed while it is cancelled", schema.TableJobs, func(x *jobScene) error {
			job := x.job("rollback")
			x.p.before = func() error { ownJob(x.T, x.s, job); return nil }
			return answered(posted(x.edge.CancelJob(x.p.in(x.Context()), job.JobID, false)), ErrConflict)
		}),
		jobRace("end a job", "another job is queued", schema.TableJobQueues, func(x *jobScene) error {
			job := x.job("grow")
			x.p.before = func() error { x.job("snapshot"); return nil }
			return errors.Join(posted(x.edge.CancelJob(x.p.in(x.Context()), job.JobID, false)), answered(posted(x.s.CreateJob(x.Context(), jobReq("rollback", x.v))), ErrJobConflict))
		}),
		jobRace("OpenLog", "its volume locked by a job", schema.TableJobQueues, func(x *jobScene) error {
			makeJob(x.T, x.s, jobReq("rollback", idleWithSnapshot(x.T, x.s))) // so that the cluster's record does not change
			x.p.before = func() error { x.job("rollback"); return nil }
			return answered(openOn(x.p.in(x.Context()), x.edge, x.v, asGateway), ErrLogInUse)
		}),
		jobRace("OpenLog", "by the replaced owner of a job", schema.TableJobOwners, func(x *jobScene) error {
			job := x.job("rollback")
			_, ctx := ownJob(x.T, x.s, job)
			x.p.before = func() error { expire(x.T, x.s, schema.PrefixJobOwners+job.JobID); ownJob(x.T, x.s, job); return nil }
			return answered(openOn(x.p.in(ctx), x.edge, x.v, asCommand), ErrJobLost)
		}),
		jobRace("Renew", "its volume locked by a job", schema.TableJobQueues, func(x *jobScene) error {
			w := x.lostWriter(asGateway)
			seesAll(x.T, x.edge, x.s)
			x.p.before = func() error { x.job("rollback"); return nil }
			return answered(renewing(x.p.in(x.Context()), x.edge, w), ErrSuperseded)
		}),
		jobRace("DeleteVolume", "locked by a job", schema.TableJobQueues, func(x *jobScene) error {
			x.p.at, x.p.before = schema.TableVolumes, func() error { x.job("rollback"); return nil }
			return answered(x.edge.DeleteVolume(x.p.in(x.Context()), x.v.VolumeID, 0, false), ErrLogInUse)
		}),
		jobRace("DeleteLog", "its origin locked by a job", schema.TableJobQueues, func(x *jobScene) error {
			var w WriterRef
			x.v, w = withSnapshot(x.T, x.s)
			heldClone(x.T, x.s, x.v, w)
			check(x.T, x.s.CloseLog(x.Context(), w))
			x.p.at, x.p.before = schema.TableVolumes, func() error { x.job("rollback"); return nil }
			_, err := x.edge.RetireVolume(x.p.in(x.Context()), x.v.VolumeID, 0)
			return answered(err, ErrLogInUse)
		}),
	)
}

func lostOfJobs() []lostAnswer {
	reported := func(r JobReport, want string) func(*testing.T, *Store) (lostCall, func() error) {
		return func(t *testing.T, s *Store) (lostCall, func() error) {
			job, r := makeJob(t, s, jobReq("grow", makeVolume(t, s))), r
			r.ClaimID, _ = ownJob(t, s, job)
			return func(ctx context.Context, s *Store) (any, error) { return s.ReportJob(ctx, job.JobID, r) }, func() error { return jobIs(t, s, job, want) }
		}
	}
	return []lostAnswer{
		{action: "CreateJob", at: schema.TableJobs, servers: jobPair, stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			r := jobReq("rollback", idleWithSnapshot(t, s))
			r.IdempotencyKey = "key"
			return func(ctx context.Context, s *Store) (any, error) { return s.CreateJob(ctx, r) }, func() error {
				check(t, s.view.WaitRevision(t.Context(), etcdRevision(t, s)))
				all, _ := s.View().Jobs("", 9, JobFilter{})
				return equal("jobs", len(all), 1)
			}
		}},
		{action: "ClaimJob", at: schema.TableJobs, servers: jobPair, stage: func(t *testing.T, s *Store) (lostCall, func() error) {
			job := makeJob(t, s, jobReq("grow", makeVolume(t, s)))
			r, got := ClaimJobRequest{JobID: job.JobID, ClaimID: uuid.NewString()}, ""
			return func(ctx context.Context, s *Store) (_ any, err error) {
					got, err = claimNow(ctx, s, r)
					return got, err
				}, func() error {
					now, err := s.ReadJob(t.Context(), job.JobID)
					return errors.Join(err, equal("claimed", got, job.JobID), equal("attempts", now.Attempts, 1))
				}
		}},
		{action: "ReportJob", at: schema.TableJobs, servers: jobPair, stage: reported(JobReport{State: JobRunning, Progress: json.RawMessage(`{}`)}, "running")},
		{action: "end a job", at: schema.TableJobs, servers: jobPair, stage: reported(JobReport{State: JobDone}, "done")},
	}
}

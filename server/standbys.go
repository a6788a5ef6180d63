package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// A policy with Follow gives each new volume of the other site a standby. A target also has the backups of deleted
// volumes, which must get none. So only a backup counts whose snapshot was taken after this server has last seen a
// volume of its series, and after the server has learned of the policy. All servers keep these times, and the leader
// acts on them. A server that has just started thus waits for the volume's next backup. But if the policy has failed,
// the server also takes the recent backups, as the command does. Otherwise the alarm would end without the standby.

const (
	followRound = time.Second
	// maxFollowPause is the longest time between two listings of a target.
	maxFollowPause = 10 * time.Minute
	// firstFollowBackoff follows a listing that has failed, as it does until the agents have announced their targets.
	firstFollowBackoff = 2 * time.Second
	// maxNewStandbys limits the unfinished restores of one policy.
	maxNewStandbys = 8
	// maxSeries limits how many series a server remembers.
	maxSeries = 100_000
	// maxFollowError is in bytes.
	maxFollowError = 1024
	// standbyCreator is the creator of the servers' own jobs.
	standbyCreator = "graven"
)

// standbys creates standbys for the policies that follow a target. It belongs to one goroutine.
type standbys struct {
	s         *Server
	following map[string]*following // by the policy's name
	seen      map[string]time.Time  // by series
}

// following is what a server remembers of one policy, while the policy keeps its target and its choice.
type following struct {
	policy      store.PolicySettings
	since, next time.Time
	backoff     time.Duration // 0 unless the last listing has failed
}

// continued returns the state for a policy's present settings. state is nil for a policy that is new to the server.
func (state *following) continued(p *store.Policy, now time.Time) *following {
	if state == nil || state.policy.Backup != p.Backup || state.policy.Follow != p.Follow {
		state = &following{since: now}
		if slots, err := schedule.New(p.Policy); err == nil && p.FollowError != "" {
			state.since = now.Add(-2 * slots.Patience())
		}
	}
	if state.policy != p.Policy { // a change drops the policy's error, which the next look finds again
		state.policy, state.next = p.Policy, time.Time{}
	}
	return state
}

// retrySoon keeps a short outage of the target from raising the alarm for a whole interval.
func (state *following) retrySoon() {
	state.backoff = min(max(firstFollowBackoff, 2*state.backoff), maxFollowPause)
	if soon := time.Now().Add(state.backoff); soon.Before(state.next) {
		state.next = soon
	}
}

func (f *standbys) run(ctx context.Context) {
	ctx = identity.With(ctx, identity.Principal{Name: standbyCreator, Roles: []identity.Role{identity.RoleAdmin}})
	for wait.Sleep(ctx, followRound) == nil {
		f.round(ctx, time.Now())
	}
}

func (f *standbys) round(ctx context.Context, now time.Time) {
	view, before := f.s.store.View(), f.following
	if len(f.seen) > maxSeries {
		before, f.seen = nil, nil
	}
	f.following = map[string]*following{}
	for _, p := range view.Policies() {
		if p.Follow != "" {
			f.following[p.Name] = before[p.Name].continued(&p, now)
		}
	}
	for _, state := range f.following {
		p := state.policy
		if now.Before(state.next) {
			continue
		}
		state.next = now.Add(min(time.Duration(p.EverySeconds)*time.Second, maxFollowPause))
		if f.noteSeries(state.next); view.Leader() != f.s.store.ServerName() {
			continue
		}
		var text string
		if err := f.follow(ctx, p, state); err != nil {
			text = words.Clip(err.Error(), maxFollowError)
		}
		if err := f.s.store.SetFollowError(ctx, p.Name, text); err != nil && ctx.Err() == nil {
			f.s.o.Logger.Warn("can't record the state of a policy; retrying", "policy", p.Name, "error", err)
		}
	}
}

// noteSeries counts the series of the present volumes as seen until the next look.
func (f *standbys) noteSeries(until time.Time) {
	if f.seen == nil {
		f.seen = map[string]time.Time{}
	}
	volumes, _ := f.s.store.View().VolumesAfter("", math.MaxInt)
	for i := range volumes {
		series := cmp.Or(deref(volumes[i].Protection).Site.Series, volumes[i].VolumeID)
		f.seen[series] = until
	}
}

// newBackups is the source of a round's plan. It has only the series without a volume here, and mostly only their
// newest backups.
type newBackups struct {
	viewSource
	all []openapi.Backup
}

func (n newBackups) Backups(context.Context, string, string) (openapi.BackupList, error) {
	return openapi.BackupList{Items: n.all}, nil
}

// plan returns the plan for the series that are new to the server.
func (f *standbys) plan(ctx context.Context, p store.PolicySettings, state *following) (*openapi.RecoveryPlan, error) {
	list, err := f.s.listBackups(ctx, transfer.Request{Target: p.Backup, Admin: true, NewestAfter: state.since})
	if err != nil {
		return nil, err
	}
	f.noteSeries(state.next)
	backups := slices.DeleteFunc(list.Items, func(b openapi.Backup) bool {
		return b.Spec == nil || !b.TakenAt.After(f.seen[b.Series])
	})
	if len(backups) == 0 {
		return &openapi.RecoveryPlan{}, nil
	}

	if backups, err = f.withHistories(ctx, p, backups); err != nil {
		return nil, err
	}

	now := time.Now()
	r := &recovery.Request{
		Action: openapi.RecoveryFollow, Policy: p.Name, Of: string(p.Follow),
		NewerThanSeconds: int64(now.Sub(state.since)/time.Second) + 1, // a first backup can take long
	}
	facts, err := recovery.Read(ctx, newBackups{viewSource{f.s}, backups}, r, now)
	if err != nil {
		return nil, err
	}
	return recovery.Plan(r, facts)
}

// withHistories adds the older backups if a newest one may not be the only head of its series.
func (f *standbys) withHistories(
	ctx context.Context, p store.PolicySettings, newest []openapi.Backup,
) ([]openapi.Backup, error) {
	isDoubtful := func(b openapi.Backup) bool { return b.Ended || b.Followed != "" }
	if !slices.ContainsFunc(newest, isDoubtful) {
		return newest, nil
	}
	isNew := map[string]bool{}
	for i := range newest {
		isNew[newest[i].Series] = true
	}
	list, err := f.s.listBackups(ctx, transfer.Request{Target: p.Backup, Admin: true})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(list.Items, func(b openapi.Backup) bool { return !isNew[b.Series] }), nil
}

// follow goes on after a volume that fails, and returns the first error.
func (f *standbys) follow(ctx context.Context, p store.PolicySettings, state *following) (first error) {
	ctx, cancel := context.WithTimeout(ctx, maxFollowPause)
	defer cancel()
	busy, unfinished := f.restoring(p)
	plan, err := f.plan(ctx, p, state)
	if err != nil {
		state.retrySoon()
		return err
	}
	if state.backoff = 0; len(plan.Items) == 0 {
		return nil
	}
	for _, lacking := range plan.Policies {
		if err := f.s.store.SetPolicy(ctx, decoded[store.PolicySettings](encoded(lacking))); err != nil {
			first = cmp.Or(first, fmt.Errorf("create policy %s: %w", lacking.Name, err))
		}
	}

	last := f.lastRestores(p)
	for i := range plan.Items {
		v := &plan.Items[i]
		if v.State != openapi.VerdictPlanned && v.State != openapi.VerdictFailed {
			continue
		}
		if j := last[v.Series]; j != nil && j.Problem != "" {
			first = cmp.Or(first, fmt.Errorf("job %s for volume %s has failed: %s", j.JobID, v.Volume, j.Detail))
		}
		if busy[v.Series] || (v.Backup != nil && busy[v.Backup.Volume]) || unfinished >= maxNewStandbys {
			continue
		}
		if _, err := f.restore(ctx, p, v); err == nil {
			unfinished++
		} else if !errors.Is(err, store.ErrJobConflict) {
			first = cmp.Or(first, fmt.Errorf("volume %s: %w", v.Volume, err))
		}
	}
	return first
}

// lastRestores returns the newest finished job that a server has created for each series. So a failure counts during
// the next attempt, too, and for a new leader.
func (f *standbys) lastRestores(p store.PolicySettings) map[string]*store.Job {
	jobs, _ := f.s.store.View().Jobs("", math.MaxInt, store.JobFilter{})
	last := map[string]*store.Job{}
	for i := range jobs {
		j := &jobs[i]
		if j.Creator != standbyCreator || (j.State != store.JobDone && j.Problem == "") {
			continue
		}
		r := decoded[openapi.JobRequest](j.Request)
		if id, _, _ := strings.Cut(r.Backup, "@"); r.Standby && r.Target == p.Backup && last[id] == nil {
			last[id] = j
		}
	}
	return last
}

// restoring returns the series or names that jobs restore, and how many of these jobs are for a policy's standbys.
func (f *standbys) restoring(p store.PolicySettings) (series map[string]bool, ofPolicy int) {
	jobs, _ := f.s.store.View().Jobs("", store.MaxJobs, store.JobFilter{Unfinished: true})
	series = map[string]bool{}
	for i := range jobs {
		if r := decoded[openapi.JobRequest](jobs[i].Request); r.Kind == openapi.JobRestore && r.Standby {
			id, _, _ := strings.Cut(r.Backup, "@")
			if series[id] = true; r.Target == p.Backup {
				ofPolicy++
			}
		}
	}
	return series, ofPolicy
}

// restore leaves out the policies that the server could not create. The promotion tells of those.
func (f *standbys) restore(ctx context.Context, p store.PolicySettings, v *openapi.Verdict) (*store.Job, error) {
	if v.State == openapi.VerdictFailed {
		return nil, errors.New(v.Detail)
	}
	daemons, _ := f.s.store.View().Daemons()
	policies := slices.DeleteFunc(slices.Clone(v.Policies), func(name string) bool {
		_, exists := f.s.policyNamed(name)
		return !exists
	})
	return f.s.createJob(ctx, openapi.JobRequest{
		Kind: openapi.JobRestore, Volume: v.Volume, Target: p.Backup, Backup: v.Series + "@" + v.Backup.BackupID,
		Standby: true, Policies: policies, Together: v.Together, Replicas: spec.ReplicasOfStandby(len(daemons)),
	}, "", nil)
}

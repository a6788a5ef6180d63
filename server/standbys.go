package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/gravenio/graven/identity"
	"github.com/gravenio/graven/internal/network/transfer"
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
// acts on them. A server that has just started thus waits for the volume's next backup.

const (
	followRound = time.Second
	// maxFollowPause is the longest time between two listings of a target.
	maxFollowPause = 10 * time.Minute
	// maxNewStandbys limits the unfinished restores of one policy.
	maxNewStandbys = 8
	// maxSeries limits how many series a server remembers.
	maxSeries = 100_000
	// maxFollowError is in bytes.
	maxFollowError = 1024
)

// standbys creates standbys for the policies that follow a target. It belongs to one goroutine.
type standbys struct {
	s         *Server
	following map[store.PolicySettings]*following
	seen      map[string]time.Time // by series
}

// following is what a server remembers of one policy, while the policy stays unchanged.
type following struct {
	since, next time.Time
	jobs        map[string]string // the ID of the last restore, by series
}

func (f *standbys) run(ctx context.Context) {
	ctx = identity.With(ctx, identity.Principal{Name: "graven", Roles: []identity.Role{identity.RoleAdmin}})
	for wait.Sleep(ctx, followRound) == nil {
		f.round(ctx, time.Now())
	}
}

func (f *standbys) round(ctx context.Context, now time.Time) {
	view, before := f.s.store.View(), f.following
	if len(f.seen) > maxSeries {
		before, f.seen = nil, nil
	}
	f.following = map[store.PolicySettings]*following{}
	for _, p := range view.Policies() {
		if p.Follow != "" {
			f.following[p.Policy] = cmp.Or(before[p.Policy], &following{since: now})
		}
	}
	for p, state := range f.following {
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

// noteSeries returns the series of the present volumes, and counts them as seen until the next look.
func (f *standbys) noteSeries(until time.Time) map[string]bool {
	if f.seen == nil {
		f.seen = map[string]time.Time{}
	}
	volumes, _ := f.s.store.View().VolumesAfter("", math.MaxInt)
	present := map[string]bool{}
	for i := range volumes {
		series := cmp.Or(deref(volumes[i].Protection).Site.Series, volumes[i].VolumeID)
		present[series], f.seen[series] = true, until
	}
	return present
}

// follow goes on after a volume that fails, and returns the first error.
func (f *standbys) follow(ctx context.Context, p store.PolicySettings, state *following) (first error) {
	ctx, cancel := context.WithTimeout(ctx, maxFollowPause)
	defer cancel()
	list, err := f.s.listBackups(ctx, transfer.Request{Target: p.Backup, Admin: true, NewestAfter: state.since})
	if err != nil {
		return err
	}
	// A restore gives its volume the series before it ends, so the jobs are read before the volumes.
	busy, unfinished := f.restoring(p)
	present, last := f.noteSeries(state.next), state.jobs
	state.jobs = map[string]string{}
	for _, b := range list.Items {
		isChosen := b.Spec != nil && p.Follow.Includes(b.Spec.Together, b.Spec.Owner, b.Spec.Groups)
		isNew := !present[b.Series] && b.TakenAt.After(f.seen[b.Series])
		if !isChosen || !isNew || strings.HasPrefix(b.Volume, schedule.DeletedClaimPrefix) {
			continue
		}
		state.jobs[b.Series] = last[b.Series]
		if j, ok := f.s.store.View().Job(last[b.Series]); ok && j.Problem != "" {
			first = cmp.Or(first, fmt.Errorf("job %s for volume %s has failed: %s", j.JobID, b.Volume, j.Detail))
		}
		if busy[b.Series] || busy[b.Volume] || unfinished >= maxNewStandbys {
			continue
		}
		made, err := f.restore(ctx, p, b)
		if err == nil {
			state.jobs[b.Series], unfinished = made.JobID, unfinished+1
		} else if !errors.Is(err, store.ErrJobConflict) {
			first = cmp.Or(first, fmt.Errorf("volume %s: %w", b.Volume, err))
		}
	}
	return first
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

// restore gives the standby the volume's name, or a name with a part of its series if another volume has that one.
func (f *standbys) restore(ctx context.Context, p store.PolicySettings, b openapi.Backup) (*store.Job, error) {
	name := b.Volume
	if _, taken := f.s.store.View().Volume(name); taken {
		name = words.Clip(name, 54) + "-" + b.Series[:8]
	}
	daemons, _ := f.s.store.View().Daemons()
	return f.s.createJob(ctx, openapi.JobRequest{
		Kind: openapi.JobRestore, Volume: name, Target: p.Backup, Backup: b.Series + "@" + b.BackupID,
		Standby: true, Policies: []string{p.Name}, Replicas: spec.ReplicasOfStandby(len(daemons)),
	}, "", nil)
}

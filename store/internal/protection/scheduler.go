package protection

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

const (
	// roundEvery is the pause between two rounds, and perRound limits the jobs that a round creates. So many
	// volumes don't start at once, even after an outage.
	roundEvery = time.Second
	perRound   = 20
	// firstPause follows a job's first failure. It doubles up to the policy's interval, or up to maxPause.
	firstPause, maxPause = 5 * time.Second, 10 * time.Minute
	// quietTime is how long a volume is not examined, unless it changes or a snapshot is due.
	quietTime = time.Minute
	// cancelledPause follows a standby's update that a client has cancelled. A forced promotion needs a moment in which
	// no disk of a guest is locked, and while the target hangs, each update would begin as the last one ends.
	cancelledPause = 30 * time.Second
	// rewoundPause follows the rollback or restore of one disk of a group. The job for the next disk, or the undo after
	// a failure, is about to begin, and a snapshot in between would make a torn guest the group's newest moment.
	rewoundPause = 10 * time.Second
)

// Scheduler creates the jobs of the policies. It remembers only what saves work.
type Scheduler struct {
	// RecheckEvery is how often a job looks at each volume's newest backup.
	RecheckEvery time.Duration

	s     *Service
	tried map[string]attempt // by the key of an order
	quiet map[string]rest    // by volume ID
}

// attempt says when an order gets its next job, and how long the last pause was.
type attempt struct {
	next  time.Time
	pause time.Duration
}

// rest is the state in which a volume needs no job until a time.
type rest struct {
	state state
	until time.Time
}

// state changes with the records from which a volume's orders follow. Records are replaced, never modified.
type state struct {
	protection *schema.ProtectionRecord
	snapshots  *schema.Snapshot
	policies   int
	inherited  int
}

// NewScheduler returns the scheduler of one term.
func (s *Service) NewScheduler() *Scheduler { return &Scheduler{s: s, RecheckEvery: recheckEvery} }

// Run creates jobs until ctx ends. The context must carry the leader's term; see txn.While.
func (c *Scheduler) Run(ctx context.Context) {
	for wait.Sleep(ctx, roundEvery) == nil {
		if err := c.Round(ctx, time.Now()); err != nil && ctx.Err() == nil {
			c.s.Log.Warn("a policy's job could not be created; retrying", "error", err)
		}
	}
}

// Round creates the jobs that are due. It returns the first error.
func (c *Scheduler) Round(ctx context.Context, now time.Time) (first error) {
	first = cmp.Or(c.s.protectSuccessors(ctx), c.s.giveDefaults(ctx, now))
	if len(c.plan(now)) == 0 {
		return first
	}
	if err := c.catchUp(ctx); err != nil {
		return err
	}
	for _, o := range c.plan(now) {
		pause := min(max(firstPause, 2*c.tried[o.key].pause), o.policy.Every, maxPause)
		if o.kind == jobs.KindFollow {
			pause = min(o.policy.Every/2, maxFollowPause) // so that a standby skips few backups
		}
		c.tried[o.key] = attempt{now.Add(pause), pause}
		_, err := c.s.jobs.CreateJob(o.asOwner(ctx), o.request())
		if !errors.Is(err, jobs.ErrJobConflict) {
			first = cmp.Or(first, err)
		}
	}
	return first
}

// catchUp waits until the view has the jobs of earlier rounds and of earlier leaders, and their results.
func (c *Scheduler) catchUp(ctx context.Context) error {
	ctx, cancel := c.s.DB.Deadline(ctx)
	defer cancel()
	at, err := c.s.DB.Load(ctx)
	if err != nil {
		return err
	}
	return c.s.view.WaitRevision(ctx, at.Revision)
}

// plan returns the orders that can begin now. A queue gets one job at a time, so that users' jobs find room.
func (c *Scheduler) plan(now time.Time) (due []order) {
	c.s.view.RLock()
	defer c.s.view.RUnlock()
	t := c.s.view.t
	wanted, before, taken := c.wanted(t, now), c.tried, map[string]bool{}
	slices.SortStableFunc(wanted, func(a, b order) int { return a.rank() - b.rank() })
	c.tried = map[string]attempt{}
	verifies := false // one begins in a round, because the view does not count it before the next
	rewound := sync.OnceValue(func() map[string]bool { return t.jobs.Rewound(rewoundPause) })
	isRewound := func(id string) bool { return rewound()[id] }
	for _, o := range wanted {
		last, queues := before[o.key], o.volumes
		if c.tried[o.key] = last; jobkind.Of(o.kind).Apart {
			queues = []string{schema.TargetQueue(o.target, o.volumes[0])}
		}
		isBusy := func(id string) bool { return taken[id] || t.jobs.IsBusy(id, o.kind) }
		if len(due) == perRound || now.Before(last.next) || !t.jobs.HasRoomFor(o.kind, o.target) || t.givesWay(&o) ||
			slices.ContainsFunc(queues, isBusy) || (verifies && o.kind == jobs.KindVerify) {
			continue
		}
		if o.kind == "snapshot" && len(o.volumes) > 1 && slices.ContainsFunc(o.volumes, isRewound) {
			continue
		}
		verifies = verifies || o.kind == jobs.KindVerify
		for _, id := range queues {
			taken[id] = true
		}
		due = append(due, o)
	}
	return due
}

// givesWay reports whether a client has just cancelled the order's last job, and may need its lock.
func (t *Table) givesWay(o *order) bool {
	last := t.jobs.LastOfPolicy(o.kind, o.volumes[0], o.target)
	return o.kind == jobs.KindFollow && last != nil && last.Rec.Outcome == string(jobs.JobCancelled) &&
		time.Since(view.Latest(last.Seen, last.Left)) < cancelledPause
}

// rank is lowest for the most urgent order. Deletions precede follows, which a standby always wants.
func (o *order) rank() int {
	kinds := []string{"snapshot", jobs.KindBackup, "delete_snapshot", jobs.KindFollow, jobs.KindVerify}
	if o.isRecheck {
		return len(kinds)
	}
	return slices.Index(kinds, o.kind)
}

// wanted returns the orders of all volumes.
func (c *Scheduler) wanted(t *Table, now time.Time) (all []order) {
	volumes, groups := t.guests()
	before := c.quiet
	c.quiet = make(map[string]rest, len(before))
	for _, v := range volumes {
		is := state{protection: t.volumes[v.id], policies: t.changes, inherited: len(v.Policies)}
		if len(v.Snapshots) > 0 {
			is.snapshots = &v.Snapshots[0]
		}
		if r := before[v.id]; r.state == is && now.Before(r.until) && r.until.Sub(now) <= quietTime {
			c.quiet[v.id] = r
			continue
		}
		orders := t.ordersFor(v, groups[v.group()], now)
		orders = append(orders, c.rechecks(t, v, orders)...)
		// The end of a snapshot's job makes its backup due, and changes nothing in state.
		if all = append(all, orders...); len(orders) == 0 && t.isReady(v) && !t.jobs.IsBusy(v.id, "snapshot") {
			c.quiet[v.id] = rest{is, now.Add(min(quietTime, t.nextSnapshot(v, now).Sub(now)))}
		}
	}
	return all
}

// asOwner returns a context with the rights of the volume's owner.
func (o *order) asOwner(ctx context.Context) context.Context {
	if o.owner.Owner == "" {
		return jobs.AsCluster(ctx)
	}
	roles := []caller.Role{caller.RoleClient}
	return caller.With(ctx, caller.Principal{Name: o.owner.Owner, Groups: o.owner.Groups, Roles: roles})
}

// request returns the job. Its deadline ends it if no owner comes, because it would be in the way of users' jobs.
func (o *order) request() jobs.CreateJobRequest {
	body := struct {
		Kind     string          `json:"kind"`
		Volume   string          `json:"volume,omitempty"`
		Volumes  []string        `json:"volumes,omitempty"`
		Snapshot string          `json:"snapshot,omitempty"`
		Target   string          `json:"target,omitempty"`
		Policy   schedule.Policy `json:"policy"`
	}{Kind: o.kind, Volume: o.volumes[0], Snapshot: o.snapshot, Target: o.target, Policy: o.policy.Policy}
	if len(o.volumes) > 1 {
		body.Volume, body.Volumes = "", o.volumes
	}
	deadline := time.Minute
	if jobkind.Of(o.kind).Apart { // many may wait for few agents
		deadline = max(deadline, o.policy.Every)
	}
	return jobs.CreateJobRequest{
		Kind: o.kind, Volumes: o.volumes, Snapshot: o.snapshot, Target: o.target, Policy: o.policy.Name,
		Deadline: deadline, NeedsTaker: true, Request: json.RawMessage(schema.Encode(body)),
		OfGuest: o.kind == jobs.KindFollow && len(o.volumes) > 1,
	}
}

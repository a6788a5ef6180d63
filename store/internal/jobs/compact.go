package jobs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// A gateway compresses its volume by itself. An idle volume needs a job, which lends an agent the rights to open it. No
// user has asked for that job, so it must be in no user's way: it *yields* to all that it would keep out.

// KindCompact is the kind of the job that compresses or expands a volume's data.
const KindCompact = view.KindCompact

const (
	compactEvery = 5 * time.Second
	// minIdle is how long a volume must have been closed. A guest that restarts needs no job.
	minIdle = 30 * time.Second
	// minWaiting is how many bytes of uncompressed data are worth a job.
	minWaiting = 16 << 20
	// agentsPerCompaction limits the jobs that run at a time, which take the slots of moves and imports.
	agentsPerCompaction = 3
	// The pause between two jobs for a volume that still needs one doubles from the first value to the second.
	firstCompactPause, maxCompactPause = time.Minute, 6 * time.Hour
	// closePatience is how long a request waits for the owner of a displaced job to close the volume. The owner
	// learns of the job's end within 2 s, and clients wait for 10 s.
	closePatience, closePoll = 7 * time.Second, 50 * time.Millisecond
)

func admitCompact(r *CreateJobRequest, v *records.OwnVolume, _ *schema.JobVolume) error {
	if w := v.Log.WriterRec; view.IsGateway(w) && !takesJobs(&v.Log.Rec, r.Kind) {
		return refuse.As(ErrJobsUnavailable, "the gateway of volume %s on host %s can't compact: "+
			"stop it first", v.Rec.Name, w.Host)
	}
	return nil
}

// IsSettled reports whether a volume has no unfinished job but a compaction, which changes neither its disk nor its
// settings, and can take hours.
func (t *Table) IsSettled(volumeID string) bool {
	q := t.Queues[volumeID]
	isOther := func(j schema.QueuedJobRecord) bool { return j.Kind != KindCompact }
	return q == nil || !slices.ContainsFunc(q.Jobs, isOther)
}

// displaces reports whether a job that yields has caused an error, and cancels that job. It need not wait for the job's
// owner, because any writer may take the volume over from it.
func (s *Service) displaces(ctx context.Context, refusal error) (ended bool) {
	e, ok := errors.AsType[*JobError](refusal)
	if !ok {
		return false
	}
	err := s.DB.Run(ctx, "displace job "+e.JobID, func(ctx context.Context, tx *txn.Txn) error {
		j, err := s.readJob(ctx, e.JobID)
		if ended = err == nil && j.rec.Yields; !ended || j.rec.Outcome != "" {
			return err
		}
		return s.endJob(ctx, tx, j, endCancelled())
	})
	return ended && err == nil
}

// Displacing makes a request that is no job. If a job that yields is in its way, Displacing cancels that job, and
// repeats the request. In a batch, that is left to the batch's caller. ctx must outlast the deadline of a call.
func (s *Service) Displacing(ctx context.Context, request func() error) error {
	err := request()
	if err == nil || s.DB.InBatch(ctx) {
		return err
	}
	if s.displaces(ctx, err) {
		err = request()
	}
	if s.displacesWriter(ctx, err) {
		err = request()
	}
	return err
}

// displacesWriter is displaces for a request that needs the log closed. It waits for the job's owner, also if an
// earlier request has ended the job.
func (s *Service) displacesWriter(ctx context.Context, refusal error) bool {
	e, ok := errors.AsType[*refuse.InUseError](refusal)
	if !ok || !e.Writer.Recovering || e.Writer.Name != view.CompactName {
		return false
	}
	if id := s.view.compactionOf(e.LogID); id != "" && !s.displaces(ctx, &JobError{JobID: id}) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, closePatience)
	defer cancel()
	for wait.Sleep(ctx, closePoll) == nil {
		if l, err := s.ReadLog(ctx, e.LogID); err != nil || l.WriterRec == nil || !l.WriterRec.Recovering {
			break
		}
	}
	return true
}

// compactionOf returns the ID of the job that compacts a log's volume, or "".
func (v *View) compactionOf(logID string) string {
	v.RLock()
	defer v.RUnlock()
	l := v.t.Logs[logID]
	if l == nil {
		return ""
	}
	for _, j := range cmp.Or(v.t.Queues[view.VolumeOfLogName(l.Rec.Name)], &schema.JobQueueRecord{}).Jobs {
		if j.Kind == KindCompact {
			return j.JobID
		}
	}
	return ""
}

// Compactor creates the jobs that compress or expand idle volumes. It remembers only what saves work.
type Compactor struct {
	s     *Service
	tried map[string]backoff // by volume ID
}

type backoff struct {
	next  time.Time
	pause time.Duration
}

// NewCompactor returns the compactor of one term.
func (s *Service) NewCompactor() *Compactor { return &Compactor{s: s} }

// Run creates jobs until ctx ends. The context must carry the leader's term; see txn.While.
func (c *Compactor) Run(ctx context.Context) {
	for wait.Sleep(ctx, compactEvery) == nil {
		if err := c.Round(ctx, time.Now()); err != nil && ctx.Err() == nil {
			c.s.Log.Warn("the job that compresses an idle volume could not be created; retrying", "error", err)
		}
	}
}

// Round creates the jobs that are due. It returns the first error.
func (c *Compactor) Round(ctx context.Context, now time.Time) (first error) {
	for _, id := range c.plan(now) {
		pause := min(max(firstCompactPause, 2*c.tried[id].pause), maxCompactPause)
		c.tried[id] = backoff{now.Add(pause), pause}
		request := schema.Encode(map[string]any{"kind": KindCompact, "volume": id, "unhurried": true})
		_, err := c.s.CreateJob(AsCluster(ctx), CreateJobRequest{
			Kind: KindCompact, Volumes: []string{id}, Request: json.RawMessage(request),
			Yields: true, NeedsTaker: true, Deadline: time.Minute,
		})
		if !errors.Is(err, ErrJobConflict) {
			first = cmp.Or(first, err)
		}
	}
	return first
}

// plan returns the volumes that get a job now.
func (c *Compactor) plan(now time.Time) (due []string) {
	c.s.view.RLock()
	defer c.s.view.RUnlock()
	t, before := c.s.view.t, c.tried
	c.tried = map[string]backoff{}
	room := max(1, len(t.agents)/agentsPerCompaction)
	for id, v := range t.Volumes {
		q := t.Queues[id]
		if q != nil && slices.ContainsFunc(q.Jobs, t.isAgentsCompaction) {
			room--
		}
		if !needsConversion(v) {
			continue
		}
		c.tried[id] = before[id]
		if q == nil && !now.Before(before[id].next) && t.isIdle(id, v, now) && !t.pausesConversion(id, v) {
			due = append(due, id)
		}
	}
	slices.Sort(due)
	return due[:max(0, min(len(due), room))]
}

// isAgentsCompaction reports whether a job compacts in an agent, or is about to. Any other job may be stuck
// permanently.
func (t *Table) isAgentsCompaction(j schema.QueuedJobRecord) bool {
	if j.Kind != KindCompact {
		return false
	}
	row := t.JobRowOf(j.JobID)
	if row == nil {
		return false
	}
	n := t.needsInTurn(row.Rec)
	return n.blocked == "" && !n.noAgent && t.hasAgent(KindCompact, n.stores)
}

// needsConversion reports whether much of a volume lacks the form that its option asks for. A standby is left to the
// jobs that follow its primary, which a long job would delay.
func needsConversion(v *view.VolumeRow) bool {
	if v.Rec == nil || v.Report == nil || v.Rec.Compress == nil || v.Rec.Standby || !v.Rec.DeletingSince.IsZero() {
		return false
	}
	last := v.Report.Compression
	last.WaitingBytes += last.StuckBytes // the store may only have been down
	if task := v.CloneTask(true); task != nil && task.Kind == schema.SnapshotRelease {
		// Only an open ends the hold of a former clone, and tells how much data that has freed.
		last.WaitingBytes += last.HeldBytes
	}
	switch {
	case !*v.Rec.Compress && last.Enabled:
		return last.SavedBytes > 0
	case !*v.Rec.Compress:
		return last.WaitingBytes > 0 || (last.SavedBytes > 0 && last.HeldBytes == 0)
	case last.Enabled:
		return last.WaitingBytes >= minWaiting
	}
	return v.Report.StoredBytes+v.Report.UnstoredBytes >= minWaiting // it was closed before it got the option
}

// pausesConversion reports whether a gateway would not convert the volume in the background now.
func (t *Table) pausesConversion(id string, v *view.VolumeRow) bool {
	return t.copies.AwaitsCopy(id) || (!*v.Rec.Compress && t.copies.IsOnTightDisk(id))
}

// isIdle reports whether nothing has a volume open, and an agent would take its job at once.
func (t *Table) isIdle(id string, v *view.VolumeRow, now time.Time) bool {
	l := t.VolumeLog(id)
	if l == nil || l.Writer != nil || v.Rec.IsMoving() || now.Sub(v.Report.At) < minIdle {
		return false
	}
	job := &schema.JobRecord{Kind: KindCompact, Volumes: []schema.JobVolume{{VolumeID: id, Name: v.Rec.Name}}}
	return t.whyNoTaker(job) == ""
}

package agent

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
)

// doubtEvery is the least time between two reports for copies that may have lost something: each read of an object that a copy lacks causes that.
const doubtEvery = 10 * time.Second

// audits compares copies with what their volumes need, one at a time, when the control plane asks for it. A report says which audits are due, and its
// answer says what these copies must have.
type audits struct {
	log    *slog.Logger
	disk   func() *copies.Disk // nil while it is not open
	news   wait.Signal         // there is something to report
	wake   wait.Signal         // the queue is not empty
	doubts *rate.Limiter

	mu      sync.Mutex
	waiting []openapi.CopyAudit
	round   int64           // of the last heartbeat's answer
	due     map[string]bool // copies of which a report has said that their audit is due
}

func newAudits(log *slog.Logger, disk func() *copies.Disk, news wait.Signal) *audits {
	return &audits{
		log: log, disk: disk, news: news, wake: wait.NewSignal(),
		doubts: rate.NewLimiter(rate.Every(doubtEvery), 3),
	}
}

// heard takes the round from the answer to a heartbeat. A new one means that an operator waits for audits.
func (q *audits) heard(round int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if round != 0 && round != q.round {
		q.round = round
		q.news.Notify()
	}
}

// look has the disk reported if an audit has become due.
func (q *audits) look(all []copies.Copy) {
	q.mu.Lock()
	defer q.mu.Unlock()
	due, more := map[string]bool{}, false
	for i := range all {
		if c := &all[i]; c.Audited == 0 {
			due[c.ID], more = true, more || !q.due[c.ID]
		}
	}
	if more && !q.doubts.Allow() {
		return
	}
	if q.due = due; more {
		q.news.Notify()
	}
}

// asked replaces the queue by the audits for which the control plane asks now. It never waits.
func (q *audits) asked(some []openapi.CopyAudit) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.waiting = some; len(some) > 0 {
		q.wake.Notify()
	}
}

// run does the queued audits until ctx ends.
func (q *audits) run(ctx context.Context) {
	for {
		select {
		case <-q.wake:
		case <-ctx.Done():
			return
		}
		disk := q.disk()
		if disk == nil {
			continue
		}
		before := map[string]copies.Copy{}
		for _, c := range disk.Copies() {
			before[c.ID] = c
		}
		for a, some := q.next(); some && ctx.Err() == nil; a, some = q.next() {
			err := disk.Audit(ctx, copies.Audit{Copy: a.CopyID, Round: a.Round, Checkpoint: a.Checkpoint, Segment: a.LastSegment, Clones: a.Clones, Prune: a.Prune, Spread: a.Spread})
			if err != nil && ctx.Err() == nil {
				q.log.Info("a copy was not audited; the agent tries again", "copy", a.CopyID, "err", err)
			}
		}
		q.report(before, disk.Copies())
	}
}

func (q *audits) next() (a openapi.CopyAudit, some bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if some = len(q.waiting) > 0; some {
		a, q.waiting = q.waiting[0], q.waiting[1:]
		delete(q.due, a.CopyID)
	}
	return a, some
}

// report has the disk reported if audits have found out something new, or an operator waits for them. The answer asks again for each copy that lacks
// something, so the same result must wait for the next regular report.
func (q *audits) report(before map[string]copies.Copy, now []copies.Copy) {
	q.mu.Lock()
	round := max(1, q.round)
	q.mu.Unlock()
	for i := range now {
		c, was := &now[i], before[now[i].ID]
		if c.Missing > 0 && was.Missing == 0 {
			q.log.Error("a copy lacks objects that its volume needs", "copy", c.ID, "volume", c.Volume, "objects", c.Missing)
		}
		if c.Missing != was.Missing || c.Missing == 0 && c.Bytes != was.Bytes && c.Audited != was.Audited || was.Audited < round && c.Audited >= round {
			q.news.Notify()
		}
	}
}

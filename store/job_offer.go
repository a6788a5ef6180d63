package store

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

const (
	// offeredJobs is how many of the oldest jobs an agent chooses from, so that agents rarely choose the same job.
	offeredJobs = 8
	// gatewayGrace is how long a gateway that has lost its lease has to get a new lease, before a
	// job's owner fences it. Its guest may still be writing. The grace and a lease together are shorter
	// than the usual deadline of a snapshot.
	gatewayGrace = 30 * time.Second
	// orphanTime is how long a command that has lost its claim has to claim its job again.
	orphanTime = 3 * time.Second
	// maxRest limits how long agents leave a job alone that was given back; see jobRow.rests.
	maxRest = 10 * time.Second
)

// jobNeeds says who can do a job now.
type jobNeeds struct {
	blocked string   // why nobody can, as text; "" if somebody can
	gateway string   // the writer ID of the gateway of the job's only volume, or ""
	noAgent bool     // that gateway does the job
	stores  []string // the folders and buckets that an agent must reach
}

func (t *tables) needsOf(id string, rec *schema.JobRecord) jobNeeds {
	for _, v := range rec.Volumes {
		if q := t.jobs.queues[v.VolumeID]; q != nil && q.Ahead(id) != nil {
			ahead := q.Ahead(id)
			return jobNeeds{blocked: "job " + ahead.JobID + " (" + ahead.Kind + ") of volume " + v.Name}
		}
	}
	return t.needsInTurn(rec)
}

// needsInTurn is needsOf for a job that has no other job ahead of it.
func (t *tables) needsInTurn(rec *schema.JobRecord) (n jobNeeds) {
	kind, _ := jobKindOf(rec.Kind)
	if o := rec.Origin; o != nil { // the owner opens an origin that has no gateway
		if l := t.volumeLog(o.VolumeID); l != nil && l.writer == nil {
			if n.blocked = t.logBlocks(l, o.Name, kind); n.blocked != "" {
				return n
			}
		}
	}
	for _, v := range rec.Volumes {
		l := t.volumeLog(v.VolumeID)
		if l == nil || rec.Creates {
			continue
		}
		if n.blocked = t.logBlocks(l, v.Name, kind); n.blocked != "" {
			return n
		}
		if w := l.writer; w != nil && isGateway(w.rec) {
			if len(rec.Volumes) == 1 {
				n.gateway, n.noAgent = w.rec.WriterID, takesJobs(l.rec, rec.Kind) || !kind.byTask && !kind.beside
			}
			if kind.byTask {
				continue
			}
		}
		for _, st := range t.volumes[v.VolumeID].rec.Stores {
			n.stores = append(n.stores, st.URL)
		}
	}
	n.stores = slices.DeleteFunc(append(n.stores, rec.Store), func(url string) bool { return url == "" || url == ClusterStore })
	return n
}

// logBlocks returns why no owner can use a volume's log now, or "".
func (t *tables) logBlocks(l *logRow, volume string, kind jobKind) string {
	w := l.writer
	if serving := t.connectedGateway(l.rec); w == nil && serving != nil {
		return "volume " + volume + ", which is in use by " + unleasedText(serving)
	}
	switch {
	case w == nil && !kind.exclusive && t.awaitsGateway(l):
		return fmt.Sprintf("the gateway of volume %s on host %s, which has lost its lease and may return", volume, l.rec.Writer.Host)
	case w == nil, w.rec.Recovering, isGateway(w.rec) && !kind.exclusive:
		return ""
	}
	return fmt.Sprintf("process %d on host %s, which has volume %s open", w.rec.PID, w.rec.Host, volume)
}

// awaitsGateway reports whether the log's newest writer is a gateway that has not closed the log, and
// has its lease or is within its grace.
func (t *tables) awaitsGateway(l *logRow) bool {
	w := l.rec.Writer
	return w != nil && !w.Recovering && w.Name != commandName && l.rec.ClosedEpoch != l.rec.Epoch &&
		(l.writer != nil || time.Since(latest(l.lost, t.made)) < gatewayGrace)
}

func (r *jobRow) isReserved() bool {
	return r.rec.ByCaller && r.rec.StartedAt.IsZero() && time.Since(r.seen) < callerTime
}

// rests reports whether agents leave a job alone, for half the time that its last owner has tried in
// vain. A client could otherwise never cancel a job whose opens stall.
func (r *jobRow) rests() bool {
	return r.rec.WaitsFor != "" && r.rec.Attempts == 0 && time.Since(r.left) < min(maxRest, r.left.Sub(r.taken)/2)
}

// waitsFor says why a job has no owner, and whether only a command can become its owner.
func (t *tables) waitsFor(id string, row *jobRow) (text string, needsOwner bool) {
	n := t.needsOf(id, row.rec)
	switch {
	case n.blocked != "":
		return n.blocked, false
	case needsCleanup(row.rec):
		return "an agent that frees the data of the broken upload", false
	case row.isReserved():
		return "the client that has created the job", false
	case n.noAgent:
		return cmp.Or(row.rec.WaitsFor, "the volume's gateway"), false
	case t.hasAgent(row.rec.Kind, n.stores):
		return cmp.Or(t.unavailableFor(row.rec), row.rec.WaitsFor, "an agent that is free"), false
	case len(n.stores) == 0:
		return fmt.Sprintf("an agent of 0.9.0 or later that is up and takes jobs; or run `graven job wait %s`", id), true
	}
	return fmt.Sprintf("an agent that reaches %s: name the place in an agent's --job-store, or run `graven job wait %s` on a host that reaches it",
		strings.Join(slices.Compact(n.stores), " and "), id), true
}

// checkTaker returns an error unless an agent or a gateway can take a new job when its turn has come.
func (v *View) checkTaker(rec *schema.JobRecord) error {
	v.mu.RLock()
	defer v.mu.RUnlock()
	var why string
	switch n := v.t.needsInTurn(rec); {
	case n.blocked != "":
		why = "a job would wait for " + n.blocked
	case n.noAgent, v.t.hasAgent(rec.Kind, n.stores):
		return nil
	case len(n.stores) == 0:
		why = "no agent takes jobs"
	default:
		why = "no agent's --job-store names " + strings.Join(slices.Compact(n.stores), " and ")
	}
	return &messageError{ErrNotServed, fmt.Sprintf("no gateway serves volume %s, and %s", rec.Volumes[0].Name, why)}
}

// isOrphan reports whether a command has died with a job that locks its volume, or an agent with an upload,
// and no other owner takes that job. The lock would keep guests out until a user notices.
func (t *tables) isOrphan(id string, row *jobRow) bool {
	if needsCleanup(row.rec) {
		return t.jobs.claims[id] == "" && time.Since(latest(row.seen, row.left)) >= cleanupTime
	}
	if kind, _ := jobKindOf(row.rec.Kind); !kind.exclusive || !row.rec.ByCaller || len(row.rec.Volumes) > 1 || t.jobs.claims[id] != "" {
		return false
	}
	_, needsOwner := t.waitsFor(id, row)
	return needsOwner && time.Since(latest(row.seen, row.left)) >= orphanTime
}

// jobsFor returns the jobs that a claim should try. A claim that has a job gets only that job.
func (v *View) jobsFor(ctx context.Context, r *ClaimJobRequest) (ids []string) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	t := v.t
	if id := t.jobs.claimed[r.ClaimID]; id != "" {
		return []string{id}
	}
	consider := func(id string) bool {
		if t.offersJob(id, r, callerName(ctx)) {
			ids = append(ids, id)
		}
		return len(ids) < offeredJobs
	}
	switch q := t.jobs.queues[r.VolumeID]; {
	case r.JobID != "":
		consider(r.JobID)
	case r.DaemonID != "":
		var givenBack []string // they come last, since they may stall again
		t.jobs.unfinished.Scan(func(id string) bool {
			if t.jobs.row(id).rec.WaitsFor == "" {
				return consider(id)
			}
			givenBack = append(givenBack, id)
			return true
		})
		rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
		slices.SortFunc(givenBack, func(a, b string) int { return t.jobs.row(a).left.Compare(t.jobs.row(b).left) })
		for i := 0; i < len(givenBack) && len(ids) < offeredJobs; i++ {
			consider(givenBack[i])
		}
	case q != nil:
		for _, one := range q.Jobs {
			consider(one.JobID)
		}
	}
	return ids
}

// offersJob reports whether the claimant may have a job.
func (t *tables) offersJob(id string, r *ClaimJobRequest, claimant string) bool {
	row, _ := t.jobs.rows.Get(id)
	switch {
	case row == nil, row.rec.Outcome != "", t.jobs.claims[id] != "", !slices.Contains(r.Kinds, claimedAs(row.rec)), slices.Contains(r.Skip, id):
		return false
	case row.isReserved() && (r.JobID == "" || claimant != row.rec.Creator.Name):
		return false
	}
	switch n := t.needsOf(id, row.rec); {
	case n.blocked != "" || t.mustEnd(id, row.rec):
		return false
	case r.DaemonID != "":
		return !n.noAgent && reachesAll(r.Stores, n.stores) && !row.rests() && t.unavailableFor(row.rec) == ""
	case r.VolumeID != "":
		return n.gateway != "" && n.gateway == r.WriterID
	}
	return true
}

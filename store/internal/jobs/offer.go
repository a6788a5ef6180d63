package jobs

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

const (
	// OfferedJobs is how many of the oldest jobs an agent chooses from, so that agents rarely choose the same job.
	OfferedJobs = 8
	// GatewayGrace is how long a gateway that has lost its lease has to get a new lease, before a
	// job's owner fences it. Its guest may still be writing. The grace and a lease together are shorter
	// than the usual deadline of a snapshot.
	GatewayGrace = 30 * time.Second
	// orphanTime is how long a command that has lost its claim has to claim its job again.
	orphanTime = 3 * time.Second
	// maxRest limits how long agents leave a job alone that was given back; see JobRow.rests.
	maxRest = 10 * time.Second
)

// jobNeeds says who can do a job now.
type jobNeeds struct {
	blocked string   // why nobody can, as text; "" if somebody can
	gateway string   // the writer ID of the gateway of the job's only volume, or ""
	noAgent bool     // that gateway does the job
	stores  []string // the folders and buckets that an agent must reach
}

func (t *Table) needsOf(id string, rec *schema.JobRecord) jobNeeds {
	for _, v := range rec.Volumes {
		if q := t.Queues[v.VolumeID]; !rec.Apart && q != nil && q.Ahead(id) != nil {
			ahead := q.Ahead(id)
			return jobNeeds{blocked: "job " + ahead.JobID + " (" + ahead.Kind + ") of volume " + v.Name}
		}
	}
	return t.needsInTurn(rec)
}

// needsInTurn is needsOf for a job that has no other job ahead of it.
func (t *Table) needsInTurn(rec *schema.JobRecord) (n jobNeeds) {
	kind := jobkind.Of(rec.Kind)
	if o := rec.Origin; o != nil { // the owner opens an origin that has no gateway
		if l := t.VolumeLog(o.VolumeID); l != nil && l.Writer == nil {
			if n.blocked = t.logBlocks(l, o.Name, kind); n.blocked != "" {
				return n
			}
		}
	}
	for _, v := range rec.Volumes {
		l := t.VolumeLog(v.VolumeID)
		if l == nil || rec.Creates || kind.InTarget {
			continue
		}
		if n.blocked = t.logBlocks(l, v.Name, kind); n.blocked != "" {
			return n
		}
		if w := l.Writer; w != nil && view.IsGateway(w.Rec) {
			if len(rec.Volumes) == 1 {
				n.gateway, n.noAgent = w.Rec.WriterID, takesJobs(l.Rec, rec.Kind) || !kind.ByTask && !kind.Beside
			}
			if kind.ByTask {
				continue
			}
		}
		for _, st := range t.Volumes[v.VolumeID].Rec.Stores {
			n.stores = append(n.stores, st.URL)
		}
	}
	n.stores = slices.DeleteFunc(append(n.stores, placesOf(rec)...), func(url string) bool {
		return url == "" || url == schema.ClusterStore
	})
	return n
}

// logBlocks returns why no owner can use a volume's log now, or "".
func (t *Table) logBlocks(l *view.LogRow, volume string, kind jobkind.Kind) string {
	w := l.Writer
	if serving := t.ConnectedGateway(l.Rec); w == nil && serving != nil {
		return "volume " + volume + ", which is in use by " + records.UnleasedText(serving)
	}
	switch {
	case w == nil && !kind.Exclusive && t.awaitsGateway(l):
		return fmt.Sprintf("the gateway of volume %s on host %s, which has lost its lease and may return", volume,
			l.Rec.Writer.Host)
	case w == nil, w.Rec.Recovering, view.IsGateway(w.Rec) && !kind.Exclusive:
		return ""
	}
	return fmt.Sprintf("process %d on host %s, which has volume %s open", w.Rec.PID, w.Rec.Host, volume)
}

// awaitsGateway reports whether the log's newest writer is a gateway that has not closed the log, and
// has its lease or is within its grace.
func (t *Table) awaitsGateway(l *view.LogRow) bool {
	w := l.Rec.Writer
	return w != nil && !w.Recovering && w.Name != view.CommandName && l.Rec.ClosedEpoch != l.Rec.Epoch &&
		(l.Writer != nil || time.Since(view.Latest(l.Lost, t.Made)) < GatewayGrace)
}

func (r *JobRow) isReserved() bool {
	return r.Rec.ByCaller && r.Rec.StartedAt.IsZero() && time.Since(r.Seen) < callerTime
}

// rests reports whether agents leave a job alone, for half the time that its last owner has tried in
// vain. A client could otherwise never cancel a job whose opens stall.
func (r *JobRow) rests() bool {
	return r.Rec.WaitsFor != "" && r.Rec.Attempts == 0 && time.Since(r.Left) < min(maxRest, r.Left.Sub(r.taken)/2)
}

// waitsFor says why a job has no owner, and whether only a command can become its owner.
func (t *Table) waitsFor(id string, row *JobRow) (text string, needsOwner bool) {
	n := t.needsOf(id, row.Rec)
	switch {
	case n.blocked != "":
		return n.blocked, false
	case needsCleanup(row.Rec):
		return "an agent that frees the data of the broken upload", false
	case row.isReserved():
		return "the client that has created the job", false
	case n.noAgent:
		return cmp.Or(row.Rec.WaitsFor, "the volume's gateway"), false
	case t.hasAgent(claimedAs(row.Rec), n.stores):
		return cmp.Or(t.unavailableFor(row.Rec), row.Rec.WaitsFor, "an agent that is free"), false
	case t.missingTarget(row.Rec) != "":
		return fmt.Sprintf("an agent that has the target %s: give the hosts its file, "+
			"and mount its folder if it has one; "+
			"or run `graven job wait %s` on a host that has the file", row.Rec.Target, id), true
	case len(n.stores) == 0:
		return fmt.Sprintf("an agent that is up and takes jobs; or run `graven job wait %s`", id), true
	}
	return fmt.Sprintf("an agent that reaches %s: name the place in an agent's --job-store, or run `graven job wait %s` on a host that reaches it",
		strings.Join(slices.Compact(n.stores), " and "), id), true
}

// checkTaker returns an error unless an agent or a gateway can take a new job when its turn has come.
func (v *View) checkTaker(rec *schema.JobRecord) error {
	v.RLock()
	defer v.RUnlock()
	switch why := v.t.whyNoTaker(rec); {
	case why == "":
		return nil
	case rec.Target != "":
		return refuse.As(refuse.ErrNotServed, "volume %s: %s", rec.Volumes[0].Name, why)
	default:
		return refuse.As(refuse.ErrNotServed, "no gateway serves volume %s, and %s", rec.Volumes[0].Name, why)
	}
}

func (t *Table) whyNoTaker(rec *schema.JobRecord) string {
	n := t.needsInTurn(rec)
	switch {
	case n.blocked != "":
		return "a job would wait for " + n.blocked
	case n.noAgent, t.hasAgent(rec.Kind, n.stores):
		return ""
	case len(n.stores) == 0:
		return "no agent takes jobs"
	}
	stores := slices.DeleteFunc(slices.Compact(n.stores), func(s string) bool { return s == targetScheme+rec.Target })
	return cmp.Or(t.missingTarget(rec), "no agent's --job-store names "+strings.Join(stores, " and "))
}

// isOrphan reports whether a command has died with a job that locks its volume, or an agent with an upload,
// and no other owner takes that job. The lock would keep guests out until a user notices.
func (t *Table) isOrphan(id string, row *JobRow) bool {
	if needsCleanup(row.Rec) {
		return t.claims[id] == "" && time.Since(view.Latest(row.Seen, row.Left)) >= CleanupTime
	}
	// While agents are up, but none can undo a job, its lock helps nobody: the import's mark keeps guests out.
	isLeft := row.Rec.ByCaller || needsUndo(row.Rec) && t.hasAgent(row.Rec.Kind, nil)
	if kind := jobkind.Of(row.Rec.Kind); !kind.Exclusive || !isLeft || len(row.Rec.Volumes) > 1 || t.claims[id] != "" {
		return false
	}
	_, needsOwner := t.waitsFor(id, row)
	return needsOwner && time.Since(view.Latest(row.Seen, row.Left)) >= orphanTime
}

// jobsFor returns the jobs that a claim should try. A claim that has a job gets only that job.
func (v *View) jobsFor(ctx context.Context, r *ClaimJobRequest) (ids []string) {
	v.RLock()
	defer v.RUnlock()
	t := v.t
	if id := t.claimed[r.ClaimID]; id != "" {
		return []string{id}
	}
	consider := func(id string) bool {
		if t.offersJob(id, r, records.CallerName(ctx)) {
			ids = append(ids, id)
		}
		return len(ids) < OfferedJobs
	}
	switch q := t.Queues[r.VolumeID]; {
	case r.JobID != "":
		consider(r.JobID)
	case r.DaemonID != "":
		var givenBack []string // they come last, since they may stall again
		t.unfinished.Scan(func(id string) bool {
			if t.JobRowOf(id).Rec.WaitsFor == "" {
				return consider(id)
			}
			givenBack = append(givenBack, id)
			return true
		})
		rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
		slices.SortFunc(givenBack, func(a, b string) int { return t.JobRowOf(a).Left.Compare(t.JobRowOf(b).Left) })
		for i := 0; i < len(givenBack) && len(ids) < OfferedJobs; i++ {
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
func (t *Table) offersJob(id string, r *ClaimJobRequest, claimant string) bool {
	row, _ := t.rows.Get(id)
	switch {
	case row == nil, row.Rec.Outcome != "", t.claims[id] != "", !slices.Contains(r.Kinds, claimedAs(row.Rec)),
		slices.Contains(r.Skip, id), slices.Contains(r.BusyTargets, row.Rec.Target) && !needsUndo(row.Rec):
		return false
	case row.isReserved() && (r.JobID == "" || claimant != row.Rec.Creator.Name):
		return false
	}
	switch n := t.needsOf(id, row.Rec); {
	case n.blocked != "" || t.mustEnd(id, row.Rec):
		return false
	case r.DaemonID != "":
		return !n.noAgent && ReachesAll(r.Stores, n.stores) && !row.rests() && t.unavailableFor(row.Rec) == "" &&
			!t.hasBetterAgent(r.TargetErrors, row.Rec, n.stores) && !t.leavesToGuestAgent(r.DaemonID, row.Rec, n.stores)
	case r.VolumeID != "":
		return n.gateway != "" && n.gateway == r.WriterID
	}
	return true
}

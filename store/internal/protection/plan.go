package protection

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/schema"
)

// maxFollowPause is the longest pause between a standby's looks at its target. The primary's backup ends at
// any time in the policy's interval.
const maxFollowPause = 10 * time.Minute

// order is a job that a policy wants.
type order struct {
	kind      string
	policy    *policyRow
	volumes   []string
	snapshot  string // the name of a new snapshot, or else an ID
	target    string
	owner     *schema.LogRecord
	isRecheck bool
	// key stays the same as long as the order's jobs fail. It has the policy's interval, from which the pauses follow.
	key string
}

func (v volume) order(kind string, p *policyRow, snapshot string) order {
	key := strings.Join([]string{kind, p.Name, p.Every.String(), v.id, snapshot}, " ")
	return order{kind: kind, policy: p, volumes: []string{v.id}, snapshot: snapshot, owner: v.log, key: key}
}

// add adds another disk of the guest, if it is ready.
func (o *order) add(t *Table, v volume) {
	if t.isReady(v) {
		o.volumes = append(o.volumes, v.id)
	}
	if v.log.Owner != o.owner.Owner { // no owner need have rights on all, so the cluster takes them
		o.owner = &schema.LogRecord{}
	}
}

// isReady reports whether the volume's records are true, and its disk is worth a snapshot.
func (t *Table) isReady(v volume) bool {
	return !t.Reconciliation(v.VolumeRow).Due && (v.Rec.Standby || (v.UnfinishedImport() == nil && !t.isRestoring(v)))
}

// isRestoring reports whether a job still restores the volume. That job makes it a standby only after the import.
func (t *Table) isRestoring(v volume) bool {
	q := t.jobs.QueueOf(v.id)
	return q != nil && q.Lock() != nil && q.Lock().Kind == "restore"
}

// ordersFor returns the jobs that a volume's policies want, whether or not they can begin now. group has the
// volumes of its group.
func (t *Table) ordersFor(v volume, group []volume, now time.Time) (all []order) {
	if !t.isReady(v) {
		return nil
	}
	for _, p := range t.policiesOf(v) {
		switch newest := v.newestOf(p.Name, now); {
		case v.Rec.Standby && p.Backup != "":
			all = append(all, t.follows(v, group, p)...)
		case !v.Rec.Standby && p.IsDue(v.phase(), newest.at, now):
			o := v.order("snapshot", p, newest.at.String())
			o.snapshot = schedule.SnapshotName(p.Name, now)
			for _, other := range v.partners(group, p.Name) {
				o.add(t, other)
			}
			all = append(all, o)
		}
		for _, id := range t.expired(v, group, p, now) {
			all = append(all, v.order("delete_snapshot", p, id))
		}
	}
	if v.Rec.Standby {
		return all
	}
	all = append(all, t.backups(v, group, now)...)
	return append(all, t.verifications(v, all, now)...)
}

// backups returns one order for each target that lacks a policy's newest snapshot, or a frontier of the group.
// A target takes no snapshot that is older than its newest backup, so the oldest of these snapshots goes first.
func (t *Table) backups(v volume, group []volume, now time.Time) []order {
	orders, oldest := map[string]order{}, map[string]int{}
	for _, p := range t.policiesOf(v) {
		last := v.Targets[p.Backup]
		position := slices.IndexFunc(v.Snapshots, func(s schema.Snapshot) bool {
			return s.SnapshotID == last.SnapshotID
		})
		for _, s := range append(t.frontiers(v, group, p), v.newestOf(p.Name, now)) {
			switch first, has := oldest[p.Backup]; {
			case p.Backup == "", s.Snapshot == nil, s.position <= position, has && first < s.position:
			case t.jobs.TakesSnapshot(v.id, s.Name):
			case position < 0 && s.at.Before(last.TakenAt) && !schedule.IsFuture(last.TakenAt, now):
			default:
				o := v.order(jobs.KindBackup, p, s.SnapshotID)
				o.target = p.Backup
				orders[p.Backup], oldest[p.Backup] = o, s.position
			}
		}
	}
	return slices.Collect(maps.Values(orders))
}

// expired returns the IDs of the policy's snapshots that nothing keeps.
func (t *Table) expired(v volume, group []volume, p *policyRow, now time.Time) (ids []string) {
	if t.isPaused(p) {
		return nil
	}
	shared := v.momentsOfStandbys(group)
	for _, s := range t.frontiers(v, group, p) {
		shared = append(shared, s.SnapshotID)
	}

	own := v.snapshotsOf(p.Name)
	times := make([]time.Time, len(own))
	for i, s := range own {
		times[i] = s.at
	}
	for i, kept := range p.KeptSnapshots(times, now) {
		id := own[i].SnapshotID
		if !kept && !slices.Contains(shared, id) && !t.isBase(v, id) && !t.jobs.ReadsSnapshot(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// isBase reports whether the next backup to a policy's target, or the next follow, starts from a snapshot.
func (t *Table) isBase(v volume, snapshotID string) bool {
	isOf := func(p *policyRow) bool { return v.Targets[p.Backup].SnapshotID == snapshotID }
	return v.Targets[v.Site.Target].SnapshotID == snapshotID || slices.ContainsFunc(t.policiesOf(v), isOf)
}

package protection

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/damagetext"
	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// View answers from the table, under the lock that all subjects share.
type View struct {
	*view.View
	t *Table
}

// Show replaces the table. The caller holds the lock.
func (v *View) Show(t *Table) { v.t = t }

// Table is the part of the view that knows the policies. The view's lock guards it.
type Table struct {
	*view.Tables
	jobs *jobs.Table

	policies map[string]*policyRow               // by name
	volumes  map[string]*schema.ProtectionRecord // by ID
	changes  int                                 // counts the changes of policies
}

type policyRow struct {
	*schedule.Schedule
	changedAt, freezesSince time.Time

	created    int64 // a revision
	generation uint64
	// followError is that of the record.
	followError string
}

// isPaused reports whether a policy comes from a backup of etcd. An admin may have raised its counts since, or taken
// it from a volume, so it deletes nothing until an admin sets it again.
func (t *Table) isPaused(p *policyRow) bool {
	return p.created < t.RestoredAt && p.generation < t.Generation
}

// NewTable returns an empty table.
func NewTable(shared *view.Tables, jobs *jobs.Table) *Table {
	return &Table{
		Tables: shared, jobs: jobs, policies: map[string]*policyRow{}, volumes: map[string]*schema.ProtectionRecord{},
	}
}

// Set updates the table with a policy, or with a volume's protection.
func (t *Table) Set(table, id string, e etcd.Entry) error {
	if table == schema.TableProtection {
		return view.Load(e, func(rec *schema.ProtectionRecord) { t.volumes[id] = rec })
	}
	return view.Load(e, func(rec *schema.PolicyRecord) {
		t.Remove(table, id)
		if s, err := schedule.New(rec.Policy); err == nil { // otherwise its volumes raise an alarm
			t.policies[id] = &policyRow{
				s, rec.ChangedAt, rec.FreezesSince, e.CreateRevision, rec.Generation, rec.FollowError,
			}
		}
	})
}

// Remove removes such a key.
func (t *Table) Remove(table, id string) {
	if table == schema.TableProtection {
		delete(t.volumes, id)
		return
	}
	delete(t.policies, id)
	t.changes++
}

// volume is a volume with a record of its protection.
type volume struct {
	*view.VolumeRow
	*schema.ProtectionRecord
	id  string
	log *schema.LogRecord
	// lead is the lowest ID among the disks that a policy takes with this one; only [Table.guests] sets it.
	lead string
}

// volume returns false if the volume has no such record, or is being deleted.
func (t *Table) volume(id string) (volume, bool) {
	rec, log := t.volumes[id], t.VolumeLog(id)
	if rec == nil || log == nil || !t.Volumes[id].Rec.DeletingSince.IsZero() {
		return volume{}, false
	}
	return volume{t.Volumes[id], rec, id, log.Rec, id}, true
}

// all yields the volumes on which policies work.
func (t *Table) all(yield func(volume) bool) {
	for id := range t.volumes {
		v, ok := t.volume(id)
		if ok && !strings.HasPrefix(v.Rec.Name, schedule.DeletedClaimPrefix) && !yield(v) {
			return
		}
	}
}

// policiesOf returns a volume's policies, sorted by name.
func (t *Table) policiesOf(v volume) (all []*policyRow) {
	for _, name := range slices.Sorted(maps.Keys(v.Policies)) {
		if p := t.policies[name]; p != nil {
			all = append(all, p)
		}
	}
	return all
}

// usesTarget reports whether a policy of a volume names a target.
func (t *Table) usesTarget(rec *schema.ProtectionRecord, name string) bool {
	isOf := func(p *policyRow) bool { return p.Backup == name }
	return name != "" && slices.ContainsFunc(t.policiesOf(volume{ProtectionRecord: rec}), isOf)
}

func (v *View) usesTarget(rec *schema.ProtectionRecord, name string) bool {
	v.RLock()
	defer v.RUnlock()
	return v.t.usesTarget(rec, name)
}

// phase decides when in its interval a policy takes the volume. It is the same for all volumes of a group.
func (v volume) phase() string { return cmp.Or(v.Together, v.id) }

// group identifies one owner's volumes that are taken at one moment; parties.go joins those of several owners.
func (v volume) group() string {
	if v.Together == "" {
		return v.id
	}
	return v.log.Owner + "/" + v.Together
}

// ownSnapshot is a snapshot that a policy has taken.
type ownSnapshot struct {
	*schema.Snapshot
	at       time.Time
	position int // in the volume's list
}

func (v volume) snapshotsOf(policy string) (own []ownSnapshot) {
	for i := range v.Snapshots {
		if of, at := schedule.ParseSnapshot(v.Snapshots[i].Name); of == policy {
			own = append(own, ownSnapshot{&v.Snapshots[i], at, i})
		}
	}
	return own
}

// newestOf returns the zero value if the policy has no snapshot, except in the future.
func (v volume) newestOf(policy string, now time.Time) (newest ownSnapshot) {
	for _, s := range v.snapshotsOf(policy) {
		if s.at.After(newest.at) && !schedule.IsFuture(s.at, now) {
			newest = s
		}
	}
	return newest
}

// Policy is a policy for snapshots and backups.
type Policy struct {
	schedule.Policy
	// Volumes counts the volumes that have the policy.
	Volumes int
	// RetentionPaused says that the policy deletes nothing, because etcd was restored.
	RetentionPaused bool
	// FollowError says why the policy has not made a standby, or is "".
	FollowError string
}

// Policies returns all policies, sorted by name.
func (v *View) Policies() (all []Policy) {
	v.RLock()
	defer v.RUnlock()
	users := map[string]int{}
	for one := range v.t.all {
		for name := range one.Policies {
			users[name]++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(v.t.policies)) {
		p := v.t.policies[name]
		all = append(all, Policy{p.Policy, users[name], v.t.isPaused(p), p.followError})
	}
	return all
}

// Protection says how a volume is protected.
type Protection struct {
	Policies []string
	Together string
	// Parties are the groups of clients whose volumes of other owners share the group Together. It is not nil.
	Parties []string
	Standby bool
	Site    schema.Site
	// Targets is by name.
	Targets map[string]schema.TargetState
	// NextSnapshot is zero if no policy takes snapshots of the volume.
	NextSnapshot time.Time
	// These are as in the record.
	NoDefault                     bool
	Claim, FreezeError, ThawError string
}

// Of returns nil for a volume that has never had a policy or a backup.
func (t *Table) Of(volumeID string, now time.Time) *Protection {
	v, ok := t.volume(volumeID)
	if !ok {
		return nil
	}
	out := &Protection{
		Policies: slices.Sorted(maps.Keys(v.Policies)), Together: v.Together, Standby: v.Rec.Standby, Site: v.Site,
		Targets: maps.Clone(v.Targets), NoDefault: v.NoDefault, Claim: v.Claim, Parties: v.parties(),
	}
	out.FreezeError, out.ThawError = t.freezeErrors(v)
	if !v.Rec.Standby {
		out.NextSnapshot = t.nextSnapshot(v, now)
	}
	return out
}

// HasBackup reports whether the cluster knows a backup of a volume that is not known to be damaged.
func (t *Table) HasBackup(volumeID string) bool {
	v, ok := t.volume(volumeID)
	if !ok {
		return false
	}
	for name := range v.Targets {
		if !v.Targets[name].TakenAt.IsZero() && !damagetext.SparesNoBackup(v.Targets[name].Damage) {
			return true
		}
	}
	return false
}

func (t *Table) nextSnapshot(v volume, now time.Time) (first time.Time) {
	for _, p := range t.policiesOf(v) {
		if next := p.Next(v.phase(), v.newestOf(p.Name, now).at, now); first.IsZero() || next.Before(first) {
			first = next.UTC()
		}
	}
	return first
}

// freezeErrors ignores the errors that nothing will clear: that of a freeze, unless a policy has frozen the guest ever
// since, and that of a thaw without a gateway. A change of the policy thaws no guest.
func (t *Table) freezeErrors(v volume) (ofFreeze, ofThaw string) {
	stillFreezes := func(p *policyRow) bool {
		since := view.Latest(p.freezesSince, v.Policies[p.Name])
		return p.Freeze && (v.FreezeFailedAt.IsZero() || !v.FreezeFailedAt.Before(since))
	}
	if !v.Rec.Standby && slices.ContainsFunc(t.policiesOf(v), stillFreezes) {
		ofFreeze = v.FreezeError
	}
	if w := t.VolumeLog(v.id).Writer; !v.Rec.Standby && w != nil && w.Rec.Name != jobkind.CommandWriter {
		ofThaw = v.ThawError
	}
	return ofFreeze, ofThaw
}

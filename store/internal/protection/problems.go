package protection

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// The kinds of problems, as the API names their alarms.
const (
	late    = "policy-late"
	damaged = "backup-damaged"
	split   = "volume-split"
	stopped = "retention-stopped"
	freeze  = "guest-freeze"
	frozen  = "guest-frozen"
)

// setUpTime is how long a new policy may name a target that no agent has.
const setUpTime = 5 * time.Minute

// Problem is the cause of an alarm about a volume's protection.
type Problem struct {
	// Kind is policy-late, backup-damaged, retention-stopped, guest-freeze, guest-frozen or volume-split.
	Kind                    string
	VolumeID, Volume, LogID string
	Detail                  string
}

// Problems returns at most one problem of each kind for each volume, sorted by the volumes' names.
func (v *View) Problems(now time.Time) (all []Problem) {
	v.RLock()
	defer v.RUnlock()
	volumes, _ := v.t.guests()
	for _, one := range volumes {
		add := func(kind string, details ...string) {
			if detail := strings.Join(details, "; "); detail != "" {
				all = append(all, Problem{kind, one.id, one.Rec.Name, one.Rec.LogID, detail})
			}
		}
		var delays, damages []string
		for _, name := range slices.Sorted(maps.Keys(one.Policies)) {
			if text := v.t.delay(one, name, now); text != "" {
				delays = append(delays, "policy "+name+" "+text)
			}
		}
		for _, name := range slices.Sorted(maps.Keys(one.Targets)) {
			if text := one.Targets[name].Damage; text != "" && !v.t.isRetired(one, name) {
				damages = append(damages, "target "+name+": "+text)
			}
		}
		if one.Rec.Standby && !slices.ContainsFunc(v.t.policiesOf(one), func(p *policyRow) bool {
			return p.Backup != ""
		}) &&
			v.t.jobs.IsSettled(one.id) {
			delays = append(delays, "the standby follows no target: give it a policy that has --backup")
		}
		add(split, one.Site.Split)
		add(damaged, damages...)
		add(late, delays...)
		ofFreeze, ofThaw := v.t.freezeErrors(one)
		add(frozen, ofThaw)
		add(freeze, ofFreeze)
		add(stopped, v.t.whyNothingExpires(one)...)
	}
	slices.SortStableFunc(all, func(a, b Problem) int { return strings.Compare(a.Volume, b.Volume) })
	return all
}

// isRetired reports whether another target has replaced one that the cluster no longer has. No job could end an alarm
// about that target.
func (t *Table) isRetired(v volume, target string) bool {
	if t.usesTarget(v.ProtectionRecord, target) || t.jobs.IsOffered(target) {
		return false
	}
	for _, other := range v.Targets {
		if other.TakenAt.After(v.Targets[target].TakenAt) {
			return true
		}
	}
	return false
}

func (t *Table) whyNothingExpires(v volume) (all []string) {
	for _, p := range t.policiesOf(v) {
		if t.isPaused(p) && t.isReady(v) {
			all = append(all, "etcd was restored, so policy "+p.Name+" deletes nothing: check its counts and its "+
				"volumes, and run `graven policy set "+p.Name+"`")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(v.Targets)) {
		if text := v.Targets[name].RetentionError; text != "" && t.usesTarget(v.ProtectionRecord, name) {
			all = append(all, text)
		}
	}
	return all
}

// hasFailed reports whether the newest job that a policy has run in its target for the volume has failed.
func (t *Table) hasFailed(v volume, p *policyRow) bool {
	kind := jobs.KindBackup
	if v.Rec.Standby {
		kind = jobs.KindFollow
	}
	last := t.jobs.LastOfPolicy(kind, t.jobVolume(v, kind, p.Backup), p.Backup)
	return last != nil && last.Rec.Outcome == string(jobs.JobFailed) && last.Rec.EndedBy != ""
}

// delay says what a policy is late with, and why; "" if it is on time.
func (t *Table) delay(v volume, name string, now time.Time) string {
	p := t.policies[name]
	if p == nil {
		return "is invalid on this server: set it again"
	}
	patience, backup := p.Patience(), v.Targets[p.Backup].TakenAt
	if v.Rec.Standby {
		patience *= 2
	}
	if v.Rec.Standby && t.jobs.IsOffered(p.Backup) { // it imports nothing from a target that lags behind another
		for _, has := range v.Targets {
			if !schedule.IsFuture(has.TakenAt, now) {
				backup = view.Latest(backup, has.TakenAt)
			}
		}
	}
	forBackup := patience
	if backup.IsZero() && !t.jobs.IsOffered(p.Backup) {
		forBackup = min(patience, setUpTime)
	}
	isLate := func(newest time.Time, patience time.Duration) bool {
		return !slices.ContainsFunc([]time.Time{newest, v.Policies[name], p.changedAt}, func(t time.Time) bool {
			return !schedule.IsFuture(t, now) && now.Sub(t) <= patience
		})
	}
	text := func(what string, newest time.Time, kind, target string) string {
		if what += " yet"; !newest.IsZero() {
			what = strings.TrimSuffix(what, "yet") + "since " + newest.UTC().Format(time.RFC3339)
		}
		return what + ": " + t.cause(v, kind, target)
	}
	switch snapshot := v.newestOf(name, now).at; {
	case !v.Rec.Standby && isLate(snapshot, patience):
		return text("has taken no snapshot", snapshot, "snapshot", "")
	case !isLate(backup, forBackup) && v.isUnverified(p, now):
		verified := v.Targets[p.Backup].VerifiedAt
		return text("has not verified the backups in "+p.Backup, verified, jobs.KindVerify, p.Backup)
	case p.Backup == "" || (!isLate(backup, forBackup) && !t.hasFailed(v, p)):
		return ""
	case v.Rec.Standby:
		return text("has found no backup for the standby in "+p.Backup, backup, jobs.KindFollow, p.Backup)
	}
	return text("has made no backup to "+p.Backup, backup, jobs.KindBackup, p.Backup)
}

// jobVolume returns the ID under which the jobs' table knows a policy's jobs for a volume.
func (t *Table) jobVolume(v volume, kind, target string) string {
	if kind == jobs.KindFollow && t.jobs.FollowsGuests(target) {
		return v.lead
	}
	return v.id
}

func (t *Table) cause(v volume, kind, target string) string {
	id := t.jobVolume(v, kind, target)
	switch why := t.jobs.WhyUndone(kind, schema.JobVolume{VolumeID: id, Name: t.Volumes[id].Rec.Name}, target); {
	case t.Reconciliation(v.VolumeRow).Due:
		return "etcd was restored: run `graven volume reconcile`"
	case !t.isReady(v):
		return "the volume's import is unfinished"
	case why != "":
		return why
	case kind == jobs.KindFollow:
		return "look at the primary's backups"
	}
	return "see the log of the leading API server"
}

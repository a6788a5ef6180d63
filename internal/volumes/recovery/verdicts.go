package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

// The reasons of verdicts, by their states. docs/reference/plans.md explains each.
const (
	// Planned volumes.
	newest      = "newest"
	GroupMoment = "group-moment"
	leftGroup   = "left-group"
	continues   = "continues"
	ownWrites   = "own-writes"
	switches    = "switches"

	// Volumes that exist, whole or damaged.
	present = "present"

	// Skipped volumes.
	NotChosen    = "not-chosen"
	excepted     = "excepted"
	tooOld       = "too-old"
	deletedClaim = "deleted-claim"
	deletedDisk  = "deleted-disk"
	deletedHere  = "deleted-here"
	otherCluster = "other-cluster"
	namesake     = "namesake"
	spare        = "spare"

	// Failed volumes. A volume that nothing backs up is skipped with noBackup.
	noBackup       = "no-backup"
	noStandby      = "no-standby"
	noSplit        = "no-split"
	noTarget       = "no-target"
	missedSwitch   = "missed-switch"
	tooYoung       = "too-young"
	damagedBackup  = "damaged-backup"
	noCommonMoment = "no-common-moment"
	largeStep      = "large-step-back"
	otherMoment    = "other-moment"
	ambiguous      = "ambiguous"
	twoSites       = "two-sites"
	NameTaken      = "name-taken"
	inUse          = "in-use"
	isStandby      = "standby"
	unfinished     = "unfinished"
	groupBlocked   = "group-blocked"
)

// OnlyPlansRefuse reports whether a change of roles has failed for a reason that the volume's job may not see.
func OnlyPlansRefuse(v *openapi.Verdict) bool {
	return v.State == openapi.VerdictFailed && slices.Contains([]string{missedSwitch, spare, ambiguous}, v.Reason)
}

// planner has the state of one plan. Each step looks only at the series that are still open, and gives its verdict to
// those that it takes out. So no step can drop a volume.
type planner struct {
	*Request
	*Facts
	all    []*series
	byKey  map[string]*series // by what points call their members
	byName map[string]*Volume
	// byGroup and bySeries have no deleted volumes, and byGroup has no spares.
	byGroup, bySeries map[string][]*Volume
	// cluster is the whole ID for Request.OfCluster, or "".
	cluster string
	// isShared says that several clusters are known to have written to the target.
	isShared bool
	// created has the policies that the cluster lacks.
	created []openapi.Policy
}

func newPlanner(r *Request, f *Facts) *planner {
	p := &planner{Request: r, Facts: f, byKey: map[string]*series{}, byName: map[string]*Volume{}}
	p.byGroup, p.bySeries = map[string][]*Volume{}, map[string][]*Volume{}
	for i := range f.Volumes {
		v := &f.Volumes[i]
		if p.byName[v.Name] = v; !v.IsDeleted() {
			p.bySeries[v.series()] = append(p.bySeries[v.series()], v)
		}
	}
	for i := range f.Volumes {
		if v := &f.Volumes[i]; !v.IsDeleted() && p.realOf(v) == nil {
			p.byGroup[v.Protection.Together] = append(p.byGroup[v.Protection.Together], v)
		}
	}
	return p
}

func (p *planner) add(key string, s *series) *series {
	s.key = key
	p.all, p.byKey[key] = append(p.all, s), s
	return s
}

// open returns the series without a verdict.
func (p *planner) open() []*series { return where(p.all, (*series).isOpen) }

func where(all []*series, wanted func(*series) bool) []*series {
	return slices.DeleteFunc(slices.Clone(all), func(s *series) bool { return !wanted(s) })
}

// skipUnwanted takes out a series that the request does not ask for.
func (p *planner) skipUnwanted(s *series, isChosen bool) {
	switch {
	case slices.ContainsFunc(p.Except, s.isCalled):
		s.skip(excepted, "it is named as an exception")
		s.isIgnored = true
	case !isChosen:
		s.skip(NotChosen, "it is not among the chosen volumes")
	case strings.HasPrefix(s.name, schedule.DeletedClaimPrefix):
		s.skip(deletedClaim, "it only keeps the snapshots of a deleted claim")
	case p.makesStandbys() && len(s.backups) > 0 && IsDeletedDisk(s.name, s.backups[len(s.backups)-1].VolumeID):
		s.skip(deletedDisk, "it was being deleted when its newest backup began")
	}
}

// refuseLocked fails a volume that a user's job has locked. Commands wait for the jobs of policies, and a forced
// promotion cancels a standby's update.
func (p *planner) refuseLocked(s *series) {
	for i := range p.Jobs {
		job := &p.Jobs[i]
		givesWay := job.Policy != nil || (p.Force && job.Kind == openapi.JobFollow)
		if job.Volume == s.name && jobkind.Of(job.Kind).Exclusive && !givesWay {
			s.fail(inUse, "job %s (%s) has it: wait for that job, or cancel it", job.JobID, job.Kind)
		}
	}
}

func (p *planner) chooses(together, owner string, groups []string) bool {
	return schedule.Choice(p.Of).Includes(together, owner, groups)
}

// choosesVolume is for a volume of the cluster, whose present owners count. A tenant means only its own volumes.
func (p *planner) choosesVolume(v *Volume, formerGroups ...string) bool {
	isChosen := slices.ContainsFunc(append(formerGroups, v.Protection.Together), func(together string) bool {
		return p.chooses(together, v.Owner, v.Groups)
	})
	return isChosen && (p.Owns == nil || p.Owns(v.Owner, v.Groups))
}

func (s *series) isOpen() bool { return s.verdict.State == "" }

func (s *series) isPlanned() bool { return s.verdict.State == openapi.VerdictPlanned }

func (s *series) isSkipped() bool { return s.verdict.State == openapi.VerdictSkipped }

func (s *series) hasFailed() bool { return s.verdict.State == openapi.VerdictFailed }

func (s *series) decide(state openapi.VerdictState, reason, format string, args ...any) {
	s.verdict.State, s.verdict.Reason, s.verdict.Detail = state, reason, fmt.Sprintf(format, args...)
}

func (s *series) plan(reason, format string, args ...any) {
	s.decide(openapi.VerdictPlanned, reason, format, args...)
}

func (s *series) skip(reason, format string, args ...any) {
	s.decide(openapi.VerdictSkipped, reason, format, args...)
}

func (s *series) fail(reason, format string, args ...any) {
	s.decide(openapi.VerdictFailed, reason, format, args...)
}

func (s *series) warn(format string, args ...any) {
	s.verdict.Warnings = append(s.verdict.Warnings, fmt.Sprintf(format, args...))
}

func (p *planner) result() *openapi.RecoveryPlan {
	plan := &openapi.RecoveryPlan{Items: make([]openapi.Verdict, len(p.all)), Policies: p.created}
	for i, s := range p.all {
		plan.Items[i] = s.result()
	}
	slices.SortStableFunc(plan.Items, func(a, b openapi.Verdict) int {
		return cmp.Or(cmp.Compare(a.Volume, b.Volume), cmp.Compare(a.Series, b.Series))
	})
	return plan
}

// result also names the moment of a volume that is left out, which helps to choose among namesakes.
func (s *series) result() openapi.Verdict {
	v := s.verdict
	v.Volume, v.Series = cmp.Or(s.name, s.id), s.id
	if v.State != openapi.VerdictPlanned {
		v.InPlace, v.JobID, v.Policies, v.Together = false, "", nil, ""
	}
	if v.State != openapi.VerdictPlanned && v.State != openapi.VerdictExists {
		v.Warnings = nil
	}
	if s.group != nil {
		v.Group = s.group.members[0].key
	}

	at := s.moment
	if at == nil {
		return v
	}
	v.Snapshot, v.TakenAt = cmp.Or(at.local, at.snapshot), &at.time
	v.StepBackSeconds = int64(s.stepBack() / time.Second)
	if at.backup != nil {
		b := *at.backup
		b.Spec, b.Policies, b.Partners, b.Members, b.BackedUp = nil, nil, nil, nil, nil
		if s.isPlanned() {
			b.Spec = &s.spec
		}
		v.Backup = &b
	}
	return v
}

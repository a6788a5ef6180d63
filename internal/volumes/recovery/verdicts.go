package recovery

import (
	"cmp"
	"slices"
	"strings"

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
	switches    = "switches"
	TakesOver   = "takes-over"

	// Volumes that exist, whole or damaged.
	present = "present"

	// Skipped volumes.
	NotChosen    = "not-chosen"
	excepted     = "excepted"
	tooOld       = "too-old"
	closed       = "closed"
	otherCluster = "other-cluster"
	namesake     = "namesake"

	// Failed volumes. A volume that nothing backs up is skipped with noBackup.
	noBackup       = "no-backup"
	NoStandby      = "no-standby"
	noSplit        = "no-split"
	noTarget       = "no-target"
	tooYoung       = "too-young"
	damagedBackup  = "damaged-backup"
	noCommonMoment = "no-common-moment"
	largeStep      = "large-step-back"
	ambiguous      = "ambiguous"
	split          = "split"
	NameTaken      = "name-taken"
	inUse          = "in-use"
	isStandby      = "standby"
	unfinished     = "unfinished"
)

// planner has the state of one plan. Each step looks only at the disks that are still open, and gives its verdict to
// those that it takes out. So no step can drop a volume.
type planner struct {
	*Request
	*Facts
	all []*disk
	// bySeries has the disk that stands for a series in other disks' moments.
	bySeries map[string]*disk
	byName   map[string]*Volume
	// byGroup, byParty and volumesOf, which is by series, have no deleted volumes.
	byGroup, volumesOf map[string][]*Volume
	byParty            map[party][]*Volume
	jobsOf             map[string][]*openapi.Job // by the names of volumes, and by the series that they restore
	isExcepted         map[string]bool
	// cluster is the whole ID for Request.OfCluster, or "".
	cluster string
	// fits reports whether two disks have got one moment.
	fits func(d, o *disk) bool
	// created has the policies that the cluster lacks.
	created []openapi.Policy
}

func newPlanner(r *Request, f *Facts) *planner {
	p := &planner{
		Request: r, Facts: f, bySeries: map[string]*disk{}, byName: map[string]*Volume{},
		byGroup: map[string][]*Volume{}, volumesOf: map[string][]*Volume{}, jobsOf: map[string][]*openapi.Job{},
		isExcepted: map[string]bool{}, byParty: map[party][]*Volume{},
	}
	for i := range f.Volumes {
		v := &f.Volumes[i]
		if p.byName[v.Name] = v; !v.IsDeleted() {
			p.volumesOf[v.series()] = append(p.volumesOf[v.series()], v)
			p.byGroup[v.Protection.Together] = append(p.byGroup[v.Protection.Together], v)
			for _, key := range partiesOf(v.Protection.Together, v.Owner, v.parties()) {
				p.byParty[key] = append(p.byParty[key], v)
			}
		}
	}
	for i := range f.Jobs {
		job := &f.Jobs[i]
		for _, key := range slices.Compact(append([]string{job.Volume, seriesOfJob(job)}, job.Request.Volumes...)) {
			p.jobsOf[key] = append(p.jobsOf[key], job)
		}
	}
	delete(p.jobsOf, "")
	for _, name := range r.Except {
		p.isExcepted[name] = true
	}
	return p
}

func seriesOfJob(job *openapi.Job) string {
	series, _, _ := strings.Cut(job.Request.Backup, "@")
	return series
}

// add adds a disk with a guest of its own.
func (p *planner) add(series, name string, v *Volume) *disk {
	d := &disk{series: series, name: name, volume: v, at: -1}
	d.guest = &guest{id: series, disks: []*disk{d}}
	p.all, p.bySeries[series] = append(p.all, d), cmp.Or(p.bySeries[series], d)
	return d
}

// open returns the disks without a verdict.
func (p *planner) open() []*disk { return where(p.all, (*disk).isOpen) }

// volumeOf returns the cluster's volume of a series, or nil. Of several, that is a primary, then one with a policy that
// follows a target, then one with its primary's name.
func (p *planner) volumeOf(series string) *Volume {
	rank := func(v *Volume) string {
		flag := map[bool]string{true: "0", false: "1"}
		return flag[!v.Protection.Standby] + flag[len(p.policyTargets(v)) > 0] +
			flag[v.nameOfPrimary() == v.Name] + v.Name
	}
	if all := p.volumesOf[series]; len(all) > 0 {
		return slices.MinFunc(all, func(a, b *Volume) int { return cmp.Compare(rank(a), rank(b)) })
	}
	return nil
}

// party is an owner or a team that uses the name of a group. Other tenants may use the same name.
type party struct{ together, owner, team string }

func partiesOf(together, owner string, teams []string) (all []party) {
	if together == "" {
		return nil
	}
	for _, team := range teams {
		all = append(all, party{together: together, team: team})
	}
	return append(all, party{together: together, owner: owner})
}

// guestOfToday returns the volumes in the group of a volume, also through third ones.
func (p *planner) guestOfToday(v *Volume) []*Volume {
	guest := []*Volume{v}
	for i := 0; i < len(guest); i++ {
		for _, key := range partiesOf(v.Protection.Together, guest[i].Owner, guest[i].parties()) {
			for _, o := range p.byParty[key] {
				if !slices.Contains(guest, o) {
					guest = append(guest, o)
				}
			}
		}
	}
	return guest
}

func (p *planner) excepts(d *disk) bool {
	return p.isExcepted[d.name] || p.isExcepted[d.series] || (d.volume != nil && p.isExcepted[d.volume.ID])
}

// skipUnwanted takes out a disk that the request does not ask for.
func (p *planner) skipUnwanted(d *disk, isChosen bool) {
	switch {
	case p.excepts(d):
		d.skip(excepted, "it is named as an exception")
	case !isChosen:
		d.skip(NotChosen, "it is not among the chosen volumes")
	}
}

// refuseBusy fails a volume that no job can lock. Commands wait for the jobs of policies, and a forced promotion
// cancels a standby's update.
func (p *planner) refuseBusy(d *disk) {
	if why := d.volume.whyInUse(); why != "" && !d.volume.Protection.Standby {
		d.fail(inUse, "%s", why)
	}
	for _, job := range p.jobsOf[d.name] {
		givesWay := job.Policy != nil || (p.Force && job.Kind == openapi.JobFollow)
		if jobkind.Of(job.Kind).Exclusive && !givesWay {
			d.fail(inUse, "job %s (%s) has it: wait for that job, or cancel it", job.JobID, job.Kind)
		}
	}
}

// failGuests leaves all disks of a guest alone if one has failed.
func (p *planner) failGuests() {
	causes := map[*guest]*disk{}
	for _, d := range where(p.all, (*disk).hasFailed) {
		causes[d.guest] = cmp.Or(causes[d.guest], d)
	}
	for _, d := range p.open() {
		if cause := causes[d.guest]; cause != nil && d.verdict.JobID == "" {
			d.fail(cause.verdict.Reason, "it was left alone, because %s of its guest has failed", cause.label())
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

// refuseSeveralGuests fails a choice by a group's name if several tenants have a guest of that name. The user can have
// meant only one of them, and the others would lose their disks or their roles.
func (p *planner) refuseSeveralGuests() {
	chosen := where(p.open(), func(d *disk) bool { return d.volume != nil || len(d.backups) > 0 })
	at := slices.IndexFunc(chosen, func(d *disk) bool { return d.volume != nil })
	if at < 0 || p.SeveralOwners || !schedule.Choice(p.Of).IsOfGroup() {
		return
	}
	first, today := chosen[at], p.guestOfToday(chosen[at].volume)
	i := slices.IndexFunc(chosen, func(o *disk) bool {
		v := cmp.Or(o.volume, &Volume{Owner: o.spec.Owner, Groups: o.spec.Groups})
		return o.guest != first.guest && !slices.Contains(today, v) && !v.sharesParty(first.volume)
	})
	for _, d := range chosen {
		if i >= 0 {
			d.fail(ambiguous, "%s and %s are in different owners' groups of that name: leave the other guests out "+
				"with --except, or choose with --of-owner", first.name, chosen[i].name)
		}
	}
}

func (p *planner) result() *openapi.RecoveryPlan {
	plan := &openapi.RecoveryPlan{Items: make([]openapi.Verdict, len(p.all)), Policies: p.created}
	for i, d := range p.all {
		plan.Items[i] = d.result()
	}
	slices.SortStableFunc(plan.Items, func(a, b openapi.Verdict) int {
		return cmp.Or(cmp.Compare(a.Volume, b.Volume), cmp.Compare(a.Series, b.Series))
	})
	return plan
}

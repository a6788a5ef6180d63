package recovery

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/openapi"
)

const stillImported = "its first backup is still being imported: repeat the command when that job has ended"

// isBeingImported reports whether a job is making a volume a standby.
func (p *planner) isBeingImported(name string) bool {
	return slices.ContainsFunc(p.jobsOf[name], func(job *openapi.Job) bool { return job.Request.Standby })
}

// planPromotions reads no target for a standby. Its job finds out whether the other site has been demoted.
func (p *planner) planPromotions() {
	drills := p.Action == openapi.RecoveryDrill
	for _, d := range p.open() {
		switch has := &d.volume.Protection; {
		case !has.Standby && p.isBeingImported(d.name):
			d.fail(unfinished, stillImported)
		case !has.Standby && drills && len(p.Request.Volumes) > 0:
			d.fail(isStandby, "it is no standby: `graven volume clone` copies a snapshot of a primary")
		case !has.Standby && (drills || (len(has.Backups) == 0 && has.Followed == "" && p.choosesMany())):
			d.skip(noBackup, "it is no standby of another site")
			d.isIgnored = true
		case !has.Standby:
			p.keepPrimary(d)
		case drills:
		case !p.Force && p.OfCluster != "" && p.choosesMany():
			d.skip(NotChosen, "it is a standby, and only --force is a failover")
		case !p.Force && p.OfCluster != "":
			d.fail(isStandby, "it is a standby: to make its disk the one that goes on, add --force")
		case p.Force && p.OfCluster == "" && has.Split != "":
			d.fail(split, "%s: choose a site with --of-cluster", has.Split)
		case p.Force && p.OfCluster == "" && has.Discard:
			d.fail(split, "it has not followed since `demote --discard`, so it has the writes that were to be "+
				"given up: wait for the other site's next backup, or choose a site with --of-cluster")
		default:
			p.refuseBusy(d)
		}
	}
	p.refuseWrongNames()
	p.failGuests()
	switch {
	case drills, p.Force && (p.OfCluster == "" || p.OfCluster == ThisCluster):
		p.planForce()
	case p.Force:
		for _, d := range p.open() {
			d.plan(newest, "it gets the newest moment of cluster %s", p.OfCluster)
		}
	}
	if drills {
		p.planDrill()
	}
	for _, d := range p.open() {
		d.plan(switches, "it becomes the primary if the target has the other site's final backup")
	}
	p.addMissingStandbys()
}

// keepPrimary is for a volume that has its role. It fails if another site may have writes that the volume lacks.
func (p *planner) keepPrimary(d *disk) {
	v, listed := d.volume, p.OfPromoted[d.volume.ID]
	why := v.Protection.Split
	rivals := v.rivalsIn(listed.Backups)
	targets := p.guestTargets(v)
	switch {
	case len(rivals) > 0:
		why = "another site has written it, too (" + timeline.Describe(rivals) + ")"
	case listed.Err != nil:
		why = cmp.Or(why, "its target can't tell whether its former primary has gone on: "+listed.Err.Error())
	case p.Force && v.mayHaveRival() && len(targets) == 0:
		why = cmp.Or(why, "no policy looks whether its former primary has gone on")
	}

	for _, b := range v.Protection.Backups {
		targets = append(targets, b.Target)
	}
	switch isAsked := !p.choosesMany() || (v.mayHaveRival() && !v.recorded().TookOver); {
	case why == "" && p.OfCluster == "":
	case p.OfCluster != ThisCluster:
		d.fail(split, "it is a primary already, but %s: to keep its disk, add --of-cluster this; for the "+
			"other site's, first run `graven volume demote %s --discard`",
			cmp.Or(why, "the request names another site"), v.Name)
		return
	case len(targets) > 0 && (why != "" || isAsked):
		d.verdict.Targets = slices.Compact(slices.Sorted(slices.Values(targets)))
		d.plan(TakesOver, "it keeps its disk, and a backup ends the timelines of the other sites")
		return
	}
	d.decide(openapi.VerdictExists, present, "it is a primary already")
}

// refuseWrongNames fails a standby whose name belongs to another disk at the other site: the guest would start on the
// wrong disk. A user who names the volumes has chosen their names.
func (p *planner) refuseWrongNames() {
	for _, d := range where(p.all, func(d *disk) bool { return p.choosesMany() && !d.isSkipped() }) {
		v := p.byName[d.volume.nameOfPrimary()]
		if v == nil || v == d.volume || v.series() == d.series || v.recorded().Name == "" || v.IsDeleted() {
			continue
		}
		holder := p.bySeries[v.series()]
		if holder.isSkipped() && (p.excepts(holder) || v.recorded().ClusterID != d.volume.recorded().ClusterID) {
			continue
		}
		for _, one := range where([]*disk{d, holder}, func(o *disk) bool { return !o.isSkipped() }) {
			one.fail(NameTaken, "the other site has given the name %s to the disk that is called %s here: rename the "+
				"volumes, or leave one out with --except", v.Name, d.name)
		}
	}
}

// planForce rolls no disk of a guest back if one of them may have writes of its own, as after a demotion without its
// final snapshot.
func (p *planner) planForce() {
	listers := map[string][]*disk{} // by the series that their records list
	for _, d := range p.all {
		for _, series := range d.volume.recorded().Partners {
			listers[series] = append(listers[series], d)
		}
	}
	for _, d := range where(p.all, func(d *disk) bool { return !d.isIgnored }) {
		d.addSnapshots(where(listers[d.series], func(o *disk) bool { return p.bySeries[o.series] == o }))
	}
	isWritten := map[*guest]bool{}
	for _, d := range p.open() {
		isWritten[d.guest] = isWritten[d.guest] || len(d.states) == 0 || d.volume.IsWritten
	}
	for _, d := range where(p.open(), func(d *disk) bool { return isWritten[d.guest] }) {
		d.states, d.isIgnored = nil, true
		d.plan(newest, "it keeps its present disk, because its guest has been written since it last followed")
	}
	p.chooseMoments()
	p.refuseMoments()
	for _, d := range p.open() {
		isRunning := func(o *disk) bool { return !o.volume.Protection.Standby }
		if i := slices.IndexFunc(d.guest.disks, isRunning); i >= 0 && d.stepsBack() {
			d.fail(noCommonMoment, "%s of its guest was promoted with an earlier moment: %s", d.guest.disks[i].name,
				apartRemedy)
		}
	}
	p.failGuests()
	p.planMoments("snapshot")
}

// addMissingStandbys fails the disks that a guest had at the other site, and that have no standby. The guest's other
// disks go on, since it may run without them. A repeated command still asks for them until the guest's next backup.
func (p *planner) addMissingStandbys() {
	for _, d := range slices.Clone(p.all) {
		has := &d.volume.Protection
		isJustPromoted := slices.ContainsFunc(has.Backups, func(b openapi.NewestBackup) bool {
			return b.Snapshot == d.volume.recorded().Snapshot || timeline.IsOfSwitch(b.Snapshot)
		})
		if d.isSkipped() || p.Apart || (!has.Standby && !isJustPromoted) {
			continue
		}
		for _, series := range where(d.volume.recordedMates(), func(s string) bool { return p.bySeries[s] == nil }) {
			o := p.add(series, "", nil)
			p.skipUnwanted(o, true)
			if o.isOpen() && len(p.jobsOf[series]) > 0 {
				o.fail(unfinished, stillImported)
			} else if o.isOpen() {
				o.fail(NoStandby, "it belongs to the guest of %s, and has no standby: `graven backup restore %s --to "+
					"NAME --standby` makes one from the target; to do without it, add --except %[2]s", d.name, series)
			}
		}
	}
}

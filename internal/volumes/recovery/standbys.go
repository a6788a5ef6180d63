package recovery

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/volumes/timeline"
)

// A forced promotion and a drill need no target. One job imports the disks of a guest in a fixed order, and each
// records its moment. If that job has stopped halfway, the last disk's record has the moment that all disks still have.

// addSnapshots gives a disk the snapshots that its partners' records name, and the one that it equals.
func (d *disk) addSnapshots(partners []*disk) {
	v, own := d.volume, d.volume.recorded()
	shared := where(v.Snapshots, Snapshot.IsShared)
	records := map[string]*disk{} // by the names of the originals
	for _, o := range partners {
		if v.Protection.Standby {
			records[originalName(o.volume.recorded().Snapshot)] = o
		}
	}
	for i, s := range shared {
		name := originalName(s.Name)
		at := state{Point: timeline.Point{Moment: shortName(name), Partners: own.Partners}, snapshot: s.Name}
		isTwice := func(o Snapshot) bool { return o != s && originalName(o.Name) == name } // both sites of a split
		switch o := records[name]; {
		case s.Name == own.Snapshot:
			at.cluster, at.members, at.recorded = own.ClusterID, listOf(own.BackedUp), own.Moment
		case o != nil && !slices.ContainsFunc(shared, isTwice):
			at.Partners = append(slices.Clone(o.volume.recorded().Partners), o.series)
		case i < len(shared)-1 || !v.Protection.Standby:
			continue
		}
		if prefix, _, _ := strings.Cut(name, ":"); i == len(shared)-1 && timeline.IsOfSwitch(name) {
			if at.Step = prefix + at.cluster; own.Moment == "" || own.Moment == timeline.Alone {
				at.Moment = timeline.Alone
			}
		}
		if v.Protection.Standby && own.Members == nil { // 0.11.0 has recorded no guest, so today's must fit
			at.members = seriesOf(where(d.guest.disks, func(o *disk) bool { return o != d }))
		}
		at.time = v.timeOf(s)
		d.states = append(d.states, at)
	}
}

// timeOf prefers the time at which a snapshot's original was taken to that of its import.
func (v *Volume) timeOf(s Snapshot) time.Time {
	for _, b := range v.Protection.Backups {
		if b.SnapshotID == s.ID.String() && b.TakenAt != nil {
			return *b.TakenAt
		}
	}
	name := originalName(s.Name)
	_, taken := schedule.ParseSnapshot(name)
	if timeline.IsOfSwitch(name) {
		taken, _ = time.Parse(imported.TimeLayout, strings.Split(name, ":")[1]) // a user's name may have no time
	}
	return cmp.Or(taken, s.Time)
}

// DrillName returns the name of a standby's clone in a drill.
func DrillName(standby string) string { return shortName(standby) + "-drill" }

// planDrill turns the standbys' verdicts into those of their clones.
func (p *planner) planDrill() {
	isBegun := map[*guest]bool{}
	for _, d := range where(p.all, (*disk).isPlanned) {
		isBegun[d.guest] = isBegun[d.guest] || p.byName[DrillName(d.name)] != nil
	}
	for _, d := range where(p.all, (*disk).isPlanned) {
		switch clone := p.byName[DrillName(d.name)]; {
		case clone != nil && clone.Origin != d.volume.ID:
			d.fail(NameTaken, "another volume has the name %s: rename that volume", clone.Name)
		case isBegun[d.guest]:
			d.fail(NameTaken, "its guest has the clones of an earlier drill: end that drill with --end")
		case d.at < 0:
			d.fail(noCommonMoment, "it has imported no moment yet")
		default:
			d.name, d.verdict.From = DrillName(d.name), d.name
		}
	}
}

// planEndOfDrill plans the deletion of the clones, also if their standbys have become primaries.
func (p *planner) planEndOfDrill() {
	for _, d := range p.open() {
		clone := p.byName[DrillName(d.name)]
		if clone == nil || clone.Origin != d.volume.ID {
			d.skip(NotChosen, "it has no clone of a drill")
			continue
		}
		d.name, d.volume, d.verdict.From = clone.Name, clone, d.name
		p.refuseBusy(d)
		if d.isOpen() {
			d.plan(closed, "it is deleted")
		}
	}
}

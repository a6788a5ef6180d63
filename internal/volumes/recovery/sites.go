package recovery

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// stored is what a target has of a series.
type stored struct {
	// backups also has those that the request does not permit, and past those of the site that counts.
	backups, past timeline.Series
	// spec is that of the newest backup of that site.
	spec openapi.VolumeSpec
	// isSplit says that the request must choose a site.
	isSplit bool
	// unreadable is the newest permitted backup if its manifest is damaged.
	unreadable *openapi.Backup
	// origin is the backup from which the cluster's volume has begun, or nil.
	origin *openapi.Backup
}

// site returns the ID of the cluster whose backups count, or "" if they don't tell.
func (d *disk) site() string {
	return cmp.Or(d.past.Last(func(b *openapi.Backup) bool { return b.ClusterID != "" }), &openapi.Backup{}).ClusterID
}

// readTarget adds a disk for each series in the target.
func (p *planner) readTarget() (err error) {
	for i := range p.Backups {
		b := &p.Backups[i]
		d := p.bySeries[b.Series]
		if d == nil {
			d = p.add(b.Series, "", p.volumeOf(b.Series))
		}
		d.backups = append(d.backups, b)
	}
	if p.cluster, err = p.chosenCluster(); err != nil {
		return err
	}
	for _, d := range p.all {
		p.findCopy(d)
		p.choosePast(d)
		p.addStates(d)
	}
	p.addOldMembers()
	return nil
}

// addOldMembers is for the backups of 0.10.0, which name only their group. The disks of such a group must fit.
func (p *planner) addOldMembers() {
	keyOf := func(d *disk, b *openapi.Backup) (key [3]string) {
		if b != nil && b.Together != "" && b.Members == nil && b.Partners == nil && b.Moment == "" {
			key = [3]string{b.Together, b.ClusterID, d.spec.Owner}
		}
		return key
	}
	groups := map[[3]string][]*disk{}
	for _, d := range p.all {
		if key := keyOf(d, d.newest().backup); key[0] != "" {
			groups[key] = append(groups[key], d)
		}
	}
	for _, all := range groups {
		for _, d := range all {
			d.states[len(d.states)-1].members = seriesOf(where(all, func(o *disk) bool { return o.name != d.name }))
		}
	}
}

// addMissing adds a disk for each series that a backup lists in vain. That includes a series that only another cluster
// than the chosen one has written.
func (p *planner) addMissing() {
	for _, d := range where(p.all, func(d *disk) bool { return d.verdict.Reason != otherCluster }) {
		for _, at := range d.states {
			for _, series := range slices.Concat(at.Partners, listOf(at.backup.BackedUp)) {
				if p.bySeries[series] == nil {
					v := p.volumeOf(series)
					o := p.add(series, cmp.Or(v, &Volume{}).Name, v)
					o.isIgnored = p.excepts(o)
				}
			}
		}
		for _, series := range d.newest().mates() {
			if o := p.bySeries[series]; o != nil && o.verdict.Reason == otherCluster && d.site() == p.cluster {
				o.stored, o.states, o.verdict, o.isIgnored = stored{}, nil, openapi.Verdict{}, p.excepts(o)
			}
		}
	}
}

// acceptStepsBack is for a repeated restore. It is no split that a restored disk lacks the backups after its guest's
// newest whole moment.
func (p *planner) acceptStepsBack() {
	mayAccept := func(d *disk) bool { return d.isSplit && d.isRestored() && len(d.rivals()) == 1 }
	if p.Apart || !slices.ContainsFunc(p.all, mayAccept) {
		return
	}
	var disks timeline.Disks
	pasts := map[*disk]timeline.Series{}
	for _, d := range where(p.all, func(d *disk) bool { return !d.isIgnored }) {
		past := d.past
		if mayAccept(d) {
			past = d.backups.Past(d.rivals()[0])
		}
		pasts[d] = where(past, p.permits)
		disks.Add(d.series, pasts[d].Points())
	}
	for _, d := range where(p.all, mayAccept) {
		i := disks.Newest(d.series)
		d.isSplit = i < 0 || pasts[d][i] != d.origin
	}
}

// rivals returns the heads of other writers than the cluster's volume.
func (d *disk) rivals() timeline.Series {
	return where(d.backups.Heads(), func(b *openapi.Backup) bool { return b.VolumeID != d.volume.ID })
}

// chosenCluster returns the whole ID for Request.OfCluster, or "" for any cluster.
func (p *planner) chosenCluster() (string, error) {
	prefix := strings.ToLower(p.OfCluster)
	if prefix == "" || prefix == ThisCluster {
		return map[string]string{ThisCluster: p.ClusterID}[prefix], nil
	}
	last := map[string]time.Time{}
	for i := range p.Backups {
		if b := &p.Backups[i]; b.ClusterID != "" && b.TakenAt.After(last[b.ClusterID]) {
			last[b.ClusterID] = b.TakenAt
		}
	}
	var matches, choices []string
	for _, id := range slices.Sorted(maps.Keys(last)) {
		if choices = append(choices, id+" (until "+words.Time(last[id])+")"); strings.HasPrefix(id, prefix) {
			matches = append(matches, id)
		}
	}
	if len(matches) != 1 {
		return "", &RequestError{"of_cluster", fmt.Sprintf("is %q, and must begin the ID of one cluster that has "+
			"written to the target: %s", words.Clip(p.OfCluster, 64), cmp.Or(words.List(choices), "none is known"))}
	}
	return matches[0], nil
}

// findCopy looks for a volume with the series' name that was restored from it as a copy. A copy with backups of its own
// is another series.
func (p *planner) findCopy(d *disk) {
	if d.volume != nil {
		d.origin = d.backups.Followed(d.volume.ID, d.volume.Protection.Followed)
		return
	}
	v := p.byName[d.backups[len(d.backups)-1].Volume]
	if v == nil || v.IsDeleted() || p.makesStandbys() || p.bySeries[v.series()] != nil {
		return
	}
	for _, s := range where(v.Snapshots, func(s Snapshot) bool { return imported.Is(s.ID) }) {
		d.origin = cmp.Or(d.origin, d.backups.Last(func(b *openapi.Backup) bool {
			return b.Identity == s.identity() || s.Name == SalvagedName(b.Snapshot)
		}))
	}
	if d.origin != nil {
		d.volume = v
	}
}

// choosePast finds the site whose backups count: the one that the request names, this one if it has a primary, or the
// only head. Several heads need no choice at a time before they have parted.
func (p *planner) choosePast(d *disk) {
	heads := d.backups.Heads()
	isPrimary := d.volume != nil && !d.volume.Protection.Standby
	if p.cluster != "" {
		chosen := d.backups.OfCluster(p.cluster)
		if (p.InPlace && isPrimary) || (!p.At.IsZero() && !p.TakeOver) { // neither ends a timeline
			chosen = cmp.Or(chosen, d.backups.Tops().FirstOf(p.cluster))
		}
		heads = where(timeline.Series{chosen}, func(b *openapi.Backup) bool { return b != nil })
	}
	if isPrimary && (!p.InPlace || p.cluster == "" || p.cluster == p.ClusterID) {
		d.past = d.backups.Past(cmp.Or(d.ownTop(), d.origin))
		d.isSplit = !p.InPlace && slices.ContainsFunc(heads, func(head *openapi.Backup) bool {
			b := p.newestPermitted(d.backups.Past(head))
			return b != nil && head.VolumeID != d.volume.ID && !slices.Contains(d.past, b)
		})
		return
	}

	if len(heads) == 0 && p.cluster != "" {
		named := slices.Concat(d.backups,
			d.backups.Heads()).Last(func(b *openapi.Backup) bool { return b.ClusterID != "" })
		if named != nil && named.ClusterID != p.cluster {
			d.isIgnored, d.past = true, d.backups.Past(named)
			return
		}
		heads = d.backups.Heads() // before 0.12.0, only the backups of a group name their cluster
	}
	d.past = d.backups.Past(append(heads, d.backups[len(d.backups)-1])[0])
	d.isSplit = len(heads) == 0 || slices.ContainsFunc(heads[1:], func(head *openapi.Backup) bool {
		return p.newestPermitted(d.backups.Past(head)) != p.newestPermitted(d.past)
	})
}

// ownTop returns the newest backup of the present timeline of the cluster's volume, or nil.
func (d *disk) ownTop() *openapi.Backup {
	b := d.backups.Newest(d.volume.ID)
	if b == nil || (b.Snapshot != "" && b.Followed != d.volume.Protection.Followed && b.Ended) {
		return nil
	}
	return b
}

// permits is false for a backup that may have writes from after Request.At. A user who names the very time that lists
// show for a backup means that backup.
func (p *planner) permits(b *openapi.Backup) bool {
	return p.At.IsZero() || p.At.Equal(b.TakenAt) || !cmp.Or(b.SnapshotAt, b.TakenAt).After(p.At)
}

func (p *planner) newestPermitted(past timeline.Series) *openapi.Backup { return past.Last(p.permits) }

// addStates also names the disk: as the cluster does, or else as its newest permitted backup does.
func (p *planner) addStates(d *disk) {
	for _, b := range slices.Concat(d.backups, d.past) {
		if d.name = cmp.Or(b.Volume, d.name); b.Spec != nil {
			d.spec, d.policies = *b.Spec, listOf(b.Policies)
		}
	}
	permitted := where(d.past, p.permits)
	for i, point := range timeline.Series(permitted).Points() {
		b := permitted[i]
		if d.name, d.unreadable = cmp.Or(b.Volume, d.name), b; b.Snapshot != "" {
			d.unreadable = nil
			members := listOf(cmp.Or(b.BackedUp, b.Members))
			d.states = append(d.states, state{point, b.Snapshot, b.ClusterID, b.TakenAt, b, members, ""})
		}
	}
	if d.volume != nil {
		d.name = d.volume.Name
	}
	if d.isIgnored {
		d.skip(otherCluster, "it belongs to cluster %s", d.site())
	}
}

// isGivenUp reports whether a disk was added on a timeline that the rest of its guest has left.
func (p *planner) isGivenUp(d *disk) bool {
	last := d.newest().backup
	return last != nil && d.volume == nil && len(d.backups.Tops()) == 1 && (d.at < 0 || d.isSplit) &&
		slices.ContainsFunc(p.disksOf(d.newest().Partners), func(o *disk) bool {
			return !o.isSplit && o.site() != last.ClusterID && o.backups.FirstOf(last.ClusterID) != nil &&
				o.at >= 0 && !slices.Contains(o.current().Partners, d.series)
		})
}

func (p *planner) refuseSplit(d *disk) {
	switch {
	case !d.isSplit, d.verdict.JobID != "", d.volume != nil && d.volume.Protection.Standby:
	case d.isRestored():
		d.fail(split, "the cluster has it, but the target has writes that it lacks (%s): to keep its disk, add "+
			"--of-cluster this, or the --at of its restore; to replace its disk, add --in-place, --at and --of-cluster",
			timeline.Describe(d.rivals()))
	default:
		d.fail(split, "%s: choose a site with --of-cluster", d.backups.DescribeSplit())
	}
}

// isRestored reports whether a restore has found the disk as a primary of the cluster, and does not replace it.
func (d *disk) isRestored() bool {
	return d.volume != nil && !d.volume.Protection.Standby && len(d.backups) > 0 && !d.verdict.InPlace
}

// refuseSeveralSites fails a takeover of the guests of several clusters. One site is lost, and the others may live.
func (p *planner) refuseSeveralSites() {
	sites := map[string]bool{}
	for _, d := range where(p.all, func(d *disk) bool { return p.TakeOver && p.cluster == "" && !d.isSkipped() }) {
		if d.volume == nil {
			sites[d.site()] = true
		} else if d.isRestored() && d.origin != nil && d.volume.recorded().TookOver {
			sites[d.origin.ClusterID] = true
		}
	}
	delete(sites, "")
	delete(sites, p.ClusterID)
	for _, d := range where(p.open(), func(d *disk) bool { return len(sites) > 1 && d.site() != p.ClusterID }) {
		d.fail(ambiguous, "the chosen guests are of several clusters (%s): name the lost one with --of-cluster",
			words.List(slices.Sorted(maps.Keys(sites))))
	}
}

// planTimeline has a new volume continue its series. It takes the place of the other writers if the request says so, or
// if they are all of this cluster, which has deleted them.
func (p *planner) planTimeline(d *disk) {
	isForeign := func(b *openapi.Backup) bool { return b.ClusterID != p.ClusterID }
	heads := d.backups.Heads()
	if d.verdict.KeepSeries = true; p.TakeOver || (len(heads) > 0 && !slices.ContainsFunc(heads, isForeign)) {
		d.verdict.EndsUntil = d.backups[len(d.backups)-1].Number
	}
}

package recovery

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// stored is what a target has of a series, and what the cluster has of that.
type stored struct {
	// backups also has those that the request does not permit.
	backups []*openapi.Backup
	// spec is that of the newest backup.
	spec openapi.VolumeSpec
	// clusters have written the backups, as far as these tell.
	clusters          []string
	hasSeveralWriters bool
	// contenders has the series' states if a user may mean another backup than that of its moment. isSplit says that
	// two sites have written the newest of these.
	contenders []*openapi.Backup
	isSplit    bool
	// originDoubt says why the user must choose between a copy and its origin, and how.
	originDoubt string
	// unreadable is the newest permitted backup if its manifest is damaged.
	unreadable *openapi.Backup
	// copied is the backup from which the volume with the series' name was restored, or nil. isSalvaged says that this
	// restore has skipped damage.
	copied     *openapi.Backup
	isSalvaged bool
	// copiedAt is the time of that restore.
	copiedAt time.Time
	// isReplaced says that this volume was restored in place afterwards, which leaves no record of its moment.
	isReplaced bool
	// origin is the series from which the series' own volume was restored, or nil.
	origin *series
	// namedAt is when the series has taken its name from another, if its points' times don't show that.
	namedAt time.Time
	// isGivenUp says that a copy of another series has taken the name in this series' cluster.
	isGivenUp bool
	// line is the same for the series that have had a name one after the other.
	line int
	// isContinued says that an earlier restore has chosen the moment.
	isContinued bool
}

// readTarget adds a series for each in the target. It works on copies of the backups, which it completes.
func (p *planner) readTarget() (err error) {
	clusterOf := map[string]string{}
	for i := range p.Facts.Volumes {
		clusterOf[p.Facts.Volumes[i].ID] = p.ClusterID
	}
	backups := slices.Clone(p.Backups)
	for i := range backups {
		b := &backups[i]
		s := p.byKey[b.Series]
		if s == nil {
			s = p.add(b.Series, &series{id: b.Series, volume: p.volumeOf(b.Series)})
		}
		s.backups = append(s.backups, b)
		s.hasSeveralWriters = s.hasSeveralWriters || b.VolumeID != s.backups[0].VolumeID
		clusterOf[b.VolumeID] = cmp.Or(b.ClusterID, clusterOf[b.VolumeID])
	}

	writers := map[string]bool{}
	for _, s := range p.all {
		s.complete(clusterOf)
		for _, id := range s.clusters {
			writers[id] = true
		}
	}
	p.isShared = len(writers) > 1
	if p.cluster, err = p.chosenCluster(); err != nil {
		return err
	}
	isTooYoung := p.laterCopies()
	for _, s := range p.all {
		s.addPoints(p.At, p.cluster, map[bool]string{true: p.ClusterID}[p.makesStandbys()], isTooYoung)
	}
	byFirstName := map[string][]*series{}
	for _, s := range where(p.all, func(s *series) bool { return s.volume != nil }) {
		byFirstName[s.backups[0].Volume] = append(byFirstName[s.backups[0].Volume], s)
	}
	for _, s := range p.all {
		p.findCopy(s, byFirstName[s.name], p.volumeOf(s.backups[len(s.backups)-1].VolumeID))
		p.leaveGivenUp(s)
	}
	p.findMembers()
	return nil
}

// complete finds the series' options and clusters, for which a site that has given way does not count. It adds to the
// backups what releases before 0.12.0 leave out. clusterOf has the clusters by the IDs of volumes.
func (s *series) complete(clusterOf map[string]string) {
	hasSpec := false
	for i, b := range s.backups {
		if b.Members == nil && b.ClusterID != "" && (b.Partners != nil || schedule.IsAutomatic(b.Snapshot)) {
			b.Members = new(listOf(b.Partners))
		}
		b.ClusterID = cmp.Or(b.ClusterID, clusterOf[b.VolumeID])
		counts := !s.isDiscarded(i)
		if b.Spec != nil && (counts || !hasSpec) {
			s.spec, s.policies, hasSpec = *b.Spec, listOf(b.Policies), true
		}
		if counts && b.ClusterID != "" && !slices.Contains(s.clusters, b.ClusterID) {
			s.clusters = append(s.clusters, b.ClusterID)
		}
	}
	for _, b := range s.backups {
		if b.Identity == "" {
			b.Together = s.spec.Together
		}
	}
}

// chosenCluster returns the whole ID for Request.OfCluster, or "" for any cluster.
func (p *planner) chosenCluster() (string, error) {
	prefix := strings.ToLower(p.OfCluster)
	if prefix == "" || prefix == ThisCluster {
		return map[string]string{ThisCluster: p.ClusterID}[prefix], nil
	}
	last := map[string]time.Time{}
	for _, s := range p.all {
		for _, b := range s.backups {
			if b.ClusterID != "" && b.TakenAt.After(last[b.ClusterID]) {
				last[b.ClusterID] = b.TakenAt
			}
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

// addPoints also names the series: as the cluster does, or else as its newest permitted backup does.
func (s *series) addPoints(at time.Time, cluster, standbyIn string, isTooYoung map[*openapi.Backup]bool) {
	states := s.history(standbyIn)
	permitted := slices.DeleteFunc(slices.Clone(states), func(b *openapi.Backup) bool {
		isForeign := cluster != "" && b.ClusterID != "" && b.ClusterID != cluster
		return isForeign || isAfter(b, at) || isTooYoung[b]
	})
	if s.isSplit = isSplit(permitted); s.isSplit { // the members can list two sites' backups in different orders
		slices.SortStableFunc(permitted, func(a, b *openapi.Backup) int {
			return cmp.Or(a.TakenAt.Compare(b.TakenAt), cmp.Compare(b.ClusterID, a.ClusterID))
		})
		s.contenders = permitted
	} else if cluster != "" && len(s.clusters) > 1 {
		s.warn("another cluster has written backups of it, too, which may be newer")
		s.contenders = permitted
	} else if s.hasSeveralWriters || len(states) < len(s.backups) {
		s.contenders = states
	}

	for _, b := range slices.Backward(s.backups) {
		s.name = cmp.Or(b.Volume, s.name)
	}
	for _, b := range permitted {
		if s.name, s.unreadable = cmp.Or(b.Volume, s.name), b; b.Snapshot == "" {
			continue
		}
		s.unreadable = nil
		s.addPoint(&point{
			snapshot: b.Snapshot, cluster: b.ClusterID, time: b.TakenAt, backup: b, partners: listOf(b.Partners),
			isSwitch: b.Final || strings.HasPrefix(b.Snapshot, Promoted), isFinal: b.Final,
		})
	}
	if s.volume != nil {
		s.name = s.volume.Name
	}
	if s.isIgnored = cluster != "" && len(s.clusters) > 0 && !slices.Contains(s.clusters, cluster); s.isIgnored {
		s.skip(otherCluster, "it belongs to cluster %s", s.clusters[0])
	}
}

// isAfter reports whether a backup may have writes from after a time, which is zero for no limit. A user who names the
// very time that lists show for a backup means that backup.
func isAfter(b *openapi.Backup, at time.Time) bool {
	return !at.IsZero() && !at.Equal(b.TakenAt) && cmp.Or(b.SnapshotAt, b.TakenAt).After(at)
}

// isSplit reports whether another site went on after the newest backup's writer had begun, and has not given way.
func isSplit(backups []*openapi.Backup) bool {
	if len(backups) == 0 {
		return false
	}
	isOwn := func(b *openapi.Backup) bool { return b.VolumeID == backups[len(backups)-1].VolumeID }
	first := backups[slices.IndexFunc(backups, isOwn)]
	for _, other := range slices.Backward(backups) {
		if !isOwn(other) {
			return !other.Final && !other.TakenAt.Before(first.TakenAt)
		}
	}
	return false
}

// findMembers gives each point of a group its members. If a backup of an older release does not list them, they are
// those of the point before it, or else all series whose group has that name.
func (p *planner) findMembers() {
	byGroup := map[string][]*series{}
	for _, s := range p.all {
		if at := s.newest(); at != nil {
			byGroup[at.backup.Together] = append(byGroup[at.backup.Together], s)
		}
	}
	for _, s := range p.all {
		var before *point
		for _, at := range s.points {
			switch b := at.backup; {
			case b.Members != nil:
				isStale := func(id string) bool { return p.byKey[id] != nil && at.exempts(p.byKey[id], b.BackedUp) }
				at.members = slices.Concat(at.partners, slices.DeleteFunc(slices.Clone(*b.Members), isStale))
				slices.Sort(at.members)
				at.members = slices.Compact(at.members)
			case b.Together == "":
			case before != nil && before.backup.Together == b.Together:
				at.members = before.members
			default:
				for _, o := range where(byGroup[b.Together], s.mayBeMember) {
					at.members = append(at.members, o.id)
				}
			}
			before = at
		}
	}
}

func (s *series) mayBeMember(o *series) bool {
	return o != s && o.name != s.name && !s.isOfOtherCluster(o) &&
		shareParty(s.spec.Owner, s.spec.Groups, o.spec.Owner, o.spec.Groups)
}

// isOfOtherCluster is false if the backups don't tell.
func (s *series) isOfOtherCluster(o *series) bool {
	return len(s.clusters) > 0 && len(o.clusters) > 0 && !s.sharesCluster(o)
}

func (s *series) sharesCluster(o *series) bool {
	return slices.ContainsFunc(s.clusters, func(id string) bool { return slices.Contains(o.clusters, id) })
}

// meets reports whether two series have been of a kind in one cluster. A standby's name and group differ from its
// primary's if these are taken, and so its cluster says nothing about the primary's.
func (s *series) meets(o *series, isOfKind func(*openapi.Backup) bool) bool {
	if !s.hasSeveralWriters && !o.hasSeveralWriters {
		return s.sharesCluster(o)
	}
	wasIn := func(one *series, cluster string) bool {
		isThere := func(b *openapi.Backup) bool { return b.ClusterID == cluster && isOfKind(b) }
		return slices.Contains(one.clusters, cluster) && slices.ContainsFunc(one.backups, isThere)
	}
	return slices.ContainsFunc(s.clusters, func(id string) bool { return wasIn(s, id) && wasIn(o, id) })
}

// findCopy looks for a volume that an earlier run has restored from the series, also under a former name. renamed
// has the cluster's series that have begun under the series' name. adopted, unless nil, has written the series' last
// backup, and has begun a series of its own at an adoption.
func (p *planner) findCopy(s *series, renamed []*series, adopted *Volume) {
	if s.volume != nil || p.makesStandbys() { // a copy follows nothing
		return
	}
	if adopted != nil { // its disk continues its last backup, as a copy's does
		s.name, s.copied = adopted.Name, s.backups[len(s.backups)-1]
		s.isReplaced = slices.ContainsFunc(adopted.Snapshots, Snapshot.isBeforeRestore)
		return
	}
	for _, name := range append(p.namesOfCopies(s), namesOf(where(renamed, s.isOfOtherCluster))...) {
		if v := p.byName[name]; v != nil {
			if p.matchCopy(s, v); s.copied != nil {
				s.name, s.isReplaced = name, slices.ContainsFunc(v.Snapshots, Snapshot.isBeforeRestore)
				return
			}
		}
	}
}

// namesOfCopies returns the series' name. Another cluster can rename its volume between two runs, so its series also
// have their other names. In this cluster, a copy with a former name has replaced the volume on purpose.
func (p *planner) namesOfCopies(s *series) []string {
	all := []string{s.name}
	if len(s.clusters) == 0 || slices.Contains(s.clusters, p.ClusterID) {
		return all
	}
	for _, b := range slices.Backward(s.backups) {
		if b.Volume != "" && !slices.Contains(all, b.Volume) {
			all = append(all, b.Volume)
		}
	}
	return all
}

// matchCopy finds the backup from which a volume was restored. The volume has an imported snapshot of that backup. When
// the snapshot has expired, the volume's own backups tell.
func (p *planner) matchCopy(s *series, v *Volume) {
	for _, snapshot := range v.Snapshots {
		for _, b := range s.backups {
			isSalvaged := IsSalvaged(snapshot.Name) && snapshot.Name == SalvagedName(b.Snapshot)
			// A salvaged disk differs from its backup, so its snapshot has an identity of its own.
			isSame := isSalvaged || b.Identity == "" || b.Identity == identityOf(snapshot)
			if imported.Is(snapshot.ID) && (isSalvaged || b.Snapshot == snapshot.Name) && isSame {
				s.copied, s.isSalvaged, s.copiedAt = b, isSalvaged, snapshot.Time
				return
			}
		}
	}
	if own := p.byKey[v.series()]; own != nil && own != s {
		s.copied, s.copiedAt = s.originOf(own), v.CreatedAt
	}
}

// originOf returns the series' backup from which the volume of another series was restored, or nil.
func (s *series) originOf(o *series) *openapi.Backup {
	if len(o.backups) == 0 {
		return nil
	}
	origins := map[string]bool{}
	for _, b := range o.backups {
		origins[b.Origin] = b.Origin != ""
	}
	first := o.backups[0]
	isOrigin := func(b *openapi.Backup) bool { // a group's disks have snapshots of one name
		isSalvaged := first.Salvaged != "" && b.Volume == first.Volume && SalvagedName(b.Snapshot) == first.Salvaged
		return origins[b.Identity] || isSalvaged
	}
	if i := slices.IndexFunc(s.backups, isOrigin); i >= 0 {
		return s.backups[i]
	}
	return nil
}

func identityOf(s Snapshot) string { return fmt.Sprintf("%016x", imported.Identity(s.ID)) }

// listOf returns an optional list of a backup.
func listOf[T any](list *[]T) []T {
	if list == nil {
		return nil
	}
	return *list
}

package recovery

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

// A promotion by force can't read the target. Its points are the standbys' imported snapshots, and each standby has
// recorded the members of the backup that it has followed last.

// primaryOf returns what the standby has recorded of its newest snapshot, or nil. A stored record may have nothing, and
// a restored etcd has the record of an earlier snapshot.
func (s *series) primaryOf() *openapi.FollowedPrimary {
	primary := s.volume.Protection.Primary
	if primary == nil || s.newest() == nil || s.newest().local != primary.Snapshot {
		return nil
	}
	return primary
}

// hasRecordedMember reports whether a standby's primary had another series in its group.
func (s *series) hasRecordedMember(o *series) bool {
	return slices.Contains(listOf(cmp.Or(s.volume.Protection.Primary, &openapi.FollowedPrimary{}).Members), o.id)
}

// readStandbys gives the standbys their points. All points of a standby have the members of its newest.
func (p *planner) readStandbys(standbys []*series) {
	for _, s := range standbys {
		for _, snapshot := range s.volume.sharedSnapshots() {
			s.addPoint(s.pointOfSnapshot(snapshot))
		}
	}

	bySeries, byGroup := map[string][]*series{}, map[string][]*series{}
	for _, s := range p.all {
		bySeries[s.id] = append(bySeries[s.id], s)
		if together := s.volume.Protection.Together; together != "" {
			byGroup[together] = append(byGroup[together], s)
		}
	}
	for _, s := range standbys {
		candidates := byGroup[s.volume.Protection.Together]
		for _, id := range listOf(cmp.Or(s.primaryOf(), &openapi.FollowedPrimary{}).Members) {
			candidates = slices.Concat(candidates, bySeries[id])
		}
		if len(p.Request.Volumes) > 0 {
			candidates = slices.Concat(candidates, standbys)
		}
		var members []string
		for _, o := range where(candidates, func(o *series) bool { return p.isMember(s, o) }) {
			members = append(members, o.volume.ID)
		}
		slices.Sort(members)
		s.members = slices.Compact(members)
		partners := slices.DeleteFunc(slices.Clone(s.members), func(key string) bool {
			return s.sharesNoPolicyWith(p.byKey[key])
		})
		for _, at := range s.points {
			at.members, at.partners = s.members, partners
		}
	}
}

// sharesNoPolicyWith reports whether the primaries of two standbys have said that no policy takes them together. The
// earlier record may not know the other disk yet.
func (s *series) sharesNoPolicyWith(o *series) bool {
	ours, theirs := s.primaryOf(), o.primaryOf()
	return ours != nil && theirs != nil && (s.hasRecordedMember(o) || o.hasRecordedMember(s)) &&
		!slices.Contains(ours.Partners, o.id) && !slices.Contains(theirs.Partners, s.id)
}

// sharedSnapshots returns the snapshots to which a promotion may take the disk. After a time as the primary, that is
// the snapshot of the demotion, and those that were imported since. So no promotion takes writes from the site that
// has made them, unless the user has given them up. What the volume's present primary has followed last tells:
//
//   - The demotion: that primary has the writes.
//   - Nothing, or an earlier snapshot: it lacks them, so they are given up, and the copies before them count again.
//   - Anything else: a third site may have passed them on, or not. Only the copies since the demotion are safe.
//
// The last case also applies unless the record is that of such a copy; see primaryOf.
func (v *Volume) sharedSnapshots() []Snapshot {
	var copies, since []Snapshot
	for _, s := range v.Snapshots {
		switch {
		case imported.Is(s.ID):
			copies, since = append(copies, s), append(since, s)
		case imported.IsMark(s.ID), !s.ShowsRole():
		case strings.HasPrefix(s.Name, Demoted):
			since = []Snapshot{s}
		default:
			since = nil
		}
	}
	primary := cmp.Or(v.Protection.Primary, &openapi.FollowedPrimary{})
	if len(since) < 2 || primary.Followed == identityOf(since[0]) {
		return since
	}

	before := v.Snapshots[:slices.Index(v.Snapshots, since[0])]
	isFollowed := func(s Snapshot) bool { return identityOf(s) == primary.Followed }
	isRecorded := func(s Snapshot) bool { return s.Name == primary.Snapshot }
	lacksWrites := primary.Followed == "" || slices.ContainsFunc(before, isFollowed)
	switch {
	case lacksWrites && slices.ContainsFunc(since[1:], isRecorded):
		return copies
	case imported.Is(since[0].ID): // the user has deleted the demotion, or there was none
		return since
	}
	return since[1:]
}

// pointOfSnapshot prefers the time at which the original was taken to that of the import.
func (s *series) pointOfSnapshot(snapshot Snapshot) *point {
	at := &point{
		snapshot: originalName(snapshot.Name), local: snapshot.Name, time: snapshot.Time, cluster: ThisCluster,
		isSwitch: isOfSwitch(snapshot.Name), isFinal: strings.HasPrefix(snapshot.Name, Demoted),
		identity: identityOf(snapshot),
	}
	if imported.Is(snapshot.ID) {
		at.cluster = "other"
	}
	if policy, taken := schedule.ParseSnapshot(spareSuffix.ReplaceAllString(snapshot.Name, "")); policy != "" {
		at.time = taken
	} else if parts := strings.Split(snapshot.Name, ":"); at.isSwitch {
		taken, _ = time.Parse(imported.TimeLayout, parts[1]) // a user's snapshot may have no time there
		at.time = cmp.Or(taken, at.time)
	}
	for _, b := range s.volume.Protection.Backups {
		if b.SnapshotID == snapshot.ID.String() && b.TakenAt != nil {
			at.time, at.isExact = *b.TakenAt, true
		}
	}
	return at
}

// hasStayedDemoted reports whether a standby has imported nothing since its own demotion.
func (s *series) hasStayedDemoted() bool {
	return s.newest() != nil && s.newest().isFinal && s.newest().cluster == ThisCluster
}

// isMember decides about a volume that the standby's record lists, that is in its group here, or that the user has
// named with it. What the primaries have said counts. But a user can take volumes together that have no group.
func (p *planner) isMember(s, o *series) bool {
	isNamed := len(p.Request.Volumes) > 0 && !o.isSkipped()
	ours, theirs := s.primaryOf(), cmp.Or(o.volume.Protection.Primary, &openapi.FollowedPrimary{})
	switch {
	case s == o, !isNamed && (!s.volume.mayShareGroup(o.volume) || p.hasCloserTwin(s, o)):
		return false
	case o.hasStayedDemoted() && p.usesTarget(s.volume) && !p.usesTarget(o.volume):
		return false
	case ours == nil:
		return true
	case ours.Together == "":
		return theirs.Together == "" && (isNamed || !schedule.IsAutomatic(originalName(ours.Snapshot)))
	case s.newest().exempts(o, ours.BackedUp) && !slices.Contains(ours.Partners, o.id):
		return false
	}
	return ours.Members == nil || slices.Contains(*ours.Members, o.id)
}

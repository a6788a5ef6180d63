package recovery

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// A restore in place replaces all disks of a guest, or none. Two guests count for a volume: its group at the moment,
// whose disks fit together, and its group of today, which would be torn if only some of its disks went back.

// spareGuests leaves all disks of a guest alone if one of them can't be restored. That is a member at the moment, or a
// volume that is in the group today. A disk that was deleted before the moment is neither.
func (p *planner) spareGuests() {
	for blocking := where(p.all, (*series).hasFailed); len(blocking) > 0; {
		var spared []*series
		for _, s := range where(p.open(), func(s *series) bool { return s.verdict.JobID == "" }) {
			members := slices.Concat(p.membersOf(s), s.mates())
			i := slices.IndexFunc(blocking, func(o *series) bool {
				return slices.Contains(members, o) || p.areTogetherToday(s, o)
			})
			if i >= 0 {
				s.fail(groupBlocked, "it was left alone, because %s of its group has failed",
					cmp.Or(blocking[i].name, blocking[i].id))
				spared = append(spared, s)
			}
		}
		blocking = spared
	}
}

// laterCopies returns the backups that only seem old enough for a restore in place. Each has the snapshot from which
// its volume was restored after the chosen time, at which the original may have had later data.
func (p *planner) laterCopies() map[*openapi.Backup]bool {
	if !p.InPlace || p.At.IsZero() {
		return nil
	}
	hasOriginal, all := map[string]bool{}, map[*openapi.Backup]bool{}
	for _, s := range p.all {
		for _, b := range s.backups {
			hasOriginal[b.Identity] = hasOriginal[b.Identity] || !isOfOrigin(b)
		}
	}
	for _, s := range p.all {
		b := s.backups[0]
		isLater := b.FirstBackupAt.IsZero() || b.FirstBackupAt.After(p.At)
		if isOfOrigin(b) && hasOriginal[b.Identity] && isLater && !p.At.Equal(b.TakenAt) {
			all[b] = true
		}
	}
	return all
}

// leaveGivenUp is for a time after a volume was restored from an earlier backup than its origin's last. The volume has
// never had the later ones. If the origin was a volume of this cluster, the user has given them up. A copy in another
// cluster may be a rehearsal's, which the user now brings up to date.
func (p *planner) leaveGivenUp(s *series) {
	last := s.newest()
	if !p.InPlace || s.copied == nil || last == nil || last.backup == s.copied || s.copiedAt.IsZero() ||
		p.At.Before(s.copiedAt) {
		return
	}
	wasReplaced := func(snapshot Snapshot) bool { return snapshot.isBeforeRestore() && !snapshot.Time.After(p.At) }
	if slices.ContainsFunc(p.byName[s.name].Snapshots, wasReplaced) {
		p.doubtOrigin(s, "it was restored in place before that time, perhaps from another backup than it gets now")
		return
	}
	kept := slices.IndexFunc(s.points, func(at *point) bool { return at.backup == s.copied })
	if kept < 0 || !slices.Contains(s.clusters, p.ClusterID) || !s.copiedAt.After(last.time) {
		p.doubtOrigin(s, "it was restored from the backup of %s, and has never had the backup that it gets",
			words.Time(s.copied.TakenAt))
		return
	}
	p.doubtOrigin(s, "it gets the backup from which it was restored, and none of its origin's later backups, until "+
		"%s, unless you name the time of such a backup", words.Time(last.time))
	points := s.points[:kept+1]
	s.points, s.bySnapshot, s.unreadable = nil, nil, nil
	for _, at := range points {
		s.addPoint(at)
	}
}

// warnOfGuestOfToday is for the disks that are in one group today, and were not at the moments that they get.
func (p *planner) warnOfGuestOfToday() {
	planned := where(p.all, func(s *series) bool { return s.isPlanned() && s.verdict.InPlace })
	byGroup := map[string][]*series{}
	for _, s := range planned {
		if v := p.byName[s.name]; v != nil && v.Protection.Together != "" {
			byGroup[v.Protection.Together] = append(byGroup[v.Protection.Together], s)
		}
	}
	for _, s := range planned {
		unfit := where(byGroup[cmp.Or(p.byName[s.name], &Volume{}).Protection.Together], func(o *series) bool {
			return o != s && p.areTogetherToday(s, o) && !slices.Contains(s.moment.members, o.key) && !o.getsMomentOf(s)
		})
		if len(unfit) > 0 {
			s.warn("its disk may not fit that of %s, which has joined its group since", words.List(namesOf(unfit)))
		}
	}
}

func (p *planner) areTogetherToday(s, o *series) bool {
	return AreTogether(p.byName[s.name], p.byName[o.name])
}

// guestOfToday returns the volumes in the group of the volume that has a series' name, also through third ones.
func (p *planner) guestOfToday(s *series) []*Volume {
	v := p.byName[s.name]
	if v == nil || v.Protection.Together == "" {
		return nil
	}
	namesakes := p.byGroup[v.Protection.Together]
	guest := slices.DeleteFunc(slices.Clone(namesakes), func(o *Volume) bool { return !AreTogether(v, o) })
	for i := 0; i < len(guest); i++ {
		for _, o := range namesakes {
			if AreTogether(guest[i], o) && !slices.Contains(guest, o) {
				guest = append(guest, o)
			}
		}
	}
	return guest
}

// AreTogether reports whether two volumes are in one group by their own owners and parties.
func AreTogether(v, theirs *Volume) bool {
	return v != nil && theirs != nil && v.Protection.Together != "" &&
		v.Protection.Together == theirs.Protection.Together && v.sharesParty(theirs)
}

// refuseSeveralGuests fails a choice by a group's name if several tenants have a guest of that name. The user can have
// meant only one of them, and the others would lose their disks or their roles.
func (p *planner) refuseSeveralGuests() {
	// The name may also be that of a former group, or of a primary's. No promotion means a volume that never followed.
	chosen := where(p.all, func(s *series) bool {
		v := cmp.Or(p.byName[s.name], &Volume{})
		return !s.isSkipped() && (v.ID != "" || len(s.backups) > 0) &&
			(p.Action != openapi.RecoveryPromote || v.Protection.Standby || v.Protection.Primary != nil)
	})
	if len(chosen) == 0 || !schedule.Choice(p.Of).IsOfGroup() {
		return
	}

	guest := []*series{chosen[0]}
	for i := 0; i < len(guest); i++ {
		guest = append(guest, where(chosen, func(o *series) bool {
			return !slices.Contains(guest, o) && (p.shareTenant(guest[i], o) || p.wereTogether(guest[i], o))
		})...)
	}
	if len(guest) == len(chosen) {
		return
	}
	others := where(chosen, func(o *series) bool { return !slices.Contains(guest, o) })
	const several = "%s and %s are in different owners' groups of that name"
	for _, s := range where(chosen, (*series).isOpen) {
		if p.SeveralOwners {
			s.warn(several, guest[0].name, others[0].name)
		} else {
			s.fail(ambiguous, several+": leave the other guests out with --except, or choose with --of-owner",
				guest[0].name, others[0].name)
		}
	}
}

// shareTenant reports whether two volumes have one owner, or a party in common. For one that is deleted, or
// in no group, each of its groups of clients counts.
func (p *planner) shareTenant(s, o *series) bool {
	volumeOf := func(s *series) *Volume {
		v := *cmp.Or(p.byName[s.name], &Volume{Owner: s.spec.Owner, Groups: s.spec.Groups})
		if v.Protection.Together == "" { // it has lost its parties with its group
			v.Protection.Parties = nil
		}
		return &v
	}
	return volumeOf(s).sharesParty(volumeOf(o))
}

// wereTogether reports whether a backup, or the record of a standby, has two volumes in one group.
func (p *planner) wereTogether(s, o *series) bool {
	if p.InPlace {
		return slices.Contains(p.membersOf(s), o) || slices.Contains(p.membersOf(o), s)
	}
	primary := s.volume.Protection.Primary
	if primary == nil || primary.Members == nil { // an older release has recorded no parties either
		return s.volume.Protection.Standby && s.volume.mayShareGroup(o.volume)
	}
	return s.hasRecordedMember(o)
}

// refuseParts fails a volume if the request leaves out another disk of either guest.
func (p *planner) refuseParts() {
	byName := map[string]*series{}
	for _, s := range p.all {
		if byName[s.name] == nil || !s.isSkipped() {
			byName[s.name] = s
		}
	}
	for _, s := range where(p.open(), func(s *series) bool { return s.verdict.JobID == "" && !p.Apart }) {
		lost := where(p.membersOf(s), func(o *series) bool { return o.verdict.Reason == namesake && !p.hasLeft(s, o) })
		if len(lost) > 0 && s.verdict.InPlace {
			s.fail(groupBlocked, "it was left alone, because %s of its group would get the backup of another volume",
				lost[0].name)
		}
		for _, v := range p.guestOfToday(s) {
			if v.WantsNoPolicy && byName[v.Name].lacksBackups() {
				continue
			}
			isExcepted := slices.Contains(p.Except, v.Name) || slices.Contains(p.Except, v.series())
			if o := byName[v.Name]; !isExcepted && (o == nil || o.isSkipped()) {
				s.fail(groupBlocked, "it is in group %s today, whose volume %s is not restored: choose that group, "+
					"too, or leave a volume out with --except", v.Protection.Together, v.Name)
			}
		}
	}
}

func (s *series) lacksBackups() bool { return s == nil || len(s.backups) == 0 }

// joinGuests gives all disks of a guest one group, so that a caller knows which to put back, or to leave alone, if one
// fails.
func (p *planner) joinGuests() {
	planned := where(p.all, (*series).isPlanned)
	byName := map[string]*series{}
	for _, s := range planned {
		byName[s.name] = s
	}
	joins := map[*series][]*series{}
	for _, s := range where(planned, func(*series) bool { return !p.Apart }) {
		joins[s] = where(p.membersOf(s), func(o *series) bool { return o.isPlanned() && !p.hasLeft(s, o) })
		for _, v := range p.guestOfToday(s) {
			if o := byName[v.Name]; o != nil {
				joins[s] = append(joins[s], o)
			}
		}
	}
	for _, s := range planned {
		g := &group{}
		for _, o := range append(joins[s], s) {
			g.add(o)
		}
	}
}

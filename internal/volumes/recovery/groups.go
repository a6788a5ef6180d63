package recovery

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// A standby gets its group from a backup, but the cluster may use that group's name for another guest. This file
// chooses the groups of new standbys, and of standbys whose primaries have moved.

// GroupOf returns the group for a standby. That is the group of its guest's other disks in this cluster, whose name may
// be from before a switch of sites. The first disk gets its primary's, with a suffix if another guest of this cluster
// has that name. volumes are the cluster's other volumes. One that an unfinished job makes a standby is no other guest
// yet: its job chooses its group at the end.
func GroupOf(primary *openapi.FollowedPrimary, volumes []Volume, jobs []openapi.Job) string {
	if primary.Together == "" || primary.ClusterID == "" || primary.Members == nil {
		return primary.Together
	}
	var ofMember, ofSite, spare string
	for i := range volumes {
		v := &volumes[i]
		together, isMember := v.Protection.Together, slices.Contains(*primary.Members, v.series())
		isOfSite := v.Protection.Primary != nil && v.Protection.Primary.ClusterID == primary.ClusterID
		switch {
		case v.IsDeleted():
		case isMember && IsGroupOf(together, primary):
			return together
		case isMember && v.staysInGroup(primary):
			ofMember = cmp.Or(ofMember, together)
		case isOfSite && IsGroupOf(together, primary):
			ofSite = cmp.Or(ofSite, together)
		case together == primary.Together && (v.Protection.Primary != nil || !v.becomesStandby(jobs)):
			spare = SpareName(primary.Together, primary.ClusterID)
		}
	}
	return cmp.Or(ofMember, ofSite, spare, primary.Together)
}

// staysInGroup reports whether the volume is a standby that need not move to follow the group of a mate's primary.
// Before it has followed that site, only the names tell.
func (v *Volume) staysInGroup(primary *openapi.FollowedPrimary) bool {
	has := &v.Protection
	if own := has.Primary; own != nil && own.ClusterID == primary.ClusterID {
		return has.Standby && own.Together == primary.Together && own.MovedFrom == nil
	}
	return has.Standby && groupSuffix.ReplaceAllString(has.Together, "") ==
		groupSuffix.ReplaceAllString(primary.Together, "")
}

// groupSuffix matches what [SpareName] adds.
var groupSuffix = regexp.MustCompile(`-[0-9a-f]{8}$`)

func (v *Volume) becomesStandby(jobs []openapi.Job) bool {
	return slices.ContainsFunc(jobs, func(job openapi.Job) bool {
		return job.Kind == openapi.JobRestore && job.Request.Standby && job.Volume == v.Name
	})
}

// MovedFrom returns the group from which a standby has yet to follow its primary, or nil. before and now are the
// standby's records of its primary, and together is its own group.
//
// A standby stays in a group that its user has chosen. After a switch of sites, the new primary's group may be a spare
// name or a choice of that site. So only a change since its promotion is a move, or the loss of all its former members.
func MovedFrom(before, now *openapi.FollowedPrimary, together string) *string {
	before = cmp.Or(before, &openapi.FollowedPrimary{ClusterID: now.ClusterID})
	pending := before.MovedFrom
	if IsGroupOf(together, before) { // the standby has made that move
		pending = nil
	}
	from := *cmp.Or(pending, &before.Together)
	former := &openapi.FollowedPrimary{Together: from, ClusterID: before.ClusterID}
	suffix := strings.TrimPrefix(groupSuffix.FindString(from), "-")
	isHome := suffix != "" && from == SpareName(together, suffix) // the primary has a spare name for our group
	if from == now.Together || (!IsGroupOf(together, former) && !isHome) {
		return nil
	}
	isRegrouped := now.PromotedIn != nil && *now.PromotedIn != now.Together
	if before.ClusterID != now.ClusterID && !isRegrouped && pending == nil && from != "" && now.Together != "" {
		members := listOf(before.Members)
		isMember := func(id string) bool { return slices.Contains(members, id) }
		if len(members) == 0 || slices.ContainsFunc(listOf(now.Members), isMember) {
			return nil
		}
	}
	return &from
}

// IsGroupOf reports whether a standby can have got its group from [GroupOf].
func IsGroupOf(together string, primary *openapi.FollowedPrimary) bool {
	return together == primary.Together || together == SpareName(primary.Together, primary.ClusterID)
}

// planGroups gives the new standbys their groups, also beside those that this plan creates.
func (p *planner) planGroups() {
	// Many tenants may use one name for their groups. Of the volumes that GroupOf can't tell apart, one is enough.
	byGroup, isNoted := map[string][]Volume{}, map[[2]string]bool{}
	note := func(v *Volume) {
		if key := [2]string{v.Protection.Together, v.recorded().ClusterID}; !isNoted[key] {
			isNoted[key], byGroup[key[0]] = true, append(byGroup[key[0]], *v)
		}
	}
	for i := range p.Facts.Volumes {
		v := &p.Facts.Volumes[i]
		if !v.IsDeleted() && (v.Protection.Primary != nil || !p.isBeingImported(v.Name)) {
			note(v)
		}
	}
	for _, d := range where(p.all, (*disk).isPlanned) {
		b := d.newest().backup
		if b.Together == "" {
			continue
		}
		primary := &openapi.FollowedPrimary{Together: b.Together, ClusterID: b.ClusterID, Members: b.Members}
		others := slices.Concat(byGroup[b.Together], byGroup[SpareName(b.Together, b.ClusterID)])
		for _, series := range listOf(b.Members) {
			if v := p.volumeOf(series); v != nil {
				others = append(others, *v)
			}
		}
		together := GroupOf(primary, others, p.Jobs)
		if together != b.Together {
			d.verdict.Together = together
			d.warn("its group is called %s here, because the name %s is taken", together, b.Together)
		}
		note(&Volume{ID: d.series, Protection: openapi.Protection{Together: together, Primary: primary}})
	}
}

// SpareName adds the beginning of an ID to the name of a volume or a group, if that name is taken.
func SpareName(name, id string) string {
	return fmt.Sprintf("%s-%.8s", words.Clip(name, maxSpareBase), id)
}

package backupcmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// selection says which backups a restore of many volumes takes.
type selection struct {
	choice schedule.Choice
	// at leaves out later backups, and after the volumes that have no later backup. Both may be zero.
	at, after time.Time
}

// series has the backups of one volume that a selection permits, the oldest first.
type series struct {
	backups  []openapi.Backup
	spec     openapi.VolumeSpec
	policies []openapi.Policy
	// volume is the cluster's volume of this series, or nil.
	volume *openapi.Volume
}

func (s *series) newest() openapi.Backup { return s.backups[len(s.backups)-1] }

// name returns the name that the volume has today, or else had at its newest backup.
func (s *series) name() string {
	if s.volume != nil {
		return s.volume.Name
	}
	return s.newest().Volume
}

// named returns the newest backup of a snapshot.
func (s *series) named(snapshot string) (openapi.Backup, bool) {
	return s.last(func(b openapi.Backup) bool { return b.Snapshot == snapshot })
}

// sharing returns the backup of the same moment as another volume's backup. After a split, two sites have snapshots of
// the same names.
func (s *series) sharing(other openapi.Backup) (openapi.Backup, bool) {
	return s.last(func(b openapi.Backup) bool { return b.Snapshot == other.Snapshot && b.ClusterID == other.ClusterID })
}

func (s *series) last(wanted func(openapi.Backup) bool) (openapi.Backup, bool) {
	for _, b := range slices.Backward(s.backups) {
		if wanted(b) {
			return b, true
		}
	}
	return openapi.Backup{}, false
}

// isSplit reports whether another site went on after the newest backup's writer had begun, and has not given way.
func (s *series) isSplit() bool {
	isOwn := func(b openapi.Backup) bool { return b.VolumeID == s.newest().VolumeID }
	first := s.backups[slices.IndexFunc(s.backups, isOwn)]
	other, ok := s.last(func(b openapi.Backup) bool { return !isOwn(b) })
	return ok && !other.Final && !other.TakenAt.Before(first.TakenAt)
}

// catalog has the series by their IDs.
type catalog map[string]*series

// newCatalog leaves out the backups whose manifests are damaged, and counts the series that have no other.
func newCatalog(all []openapi.Backup, volumes []openapi.Volume, at time.Time) (_ catalog, unreadable []string) {
	local := map[string]*openapi.Volume{}
	for i := range volumes {
		v := &volumes[i]
		local[v.VolumeID], local[cmp.Or(v.Protection, &openapi.Protection{}).Series] = v, v
	}
	c := catalog{}
	for _, b := range all {
		s := cmp.Or(c[b.Series], &series{})
		c[b.Series], s.volume = s, cmp.Or(s.volume, local[b.Series], local[b.VolumeID])
		if b.Spec != nil {
			s.spec, s.policies = *b.Spec, listOf(b.Policies)
		}
		if b.Volume != "" && (at.IsZero() || !b.TakenAt.After(at)) {
			s.backups = append(s.backups, b)
		}
	}
	for _, b := range all {
		isLost := b.Volume == "" && len(c[b.Series].backups) == 0 && (at.IsZero() || !b.TakenAt.After(at))
		if isLost && !slices.Contains(unreadable, b.Series) {
			unreadable = append(unreadable, b.Series)
		}
	}
	maps.DeleteFunc(c, func(_ string, s *series) bool { return len(s.backups) == 0 })
	return c, unreadable
}

// choose returns one series for each name, sorted by the names. Of several, it takes that with the newest backup: the
// others are of volumes that were deleted, or lost and restored. It warns if two were written at the same time.
func (c catalog) choose(want selection) (chosen []*series, warnings []string) {
	byName := map[string][]*series{}
	for _, id := range slices.Sorted(maps.Keys(c)) {
		s := c[id]
		isChosen := want.choice.Includes(s.spec.Together, s.spec.Owner, s.spec.Groups) &&
			s.newest().TakenAt.After(want.after)
		if isChosen && !strings.HasPrefix(s.name(), schedule.DeletedClaimPrefix) {
			byName[s.name()] = append(byName[s.name()], s)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		all := byName[name]
		slices.SortStableFunc(all, func(a, b *series) int {
			x, y := a.newest(), b.newest()
			return cmp.Or(y.TakenAt.Compare(x.TakenAt), compareBools(b.volume != nil, a.volume != nil))
		})
		if chosen = append(chosen, all[0]); all[0].isSplit() {
			warnings = append(warnings, fmt.Sprintf("two sites have written volume %s, and it gets the newest backup "+
				"of either: compare WRITER with `graven backup ls %[1]s`", name))
		}
		for _, other := range all[1:] {
			if b := other.newest(); b.TakenAt.After(all[0].backups[0].TakenAt) {
				warnings = append(warnings, fmt.Sprintf("another volume %s has backups until %s, and is left out: "+
					"`graven backup restore %s --to NAME` restores it", name, words.Time(b.TakenAt), b.Series))
			}
		}
	}
	return chosen, warnings
}

func compareBools(a, b bool) int {
	number := map[bool]int{true: 1}
	return number[a] - number[b]
}

// moment returns the newest backup of a series whose snapshot its whole group has backed up. If the restore of the
// group has begun with some snapshots, it prefers those. isCommon is false if the group has no such moment.
func (c catalog) moment(s *series, begun map[string]bool) (_ openapi.Backup, isCommon bool) {
	var common []openapi.Backup
	for _, b := range slices.Backward(s.backups) {
		if b.Final || c.isCommon(s, b) {
			common = append(common, b)
		}
	}
	if len(listOf(s.newest().Partners)) > 0 { // the members' backups of two sites can be listed in different orders
		slices.SortStableFunc(common, func(a, b openapi.Backup) int {
			return cmp.Or(b.TakenAt.Compare(a.TakenAt), cmp.Compare(a.ClusterID, b.ClusterID))
		})
	}
	if i := slices.IndexFunc(common, func(b openapi.Backup) bool { return begun[b.Snapshot] }); i >= 0 {
		return common[i], true
	}
	return append(common, s.newest())[0], len(common) > 0
}

// isCommon also asks for the partners of the partners, so that all members of a group decide alike while it changes.
// A partner without any backup has nothing to restore.
func (c catalog) isCommon(s *series, b openapi.Backup) bool {
	has := func(id string) bool {
		_, ok := cmp.Or(c[id], s).sharing(b)
		return ok
	}
	for _, id := range listOf(b.Partners) {
		theirs, ok := cmp.Or(c[id], s).sharing(b)
		if !ok || slices.ContainsFunc(listOf(theirs.Partners), func(id string) bool { return !has(id) }) {
			return false
		}
	}
	return true
}

// policiesOf returns the newest settings of the policies of some series, sorted by name.
func policiesOf(all []*series) (policies []openapi.Policy) {
	byAge, byName := slices.Clone(all), map[string]openapi.Policy{}
	slices.SortStableFunc(byAge, func(a, b *series) int { return a.newest().TakenAt.Compare(b.newest().TakenAt) })
	for _, s := range byAge {
		for _, p := range s.policies {
			byName[p.Name] = p
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		policies = append(policies, byName[name])
	}
	return policies
}

// listOf returns an optional list of a backup.
func listOf[T any](list *[]T) []T {
	if list == nil {
		return nil
	}
	return *list
}

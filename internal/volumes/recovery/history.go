package recovery

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// A volume and its promoted standbys write to one series, but not each of their backups is a state of the volume. A
// standby may have been promoted for a drill, and after a split one site gives its writes up. This file alone judges
// that: for plans, for restores of one volume, for standbys and for promotions.
//
// A *term* is one writer's backups up to its next demotion. It begins with a *handover* if the writer has followed
// another's final backup. Otherwise it is *forced*, and the target can't tell a failover from a drill until one of the
// two sites gives way.

// Here is what a cluster knows of a series.
type Here struct {
	// Volume is the cluster's volume of the series, or nil.
	Volume *Volume
	// StandbyIn is the cluster's ID if it makes a new standby.
	StandbyIn string
}

func seriesOf(all []openapi.Backup, v *Volume) *series {
	s := &series{volume: v}
	for i := range all {
		s.id, s.backups = all[i].Series, append(s.backups, &all[i])
		s.hasSeveralWriters = s.hasSeveralWriters || all[i].VolumeID != all[0].VolumeID
	}
	return s
}

// States returns the indexes of the backups of one series that are states of its volume.
func States(all []openapi.Backup, here Here) (indexes []int) {
	s := seriesOf(all, here.Volume)
	states := s.history(here.StandbyIn)
	for i, b := range s.backups {
		if slices.Contains(states, b) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// Contest describes the sites if a user may have meant another site's backup than one of the States, or returns "".
func Contest(all []openapi.Backup, here Here, i int) string {
	s := seriesOf(all, here.Volume)
	if states := s.history(here.StandbyIn); s.isContested(s.backups[i], states, time.Time{}) {
		return describeSites(states, time.Time{})
	}
	return ""
}

// GivenUp returns a warning if a site has discarded later backups than one of the States, and else "".
func GivenUp(all []openapi.Backup, here Here, i int) string {
	s := seriesOf(all, here.Volume)
	return s.givenUp(s.backups[i], time.Time{})
}

// Successor returns the index of the backup that a standby follows when its primary, or the standby itself, has given
// way: the newest state by another writer than own. It returns -1 if that writer has since handed over. If own itself
// gives way, former is the writer that it had followed before its promotion; else "".
func Successor(all []openapi.Backup, own, former string) int {
	s := seriesOf(all, nil)
	for _, i := range slices.Backward(States(all, Here{})) {
		if all[i].VolumeID == own || s.isOtherDrill(i, own, former) {
			continue
		}
		if s.hasHandedOver(i) {
			break
		}
		return i
	}
	return -1
}

// isOtherDrill reports whether a backup's writer must not take the place of own's former primary. That writer has been
// silent since own's promotion, or the former primary has gone on beside it.
func (s *series) isOtherDrill(i int, own, former string) bool {
	b, p := s.backups[i], s.lastOf(former)
	if p < 0 || b.VolumeID == former || b.PromotedAt.IsZero() || s.backups[p].Final || s.hasHandedOver(p) {
		return false
	}
	ours := s.lastOf(own)
	return s.backups[p].TakenAt.After(b.PromotedAt) || (ours >= 0 && b.TakenAt.Before(s.backups[ours].PromotedAt))
}

// lastOf returns the index of a writer's last backup, or -1.
func (s *series) lastOf(writer string) int {
	for i, b := range slices.Backward(s.backups) {
		if b.VolumeID == writer {
			return i
		}
	}
	return -1
}

// longestDrill is how long a writer may be alone in a series, and still count as a drill.
const longestDrill = 24 * time.Hour

// Fallback returns the index of the backup to which a series goes back if a writer discards its forced term now, or -1.
//
// That happens if no other site has made a backup since the writer's promotion. The writer may end a drill. But it may
// also yield to a third site, while its former primary is permanently lost, and then the series loses a whole term
// until that third site makes a backup. mayBeDrill says that the term is short enough for the former.
func Fallback(all []openapi.Backup, own, former string) (i int, mayBeDrill bool) {
	s := seriesOf(all, nil)
	i, ours := Successor(all, own, former), s.lastOf(own)
	if i < 0 || ours < 0 || all[ours].Discarded || all[ours].HandedOver || s.goesOnBeside(ours) {
		return -1, false
	}
	return i, all[ours].TakenAt.Sub(all[ours].PromotedAt) < longestDrill
}

// MayMarkDiscarded reports whether it is certain enough which backups a writer has given up, so that another target may
// keep that permanently. isShared says that another writer has backups there, so that a [Fallback] leaves some.
func MayMarkDiscarded(all []openapi.Backup, own string, isShared bool) bool {
	s := seriesOf(all, nil)
	ours := s.lastOf(own)
	return isShared || ours < 0 || s.goesOnBeside(ours)
}

// goesOnBeside reports whether another writer has made a backup since the promotion of a backup's volume, and has not
// given that up. It is true if the backup knows of no promotion.
func (s *series) goesOnBeside(i int) bool {
	own := s.backups[i]
	for j, b := range s.backups {
		if b.VolumeID != own.VolumeID && b.TakenAt.After(own.PromotedAt) && !s.isDiscarded(j) {
			return true
		}
	}
	return own.PromotedAt.IsZero()
}

// history returns the backups that are states of the volume. A new standby takes none of a former volume of its own
// cluster, such as a drill's, while another site may go on.
func (s *series) history(standbyIn string) []*openapi.Backup {
	discarded := make([]bool, len(s.backups))
	for i := range s.backups {
		discarded[i] = s.isDiscarded(i)
	}
	var all []*openapi.Backup
	for i, b := range s.backups {
		if !discarded[i] && !s.isBesidePrimary(i, discarded) {
			all = append(all, b)
		}
	}
	isOurs := func(b *openapi.Backup) bool { return b.ClusterID == standbyIn && s.forcedFrom(b) != nil }
	if standbyIn != "" && s.volume == nil {
		all = slices.DeleteFunc(all, isOurs)
	}
	return all
}

// HasHandedOver reports whether another writer has taken over in a planned switch since a backup.
func HasHandedOver(all []openapi.Backup, i int) bool { return seriesOf(all, nil).hasHandedOver(i) }

// hasHandedOver reports whether a later term has begun with a handover. The user may have deleted the final backup.
func (s *series) hasHandedOver(i int) bool {
	for j := i + 1; j < len(s.backups); j++ {
		later := s.backups[j]
		isSameTerm := func(b *openapi.Backup) bool {
			return b.VolumeID == later.VolumeID && b.Followed == later.Followed
		}
		isRival := later.Followed == s.backups[i].Followed // both have followed one final backup
		follows := (later.HandedOver && !isRival) || (s.backups[i].Final && later.Followed == s.backups[i].Identity)
		if follows && later.VolumeID != s.backups[i].VolumeID && !slices.ContainsFunc(s.backups[:i], isSameTerm) {
			return true
		}
	}
	return false
}

// lastOfOthers returns the index of the last backup, before an index, of another writer that had not given way then,
// or -1.
func (s *series) lastOfOthers(before int) int {
	seen := map[string]bool{s.backups[before].VolumeID: true}
	then := &series{stored: stored{backups: s.backups[:before+1]}}
	for j, b := range slices.Backward(s.backups[:before]) {
		if !seen[b.VolumeID] && !b.Final && !b.Discarded && !then.hasHandedOver(j) {
			return j
		}
		seen[b.VolumeID] = true
	}
	return -1
}

// forcedFrom returns the last backup of the writer beside which a backup's volume was promoted by force, unless that
// writer has given way. Backups of releases before 0.12.0 don't tell.
func (s *series) forcedFrom(b *openapi.Backup) *openapi.Backup {
	if b.Followed == "" || b.HandedOver || b.PromotedAt.IsZero() {
		return nil
	}
	other := s.lastOfOthers(slices.Index(s.backups, b))
	if other < 0 || s.hasHandedOver(other) {
		return nil
	}
	if end := s.backups[s.endOfTerm(other)]; end.Final || end.Discarded {
		return nil
	}
	return s.backups[other]
}

// ranBeside reports whether another writer's term has states before and after a backup.
func (s *series) ranBeside(b *openapi.Backup, states []*openapi.Backup) bool {
	i := slices.Index(s.backups, b)
	for j, other := range s.backups[:i] {
		if end := s.endOfTerm(j); other.VolumeID != b.VolumeID && end > i && slices.Contains(states, s.backups[end]) {
			return true
		}
	}
	return false
}

// givenUp returns a warning if a site has discarded backups between b and a time, which may be zero.
func (s *series) givenUp(b *openapi.Backup, at time.Time) string {
	isKnown := s.volume != nil && !s.volume.Protection.Standby
	for i, later := range slices.Backward(s.backups) {
		isNewer := later.TakenAt.After(b.TakenAt) && (at.IsZero() || !later.TakenAt.After(at))
		if isNewer && !isKnown && s.isDiscarded(i) {
			return fmt.Sprintf("its backups until %s are left out, because their site has given them up with "+
				"`demote --discard`", words.Time(later.TakenAt))
		}
	}
	return ""
}

// IsDiscarded reports whether a site has given up the writes of a backup. all has the backups of one series.
func IsDiscarded(all []openapi.Backup, i int) bool { return seriesOf(all, nil).isDiscarded(i) }

// endOfTerm returns the index of the last backup of a backup's term.
func (s *series) endOfTerm(i int) int {
	end := i
	for j := i + 1; j < len(s.backups) && !s.backups[end].Final; j++ {
		if s.backups[j].VolumeID != s.backups[i].VolumeID {
			continue
		}
		if s.backups[j].Followed != s.backups[i].Followed {
			break // it has been a standby between them, and the user has deleted the final backup
		}
		end = j
	}
	return end
}

// isDiscarded reports whether a backup's term has ended with `demote --discard`, and the backup is from after the
// split. What a volume has written before the split is the past of both sites. The split is where the term of the site
// that goes on has begun, or before all backups if that site has never been a standby.
func (s *series) isDiscarded(i int) bool {
	if s.backups[i].Discarded || !s.hasSeveralWriters {
		return s.backups[i].Discarded
	}
	end := s.endOfTerm(i)
	if !s.backups[end].Discarded {
		return false
	}
	other := s.survivorOf(end)
	if other < 0 {
		return false
	}
	if s.backups[other].Followed == "" {
		return true
	}
	for j, b := range s.backups[:other+1] {
		hasBegun := j < i || (!b.PromotedAt.IsZero() && b.PromotedAt.Before(s.backups[i].TakenAt))
		if hasBegun && b.VolumeID == s.backups[other].VolumeID && s.endOfTerm(j) >= other {
			return true
		}
	}
	return false
}

// survivorOf returns the index of a backup of the term to which a discarded final backup has given way, or -1. That is
// the next backup of another writer, unless that writer has become a primary only later. A site that was promoted by
// force may have made no backup yet, and then none of its earlier terms stands in for it.
func (s *series) survivorOf(end int) int {
	final := s.backups[end]
	for j := end + 1; j < len(s.backups); j++ {
		if b := s.backups[j]; b.VolumeID != final.VolumeID {
			if b.PromotedAt.After(final.TakenAt) {
				break
			}
			return j
		}
	}
	return s.lastOfOthers(end)
}

// promotedAt returns the time of the volume's last promotion, or zero if no snapshot tells.
func (v *Volume) promotedAt() time.Time {
	for _, snapshot := range slices.Backward(v.Snapshots) {
		if strings.HasPrefix(snapshot.Name, Promoted) && !imported.Is(snapshot.ID) {
			return snapshot.Time
		}
	}
	return time.Time{}
}

// isAfterPromotion reports whether a backup is from the present term of the cluster's primary. That term has begun
// after a time, which may be zero.
func (s *series) isAfterPromotion(i int, after time.Time) bool {
	has := &s.volume.Protection
	if at := s.volume.promotedAt(); at.After(after) {
		return s.backups[i].TakenAt.After(at)
	}
	if has.Followed == "" {
		return s.volume.ID == s.id // it has never been a standby
	}
	followed := slices.IndexFunc(s.backups, func(b *openapi.Backup) bool { return b.Identity == has.Followed })
	return followed >= 0 && followed < i
}

// isBesidePrimary reports whether another writer has made a backup while the cluster's primary had not handed over. In
// an earlier term, that shows in that the primary has followed nothing during the other writer's term.
func (s *series) isBesidePrimary(i int, discarded []bool) bool {
	v := s.volume
	if v == nil || v.Protection.Standby || s.backups[i].VolumeID == v.ID {
		return false
	}
	var before, after *openapi.Backup
	end := s.endOfTerm(i)
	for j, b := range s.backups {
		switch {
		case b.VolumeID != v.ID, discarded[j]:
		case j < i:
			before = b
		case j > end && after == nil && !b.Final:
			after = b
		}
	}
	if before == nil {
		return s.isAfterPromotion(i, time.Time{})
	}
	if before.Final {
		return v.Protection.Followed != "" && s.isAfterPromotion(i, before.TakenAt)
	}
	if before.Identity == "" { // the list lacks what was followed
		return v.Protection.Followed == ""
	}

	if after != nil {
		return after.Followed == before.Followed
	}
	return v.Protection.Followed == before.Followed
}

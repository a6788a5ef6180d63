package recovery

import (
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/openapi"
)

// A volume and its promoted standbys write to one series, but not each of their backups is a state of the volume. A
// standby may have been promoted for a drill, and after a split one site gives its writes up. A term is one writer's
// backups up to its next demotion.

// history returns the backups that are states of the volume.
func (s *series) history() []*openapi.Backup {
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
	return all
}

// IsDiscarded reports whether a site has given up the writes of a backup. all has the backups of one series.
func IsDiscarded(all []openapi.Backup, i int) bool {
	s := &series{}
	for j := range all {
		s.backups = append(s.backups, &all[j])
		s.hasSeveralWriters = s.hasSeveralWriters || all[j].VolumeID != all[0].VolumeID
	}
	return s.isDiscarded(i)
}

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
	if !s.hasSeveralWriters {
		return false
	}
	end := s.endOfTerm(i)
	if !s.backups[end].Discarded {
		return false
	}
	other := s.survivorOf(end)
	if other < 0 || i == end {
		return i == end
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
// the next backup of another writer, unless that writer has become a primary only later.
func (s *series) survivorOf(end int) int {
	final, last := s.backups[end], -1
	for j, b := range s.backups {
		switch {
		case b.VolumeID == final.VolumeID:
		case j < end:
			last = j
		case b.PromotedAt.After(final.TakenAt):
			return last
		default:
			return j
		}
	}
	return last
}

// isAfterPromotion reports whether a backup is from the present term of the cluster's primary. That term has begun
// after a time, which may be zero.
func (s *series) isAfterPromotion(i int, after time.Time) bool {
	has := &s.volume.Protection
	for _, snapshot := range slices.Backward(s.volume.Snapshots) {
		if strings.HasPrefix(snapshot.Name, Promoted) && !imported.Is(snapshot.ID) && snapshot.Time.After(after) {
			return s.backups[i].TakenAt.After(snapshot.Time)
		}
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
	if before.Identity == "" { // an older agent has made the list, which lacks what was followed
		return v.Protection.Followed == ""
	}

	if after != nil {
		return after.Followed == before.Followed
	}
	return v.Protection.Followed == before.Followed
}

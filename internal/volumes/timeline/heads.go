package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// Series has backups of one disk, the oldest first.
type Series []*openapi.Backup

// Of returns the backups of one series.
func Of(backups []openapi.Backup) Series {
	s := make(Series, len(backups))
	for i := range backups {
		s[i] = &backups[i]
	}
	return s
}

// Last returns the newest backup that is wanted, or nil.
func (s Series) Last(wanted func(*openapi.Backup) bool) *openapi.Backup {
	for _, b := range slices.Backward(s) {
		if wanted(b) {
			return b
		}
	}
	return nil
}

// Newest returns a writer's newest backup, or nil.
func (s Series) Newest(writer string) *openapi.Backup {
	return s.Last(func(b *openapi.Backup) bool { return b.VolumeID == writer })
}

// Tops returns the newest backup of each writer, the newest first.
func (s Series) Tops() (tops Series) {
	for _, b := range slices.Backward(s) {
		if tops.Newest(b.VolumeID) == nil {
			tops = append(tops, b)
		}
	}
	return tops
}

// Heads returns the tops that are not over.
func (s Series) Heads() Series { return slices.DeleteFunc(s.Tops(), s.isOver) }

// isOver also reads an end from the successor's backups, because the successor stores that end after its first backup,
// and earlier releases store none.
func (s Series) isOver(top *openapi.Backup) bool {
	if top.Ended {
		return true
	}
	hasBegun := map[[2]string]bool{} // the timelines that are older than top
	for _, b := range s {
		line := [2]string{b.VolumeID, b.Followed}
		switch {
		case b.VolumeID == top.VolumeID, b.Followed == "":
		case b.Followed == top.Identity && (b.TookOver || (top.Final && (b.HandedOver || b.Moment == ""))):
			return true
		case b.Number < top.Number:
			hasBegun[line] = true
		case b.Moment == "" && b.HandedOver && b.SourceID == top.VolumeID && !hasBegun[line]:
			return true // the user has deleted the final backup
		}
	}
	return false
}

// Past returns the states that a disk has had up to a backup, the oldest first. Each timeline goes back to its fork.
func (s Series) Past(at *openapi.Backup) (past Series) {
	isSeen := map[*openapi.Backup]bool{}
	for at != nil && !isSeen[at] {
		known := at // unlike the others, its manifest may be damaged
		for _, b := range slices.Backward(s[:slices.Index(s, at)+1]) {
			if b.VolumeID != at.VolumeID {
				continue
			}
			if known.Snapshot == "" {
				known = b
			}
			if b.DiscardNumber != at.DiscardNumber || (b.Snapshot != "" && b.Followed != known.Followed) {
				break
			}
			isSeen[b], past = true, append(past, b)
		}
		at = s.forkOf(known, past[len(past)-1])
	}
	slices.Reverse(past)
	return past
}

// forkOf returns the fork of a backup's timeline, whose oldest backup is first. If the target lacks the fork, the
// backup before it takes its place.
func (s Series) forkOf(b, first *openapi.Backup) *openapi.Backup {
	return cmp.Or(s.Followed(b.VolumeID, b.Followed), s.Last(func(o *openapi.Backup) bool {
		return o.VolumeID == b.SourceID && (o.Number <= b.ForkNumber || (b.HandedOver && o.Number < first.Number))
	}))
}

// Followed returns the backup with an identity that a writer has got from another one, or nil.
func (s Series) Followed(writer, identity string) *openapi.Backup {
	isIt := func(b *openapi.Backup) bool { return identity != "" && b.Identity == identity && b.VolumeID != writer }
	if i := slices.IndexFunc(s, isIt); i >= 0 {
		return s[i]
	}
	return nil
}

// OfCluster returns the head of a cluster whose ID begins with a text, or nil. Only if the series has no head does a
// cluster count whose timeline is over.
func (s Series) OfCluster(prefix string) *openapi.Backup {
	sites := s.Heads()
	if len(sites) == 0 {
		sites = s.Tops()
	}
	return sites.FirstOf(prefix)
}

// FirstOf returns the first backup of a cluster whose ID begins with a text, or nil.
func (s Series) FirstOf(prefix string) *openapi.Backup {
	if i := slices.IndexFunc(s,
		func(b *openapi.Backup) bool { return strings.HasPrefix(b.ClusterID, prefix) }); i >= 0 {
		return s[i]
	}
	return nil
}

// DescribeSplit names the sites between which a user must choose, with their last writes.
func (s Series) DescribeSplit() string {
	text, sites := "several sites have written it", s.Heads()
	if len(sites) < 2 {
		text, sites = "each site that has written it has given way, or its successor's backups are deleted", s.Tops()
	}
	return text + " (" + Describe(sites) + ")"
}

// Describe names the sites of some backups.
func Describe(sites Series) string {
	var texts []string
	for _, b := range sites {
		texts = append(texts, fmt.Sprintf("cluster %.8s until %s, in %s@%s", cmp.Or(b.ClusterID, "unknown"),
			words.Time(b.TakenAt), b.Series, b.BackupID))
	}
	return strings.Join(texts, "; ")
}

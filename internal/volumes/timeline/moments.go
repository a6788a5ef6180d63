package timeline

import (
	"slices"
	"strings"

	"github.com/gravenio/graven/openapi"
)

// The names of the snapshots that a change of roles takes begin with these words.
const (
	Demoted  = "demoted:"
	Promoted = "promoted:"
)

// Alone is the moment of a disk that has changed its role without the rest of its guest. Each disk then has a snapshot
// of its own, as in all switches of earlier releases. The guest is stopped, so its disks' last steps fit together.
const Alone = "alone"

// IsOfSwitch reports whether a change of roles has taken a snapshot.
func IsOfSwitch(snapshot string) bool {
	return strings.HasPrefix(snapshot, Demoted) || strings.HasPrefix(snapshot, Promoted)
}

// Point is a state that a disk can get.
type Point struct {
	// Moment is the same for the points that fit together, unless it is Alone.
	Moment string
	// Step is the same for the last points of disks that have changed their role alike, and else "".
	Step string
	// Partners are the series of the other disks of the moment.
	Partners []string
}

// Points returns a point for each backup of a disk's past.
func (s Series) Points() []Point {
	points, isLast := make([]Point, len(s)), true
	for i, b := range slices.Backward(s) {
		p := &points[i]
		if p.Moment = MomentOf(b); b.Partners != nil {
			p.Partners = *b.Partners
		}
		if isLast = isLast && IsOfSwitch(b.Snapshot); isLast {
			p.Step = map[bool]string{true: Demoted, false: Promoted}[b.Final] + b.ClusterID
		}
		isLast = isLast && !b.Final
	}
	return points
}

// MomentOf also has an answer for the backups of earlier releases.
func MomentOf(b *openapi.Backup) string {
	switch {
	case b.Moment != "":
		return b.Moment
	case IsOfSwitch(b.Snapshot):
		return Alone
	}
	return Named(b.ClusterID, b.Snapshot)
}

// Named returns the moment of a snapshot whose name no other snapshot of its cluster's guest has had.
func Named(cluster, snapshot string) string { return snapshot + "/" + cluster }

// Disks has the points of some disks by their series, the oldest first. Nothing waits for a disk that it lacks.
type Disks struct {
	points   map[string][]Point
	byMoment map[[2]string]int
}

// Add adds a disk. Without points, it keeps each moment that lists it from being whole.
func (d *Disks) Add(series string, points []Point) {
	if d.points == nil {
		d.points, d.byMoment = map[string][]Point{}, map[[2]string]int{}
	}
	d.points[series] = points
	for i, p := range points {
		if p.Moment != Alone {
			d.byMoment[[2]string{series, p.Moment}] = i
		}
	}
}

// Counterpart returns the index of a disk's point that fits another disk's point, or -1.
func (d *Disks) Counterpart(series string, theirs Point) int {
	if i, has := d.byMoment[[2]string{series, theirs.Moment}]; has {
		return i
	}
	for i, p := range slices.Backward(d.points[series]) {
		if p.Step == "" {
			break
		}
		if p.Step == theirs.Step && (p.Moment == Alone || theirs.Moment == Alone) {
			return i
		}
	}
	return -1
}

// Newest returns the index of a disk's newest point of which each partner has a counterpart, or -1.
//
// So each partner gets the same moment, or a later one that no longer lists this disk. A disk that was deleted, or has
// left its guest, thus gets its last point, and holds no other disk back.
func (d *Disks) Newest(series string) int {
	for i, p := range slices.Backward(d.points[series]) {
		if d.isWhole(p, map[string]bool{series: true}) {
			return i
		}
	}
	return -1
}

// isWhole also asks the counterparts, since a guest can change between the backups of one moment.
func (d *Disks) isWhole(p Point, isSeen map[string]bool) bool {
	for _, series := range p.Partners {
		theirs, counts := d.points[series]
		if !counts || isSeen[series] {
			continue
		}
		isSeen[series] = true
		if i := d.Counterpart(series, p); i < 0 || !d.isWhole(theirs[i], isSeen) {
			return false
		}
	}
	return true
}

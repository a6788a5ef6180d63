package store

import (
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
)

// returnGraces is for how many grace times no optional move takes a part back to a disk that it has
// left: six hours by default. Balance, locality and evictions each see only the fills of the moment.
const returnGraces = 36

// departure is a disk from which the control plane has moved a copy. Only the view remembers it.
type departure struct {
	diskID string
	at     time.Time
}

// noteDepartures is called before each change of a set, and so also when a moving copy is removed.
func (t *tables) noteDepartures(id string, set *schema.CopySetRecord) {
	for i := range set.Copies {
		c := &set.Copies[i]
		if o := t.copyMoves[c.CopyID]; o != nil && o.Reason != ReasonRequested || t.isLeaving(c) {
			recent := slices.DeleteFunc(t.departures[id], func(d departure) bool { return d.diskID == c.DiskID || !t.isRecent(d) })
			t.departures[id] = append(recent, departure{c.DiskID, time.Now()})
		}
	}
}

func (t *tables) isRecent(d departure) bool {
	return time.Since(d.at) < returnGraces*time.Duration(t.planner.Limits.GraceSeconds)*time.Second
}

// optionalHints returns the hints for a move that may as well not happen.
func (t *tables) optionalHints(volumeID string, set *schema.CopySetRecord, unreachable []string) placementHints {
	w := placementHints{exclude: slices.Clip(unreachable)}
	for _, d := range t.departures[setID(volumeID, set.PartID)] {
		if t.isRecent(d) {
			w.exclude = append(w.exclude, t.diskOwners[d.diskID])
		}
	}
	return w
}

// optionalMove returns the ID of a part's volume if the part needs a further copy only for a move that may
// as well not happen; otherwise "". Such a copy must not make its disk nearly full, or it would be evicted.
func (t *tables) optionalMove(set *schema.CopySetRecord) (volumeID string) {
	if a := t.account(set); a.IsDegraded() || len(set.Copies) != set.Wanted() {
		return ""
	}
	for i := range set.Copies {
		c := &set.Copies[i]
		state, _, row := t.stateAndRow(c)
		switch o := t.copyMoves[c.CopyID]; {
		case state == CopyOK:
		case row.placeable.Draining, guestsRoom(&row.rec.Disk) < leastPartRoom:
			return ""
		case o != nil && !isForBalance(o):
			return ""
		default:
			volumeID = t.reported(c).VolumeID
		}
	}
	return volumeID
}

package copies

import (
	"slices"
	"time"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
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
func (t *Table) noteDepartures(id string, set *schema.CopySetRecord) {
	for i := range set.Copies {
		c := &set.Copies[i]
		if o := t.CopyMoves[c.CopyID]; o != nil && o.Reason != view.ReasonRequested || t.isLeaving(c) {
			recent := slices.DeleteFunc(t.departures[id], func(d departure) bool { return d.diskID == c.DiskID || !t.isRecent(d) })
			t.departures[id] = append(recent, departure{c.DiskID, time.Now()})
		}
	}
}

func (t *Table) isRecent(d departure) bool {
	return time.Since(d.at) < returnGraces*time.Duration(t.Planner.Limits.GraceSeconds)*time.Second
}

// optionalHints returns the hints for a move that may as well not happen.
func (t *Table) optionalHints(volumeID string, set *schema.CopySetRecord, unreachable []string) PlacementHints {
	w := PlacementHints{Exclude: slices.Clip(unreachable)}
	for _, d := range t.departures[setID(volumeID, set.PartID)] {
		if t.isRecent(d) {
			w.Exclude = append(w.Exclude, t.diskOwners[d.diskID])
		}
	}
	return w
}

// optionalMove returns the ID of a part's volume if the part needs a further copy only for a move that may
// as well not happen; otherwise "". Such a copy must not make its disk nearly full, or it would be evicted.
func (t *Table) optionalMove(set *schema.CopySetRecord) (volumeID string) {
	if a := t.account(set); a.IsDegraded() || len(set.Copies) != set.Wanted() {
		return ""
	}
	for i := range set.Copies {
		c := &set.Copies[i]
		state, _, row := t.stateAndRow(c)
		switch o := t.CopyMoves[c.CopyID]; {
		case state == CopyOK:
		case row.Placeable.Draining, guestsRoom(&row.Rec.Disk) < LeastPartRoom:
			return ""
		case o != nil && !isForBalance(o):
			return ""
		default:
			volumeID = t.reported(c).VolumeID
		}
	}
	return volumeID
}

package store

import (
	"slices"

	"github.com/gravenio/graven/store/internal/balance"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/planner"
)

const (
	// stayGraces is how many grace times a volume must be served on a host before a copy follows: an hour by default.
	stayGraces = 6
	// scansPerGrace is how often the volumes' hosts are checked within the grace time.
	scansPerGrace = 10
)

// locality moves copies to the hosts of their gateways.
type locality struct {
	since   map[stay]planner.Duration // nil before the first scan
	scanned planner.Duration          // the time of the last scan
}

// stay is a volume that is served on a host.
type stay struct{ volumeID, host string }

// plan returns the moves to start.
func (y *locality) plan(t *tables, bins []balance.Bin, l balance.Limits, now planner.Duration) (moves []balance.Move) {
	if y.since != nil && now-y.scanned < l.Delay/scansPerGrace {
		return nil
	}
	before, disksOn := y.since, map[string][]string{}
	y.since, y.scanned = map[stay]planner.Duration{}, now
	for _, b := range bins {
		disksOn[t.hostOf(b.ID)] = append(disksOn[t.hostOf(b.ID)], b.ID)
	}
	a, unreachable := balance.NewAttraction(bins, l.Tolerance), t.unreachableDisks()
	for _, id := range t.volumeNames.Values() {
		s := stay{id, t.remoteGatewayHost(id)}
		if s.host == "" {
			continue
		}
		since, known := before[s]
		if !known {
			since = now
		}
		if y.since[s] = since; now-since >= stayGraces*l.Delay && len(moves) < l.Moves {
			for _, set := range t.setsOf(id) {
				if m, ok := t.attract(a, s, set, disksOn[s.host], unreachable); ok {
					moves = append(moves, m)
					break
				}
			}
		}
	}
	return moves
}

// remoteGatewayHost returns the host of a volume's gateway if that host should get a copy; otherwise "".
func (t *tables) remoteGatewayHost(volumeID string) string {
	set, l := t.sets[volumeID], t.logOfVolume(volumeID)
	if set == nil || set.NoLocality || l == nil || l.writer == nil || l.writer.rec.Name != gatewayName {
		return ""
	}
	if !set.IsSpread() && t.hasCopyOn(set, l.writer.rec.Host) {
		return ""
	}
	return l.writer.rec.Host
}

func (t *tables) hasCopyOn(set *schema.CopySetRecord, host string) bool {
	return slices.ContainsFunc(t.holdersOf(set), func(id string) bool { return t.hostOf(id) == host })
}

// attract returns the move of one of a part's copies to one of the targets.
func (t *tables) attract(a *balance.Attraction, s stay, set *schema.CopySetRecord, targets, unreachable []string) (balance.Move, bool) {
	if t.hasCopyOn(set, s.host) {
		return balance.Move{}, false
	}
	for _, c := range set.Copies {
		if t.tasks[copyMoveID(c.CopyID)] != nil { // a move has failed, or was cancelled
			return balance.Move{}, false
		}
	}
	holders, r := t.holdersOf(set), t.requestExcluding(set, 1, t.optionalHints(s.volumeID, set, unreachable))
	for _, to := range targets {
		if !t.takesMovedCopy(to, r) || set.IsSpread() && t.widening(set, "", to) > 0 || t.whyImmovable(s.volumeID, set) != "" {
			continue
		}
		if from, ok := a.Take(holders, r.ReplicaBytes, to); ok {
			return balance.Move{Item: set.Copies[slices.Index(holders, from)].CopyID, Owner: s.volumeID, From: from, To: to, Reason: planner.Locality}, true
		}
	}
	return balance.Move{}, false
}

// hostOf returns the host of a disk or a daemon. A daemon without that label counts as a host of its own.
func (t *tables) hostOf(disk string) string {
	daemonID := daemonOfDisk(disk)
	if d := t.daemons[daemonID]; d != nil && d.rec != nil && d.rec.Labels["host"] != "" {
		return d.rec.Labels["host"]
	}
	return daemonID
}

package copies

import (
	"slices"

	"github.com/gravenio/graven/store/internal/balance"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

const (
	// StayGraces is how many grace times a volume must be served on a host before a copy follows: an hour by default.
	StayGraces = 6
	// scansPerGrace is how often the volumes' hosts are checked within the grace time.
	scansPerGrace = 10
)

// Locality moves copies to the hosts of their gateways.
type Locality struct {
	since   map[stay]planner.Duration // nil before the first scan
	scanned planner.Duration          // the time of the last scan
}

// stay is a volume that is served on a host.
type stay struct{ volumeID, host string }

// Plan returns the moves to start.
func (y *Locality) Plan(t *Table, bins []balance.Bin, l balance.Limits, now planner.Duration) (moves []balance.Move) {
	if y.since != nil && now-y.scanned < l.Delay/scansPerGrace {
		return nil
	}
	before, disksOn := y.since, map[string][]string{}
	y.since, y.scanned = map[stay]planner.Duration{}, now
	for _, b := range bins {
		disksOn[t.HostOf(b.ID)] = append(disksOn[t.HostOf(b.ID)], b.ID)
	}
	a, unreachable := balance.NewAttraction(bins, l.Tolerance), t.unreachableDisks()
	for _, id := range t.VolumeNames.Values() {
		s := stay{id, t.remoteGatewayHost(id)}
		if s.host == "" {
			continue
		}
		since, known := before[s]
		if !known {
			since = now
		}
		if y.since[s] = since; now-since >= StayGraces*l.Delay && len(moves) < l.Moves {
			for _, set := range t.SetsOf(id) {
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
func (t *Table) remoteGatewayHost(volumeID string) string {
	set, l := t.Sets[volumeID], t.LogOfVolume(volumeID)
	if set == nil || set.NoLocality || l == nil || l.Writer == nil || l.Writer.Rec.Name != view.GatewayName {
		return ""
	}
	if !set.IsSpread() && t.hasCopyOn(set, l.Writer.Rec.Host) {
		return ""
	}
	return l.Writer.Rec.Host
}

func (t *Table) hasCopyOn(set *schema.CopySetRecord, host string) bool {
	return slices.ContainsFunc(t.HoldersOf(set), func(id string) bool { return t.HostOf(id) == host })
}

// attract returns the move of one of a part's copies to one of the targets.
func (t *Table) attract(
	a *balance.Attraction, s stay, set *schema.CopySetRecord, targets, unreachable []string,
) (balance.Move, bool) {
	if t.hasCopyOn(set, s.host) {
		return balance.Move{}, false
	}
	for _, c := range set.Copies {
		if t.Tasks[CopyMoveID(c.CopyID)] != nil { // a move has failed, or was cancelled
			return balance.Move{}, false
		}
	}
	holders, r := t.HoldersOf(set), t.RequestExcluding(set, 1, t.optionalHints(s.volumeID, set, unreachable))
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

// HostOf returns the host of a disk or a daemon. A daemon without that label counts as a host of its own.
func (t *Table) HostOf(disk string) string {
	daemonID := DaemonOfDisk(disk)
	if d := t.Daemons[daemonID]; d != nil && d.Rec != nil && d.Rec.Labels["host"] != "" {
		return d.Rec.Labels["host"]
	}
	return daemonID
}

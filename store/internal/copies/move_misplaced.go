package copies

import (
	"maps"
	"slices"

	"github.com/gravenio/graven/store/internal/balance"
	"github.com/gravenio/graven/store/internal/planner"
	"github.com/gravenio/graven/store/internal/redundancy"
	"github.com/gravenio/graven/store/internal/schema"
)

// Misplacements moves the copies that share a failure domain, or whose daemon lacks a required label. It waits
// for the grace time, since an operator changes the labels of several hosts one after the other.
type Misplacements struct {
	since   map[string]planner.Duration // by set ID: when it was found, or last tried; nil before the first scan
	scanned planner.Duration            // the time of the last scan

	suspects suspects
}

// Plan returns the moves to start. Each disk is the target of one move at a time.
func (p *Misplacements) Plan(t *Table, l *planner.Limits, now planner.Duration) (moves []balance.Move) {
	if p.since == nil || now-p.scanned >= l.Grace/scansPerGrace {
		p.scan(t, now)
	}
	var targets []string
	for _, o := range t.CopyMoves {
		targets = append(targets, o.To)
	}
	for _, id := range slices.Sorted(maps.Keys(p.since)) {
		set := t.Sets[id]
		if len(targets) >= l.Cluster {
			break
		}
		if now-p.since[id] < l.Grace || set == nil || t.whyImmovable(volumeOfSet(id), set) != "" ||
			slices.ContainsFunc(t.HoldersOf(set), t.diskInMaintenance) {
			continue
		}
		m, err := t.correction(set, targets)
		if err == nil && m.Item != "" {
			m.Owner = volumeOfSet(id)
			moves, targets = append(moves, m), append(targets, m.To)
		} else if len(targets) == 0 { // no disk fits: try again with the next scan
			p.since[id] = now - l.Grace + l.Grace/scansPerGrace
		}
	}
	return moves
}

func (p *Misplacements) scan(t *Table, now planner.Duration) {
	before := p.since
	p.since, p.scanned = map[string]planner.Duration{}, now
	for id := range p.suspects.update(t) {
		if t.account(t.Sets[id]).Misplaced == 0 { // also while the copy moves, so a move that has failed waits again
			continue
		}
		since, known := before[id]
		if !known {
			since = now
		}
		p.since[id] = since
	}
}

// suspects are the parts that would have a misplaced copy if all their copies were available. Only a change of a disk's
// owner, labels or parts can add one, so a scan need not examine the parts of the other disks.
type suspects struct {
	disks map[string]examinedDisk // by disk ID
	sets  map[string]bool
}

type examinedDisk struct {
	name     string
	labels   map[string]string
	arrivals uint64
}

// update returns the IDs of the suspect sets.
func (s *suspects) update(t *Table) map[string]bool {
	before, changed := s.disks, s.sets
	s.disks, s.sets = make(map[string]examinedDisk, len(before)), map[string]bool{}
	if changed == nil {
		changed = map[string]bool{}
	}
	for diskID, name := range t.diskOwners {
		was, is := before[diskID], examinedDisk{name, t.Disks[name].Placeable.Labels, t.arrivals[diskID]}
		if s.disks[diskID] = is; was.name != is.name || was.arrivals != is.arrivals || !maps.Equal(was.labels, is.labels) {
			maps.Copy(changed, t.OnDisk[diskID])
		}
	}
	for id := range changed {
		if set := t.Sets[id]; set != nil && t.isSuspect(set) {
			s.sets[id] = true
		}
	}
	return s.sets
}

func (t *Table) isSuspect(set *schema.CopySetRecord) bool {
	var few [MaxCopies]redundancy.Copy
	facts := few[:0]
	for i := range set.Copies {
		if row := t.Disks[t.diskOwners[set.Copies[i].DiskID]]; row != nil {
			facts = append(facts, redundancy.Copy{Disk: &row.Placeable, Available: true})
		}
	}
	return redundancy.Of(rulesOf(set), facts).Misplaced != 0
}

// correction returns the move of one of a part's misplaced copies, without its Owner. The error is a NoDiskError.
func (t *Table) correction(set *schema.CopySetRecord, busy []string) (m balance.Move, err error) {
	a, rules, facts := t.account(set), rulesOf(set), t.factsOf(nil, set, nil)
	for i := range set.Copies {
		if !a.Misplaced.Has(i) {
			continue
		}
		var to []string
		if to, err = t.place(set, 1, PlacementHints{replacing: facts[i].Disk.ID, Exclude: busy}); err != nil {
			continue
		}
		m = balance.Move{Item: set.Copies[i].CopyID, From: facts[i].Disk.ID, To: to[0], Reason: planner.FailureDomain}
		if rules.MissingLabel(&facts[i]) != "" {
			m.Reason = planner.Label
		}
		return m, nil
	}
	return m, err
}

package copies

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/store/internal/redundancy"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
	"github.com/gravenio/graven/store/placement"
)

// Redundancy is what the cluster's volumes and logs lack in safety.
type Redundancy struct {
	// Weak are the degraded volumes, sorted by title.
	Weak []WeakCopies
	// Misplaced are the logs with a replica that breaks a rule of placement, sorted by ID.
	Misplaced []MisplacedReplica
	// Stuck has an entry for each draining disk with a copy that no other disk can take, sorted by disk.
	Stuck []StuckDrain
	// NeededHost says what would stop if a certain host went down, apart from the degraded volumes;
	// "" if any one host may go down.
	NeededHost string
}

// WeakCopies is a degraded volume: too few of its copies count. See [VolumeCopy.Counts].
type WeakCopies struct {
	VolumeID string
	// Title names the volume, which may have been deleted before its clones.
	Title string
	// Name and LogID identify the volume and its log; "" for a deleted volume.
	Name, LogID string
	Served      bool
	Copies      []VolumeCopy
	Wanted      int
	// Known says whether any copy is known to be complete. After a restore of etcd, a gateway has
	// to find out.
	Known bool
	// NoDisk says why no further copy can be placed; "" if a copy can be placed, or is being
	// rebuilt.
	NoDisk string
	// Clones are the clones that also depend on these copies.
	Clones []Dependent
}

// MisplacedReplica is a replica in the failure domain of another replica, or on a daemon without a
// label that its log requires.
type MisplacedReplica struct {
	Log           view.Log
	DaemonID, Why string
}

// StuckDrain is a draining disk, one of the volumes that can't leave it, and why.
type StuckDrain struct{ Disk, Title, NoDisk string }

// AtHand reports whether the copy is available.
func (c *VolumeCopy) AtHand() bool { return c.State == CopyOK || c.State == CopyDraining }

// WeakCopies returns the degraded volumes of [View.Redundancy].
func (v *View) WeakCopies() []WeakCopies { return v.Redundancy().Weak }

// Redundancy examines all copies and replicas.
func (v *View) Redundancy() Redundancy {
	v.RLock()
	defer v.RUnlock()
	s := redundancySurvey{t: v.t, unreachable: v.t.unreachableDisks(), weak: map[string]bool{}, stuck: map[string]StuckDrain{}}
	for id, set := range v.t.Sets {
		s.addPart(volumeOfSet(id), set)
	}
	for id, l := range v.t.Logs {
		s.addLog(id, l)
	}
	return s.result()
}

// redundancySurvey collects a Redundancy. Of several findings of one kind it keeps that with the lowest ID, so that
// the text stays the same from one status to the next.
type redundancySurvey struct {
	t           *Table
	unreachable []string
	out         Redundancy
	weak        map[string]bool       // by volume ID
	stuck       map[string]StuckDrain // by disk
	neededBy    string                // the volume or the log that out.NeededHost is about
}

func (s *redundancySurvey) addPart(volumeID string, set *schema.CopySetRecord) {
	var few [MaxCopies]redundancy.Copy
	facts := s.t.factsOf(few[:0], set, s.unreachable)
	a := redundancy.Of(rulesOf(set), facts)
	if a.Going != 0 && a.Staying.Len() < set.Wanted() {
		s.addDrains(volumeID, set, facts)
	}
	switch {
	case a.IsDegraded():
		if s.t.needsCopies(volumeID) {
			s.weak[volumeID] = true
		}
	case a.OnOneHost < 0 && set.MinCopies < set.Wanted(), !s.keeps(volumeID), !s.t.needsCopies(volumeID):
	case a.OnOneHost >= 0:
		s.needs(volumeID, "host %s has the only usable copies of %s", s.t.HostOf(facts[a.OnOneHost].Disk.ID),
			s.t.TitleOfVolume(volumeID))
	case s.t.Volumes[volumeID] != nil:
		if host := s.t.irreplaceableHost(set); host != "" {
			s.needs(volumeID, "writes to %s would wait without host %s: it must have %d copies, and no other disk can take one",
				s.t.TitleOfVolume(volumeID), host, set.MinCopies)
		}
	}
}

// irreplaceableHost returns the host of a copy for which no other host has a disk, or "".
func (t *Table) irreplaceableHost(set *schema.CopySetRecord) string {
	for _, on := range t.HoldersOf(set) {
		w := PlacementHints{replacing: on}
		for {
			to, err := t.place(set, 1, w)
			if err != nil {
				return t.HostOf(on)
			}
			if t.HostOf(to[0]) != t.HostOf(on) {
				break
			}
			w.Exclude = append(w.Exclude, t.disksOf[DaemonOfDisk(to[0])]...)
		}
	}
	return ""
}

func (s *redundancySurvey) addDrains(volumeID string, set *schema.CopySetRecord, facts []redundancy.Copy) {
	for i := range facts {
		if !facts[i].Available || !facts[i].Disk.Draining {
			continue
		}
		disk, title := facts[i].Disk.ID, s.t.TitleOfVolume(volumeID)
		if known, ok := s.stuck[disk]; ok && known.Title <= title {
			continue
		}
		if _, err := s.t.place(set, 1, PlacementHints{}); err != nil {
			s.stuck[disk] = StuckDrain{Disk: disk, Title: title, NoDisk: err.Error()}
		}
	}
}

// addLog looks only at where the replicas are. [Log.Copies] says which are complete.
func (s *redundancySurvey) addLog(id string, l *view.LogRow) {
	var daemons [view.MaxReplicas + 1]placement.Daemon
	var few [view.MaxReplicas + 1]redundancy.Copy
	facts := few[:0]
	for _, r := range l.Rec.Replicas {
		if d := s.t.Daemons[r.DaemonID]; d != nil && d.Rec != nil && r.State != schema.ReplicaLearner &&
			len(facts) < len(few) {
			daemons[len(facts)] = placement.Daemon{ID: r.DaemonID, Labels: d.Rec.Labels}
			facts = append(facts, redundancy.Copy{Disk: &daemons[len(facts)], Available: true, Complete: true})
		}
	}
	rules := redundancy.Rules{
		Wanted: len(facts), FailureDomain: placement.FailureDomain(l.Rec.Placement.FailureDomain),
		Labels: l.Rec.Placement.Labels,
	}
	a := redundancy.Of(rules, facts)
	for i := range facts {
		if a.Misplaced.Has(i) {
			s.out.Misplaced = append(s.out.Misplaced, MisplacedReplica{
				Log: s.t.Log(id, l), DaemonID: daemons[i].ID, Why: whyMisplaced(&rules, facts, &a, i),
			})
			break
		}
	}
	if !s.keeps(id) {
		return
	}
	if i, left := redundancy.WithoutBusiestHost(facts); i >= 0 && left < max(l.Rec.AckQuorum, l.Rec.OpenQuorum()) {
		title := "log " + l.Rec.Name
		if name := s.t.VolumeNameOf(id, l.Rec.Name); name != "" {
			title = "the log of volume " + name
		}
		s.needs(id, "%s would have too few replicas without host %s", title, s.t.HostOf(daemons[i].ID))
	}
}

func (s *redundancySurvey) keeps(id string) bool { return s.neededBy == "" || id < s.neededBy }

func (s *redundancySurvey) needs(id, format string, args ...any) {
	s.neededBy, s.out.NeededHost = id, fmt.Sprintf(format, args...)
}

func (s *redundancySurvey) result() Redundancy {
	for id := range s.weak {
		s.out.Weak = append(s.out.Weak, s.t.weakCopies(id))
	}
	s.t.addDependents(s.out.Weak)
	slices.SortFunc(s.out.Weak, func(a, b WeakCopies) int {
		return cmp.Or(cmp.Compare(a.Title, b.Title), cmp.Compare(a.VolumeID, b.VolumeID))
	})
	slices.SortFunc(s.out.Misplaced, func(a, b MisplacedReplica) int { return cmp.Compare(a.Log.LogID, b.Log.LogID) })
	for _, disk := range slices.Sorted(maps.Keys(s.stuck)) {
		s.out.Stuck = append(s.out.Stuck, s.stuck[disk])
	}
	return s.out
}

// weakCopies describes a degraded volume by its weakest part.
func (t *Table) weakCopies(volumeID string) WeakCopies {
	set := t.weakestSet(volumeID)
	weak := WeakCopies{
		VolumeID: volumeID, Title: t.TitleOfVolume(volumeID), Wanted: set.Wanted(), Known: set.CompleteCopies() > 0,
		Copies: t.PublicCopies(volumeID, set),
	}
	if l := t.LogOfVolume(volumeID); l != nil {
		rec := t.Volumes[volumeID].Rec
		weak.Name, weak.LogID, weak.Served = rec.Name, rec.LogID, t.IsServed(volumeID)
	}
	var err error
	switch a := t.account(set); {
	case slices.ContainsFunc(weak.Copies, func(c VolumeCopy) bool { return c.State == CopyOK && !c.Complete }):
	case a.Misplaced != 0 && a.Whole.Len() == len(set.Copies):
		_, err = t.correction(set, nil)
	default:
		_, err = t.place(set, 1, PlacementHints{})
	}
	if err != nil {
		weak.NoDisk = err.Error()
	}
	return weak
}

package backup

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/openapi"
)

// content numbers the writes. A disk holds its last one, and has all before it.
type content int

// truth judges the model. It sees the disks and the users' commands, and no record, end or header.
type truth struct {
	m       *model
	parents []content
	writers []*modelVolume
	// ranWith has the contents that one site has had at one time.
	ranWith map[[2]content]bool
	// beside has the series that the site of a write had. A guest that runs without a disk fits any past of that disk.
	beside map[content][]string
	// saved has the backups in the first target by their objects, and moments the snapshots taken with each snapshot.
	saved   map[string]savedBackup
	moments map[string][]string
	// excused has the writes that a user has given up, and discarded those that no site may get unasked.
	excused, discarded map[content]bool
	// began has the contents with which primaries have begun. handedOver counts the demotions that a promotion may use.
	began      map[content]bool
	handedOver map[content]int
	sawSplit   map[*modelVolume]bool
	// forgot has the series of which a site has lost records. Their planned switches may meet two primaries.
	forgot   map[string]bool
	commands map[*modelSite]*command
	hasRun   map[*modelSite]bool
	// rehearsals has the series of the volumes that were restored beside their origins, until a user decides.
	rehearsals map[*modelVolume]string

	fault   string
	faultAt int
	counts  map[string]int
}

type savedBackup struct {
	series, identity string
	holds            content
}

// command has what was true when a command began.
type command struct {
	saved                       map[string]savedBackup
	discarded                   map[content]bool
	isForced, isChosen, isBlind bool
	sawSplit                    map[*modelVolume]bool
}

func newTruth(m *model, counts map[string]int) *truth {
	return &truth{
		m: m, parents: []content{0}, writers: []*modelVolume{nil}, ranWith: map[[2]content]bool{},
		saved: map[string]savedBackup{}, moments: map[string][]string{}, excused: map[content]bool{},
		discarded: map[content]bool{}, began: map[content]bool{}, handedOver: map[content]int{},
		sawSplit: map[*modelVolume]bool{}, forgot: map[string]bool{}, commands: map[*modelSite]*command{},
		counts: counts, beside: map[content][]string{},
		hasRun: map[*modelSite]bool{}, rehearsals: map[*modelVolume]string{},
	}
}

func (t *truth) expect(holds bool, layout string, args ...any) {
	if !holds && t.fault == "" {
		for _, b := range Listed(t.m.backups()) {
			t.m.say("the target has %s %d by %s of %d, %.9s, ended: %v", b.Volume, b.Number, b.ClusterID,
				t.of(b.Identity),
				b.Snapshot, b.Ended)
		}
		t.fault, t.faultAt = fmt.Sprintf(layout, args...), len(t.m.story)
	}
}

func (t *truth) leadsTo(past, c content) bool {
	return c == past || (c > past && t.leadsTo(past, t.parents[c]))
}

func (t *truth) of(identity string) content {
	return content(t.m.world.truth[identity].size / cellSize)
}

func (t *truth) write(v *modelVolume) {
	t.parents, t.writers = append(t.parents, v.holds()), append(t.writers, v)
	v.disk.size = uint64(len(t.parents)-1) * cellSize
	t.hasRun[v.site] = true
	for _, o := range v.site.volumes {
		t.beside[v.holds()] = append(t.beside[v.holds()], o.series())
	}
	t.m.say("%s writes %d to %s in %s", v.site.cluster, v.holds(), v.name, v.record.Together)
	t.runs(v)
}

func (t *truth) runs(v *modelVolume) {
	for _, o := range v.site.volumes {
		for c := o.holds(); c != 0; c = t.parents[c] { // any past of another guest's disk will do
			t.ranWith[[2]content{v.holds(), c}], t.ranWith[[2]content{c, v.holds()}] = true, true
			if o.record.Together == v.record.Together {
				break
			}
		}
	}
}

func (t *truth) took(group []*modelVolume) {
	var all []string
	for _, v := range group {
		all = append(all, v.snapshots[len(v.snapshots)-1].identity())
	}
	for _, identity := range all {
		t.moments[identity] = all
	}
}

func (t *truth) saves(marker string) {
	parts := strings.Split(marker, "/")
	r, _ := parseRun(parts[1], parts[2])
	t.saved[r.object()] = savedBackup{r.series, r.identity, t.of(r.identity)}
	if c := t.of(r.identity); t.writers[c].id != r.volumeID { // an interrupted promotion has begun with it, too
		t.began[c] = true
		delete(t.discarded, c)
	}
}

func (t *truth) removed(b *Backup) {
	delete(t.saved, b.object())
	t.decides(b.series)
}

// decides notes that a user may have ended a split.
func (t *truth) decides(series string) {
	maps.DeleteFunc(t.rehearsals, func(_ *modelVolume, of string) bool { return of == series })
	for v := range t.sawSplit {
		t.sawSplit[v] = t.sawSplit[v] && v.series() != series
	}
}

// counting returns what the whole backups of a series hold, unless the user has given that up or deleted it.
func (t *truth) counting(saved map[string]savedBackup, series string) (all []content) {
	exists := map[string]bool{}
	for object, b := range saved {
		_, exists[b.identity] = t.saved[object]
	}
	for _, b := range saved {
		mates := t.moments[b.identity]
		isWhole := len(mates) > 0 &&
			!slices.ContainsFunc(mates, func(identity string) bool { return !exists[identity] })
		if b.series == series && isWhole && !t.excused[b.holds] {
			all = append(all, b.holds)
		}
	}
	return all
}

func (t *truth) failedToReach(s *modelSite) {
	if c := t.commands[s]; c != nil {
		c.isBlind = true
	}
}

func (t *truth) forgets(s *modelSite) {
	for _, v := range s.volumes {
		t.forgot[v.series()], t.sawSplit[v] = true, false
	}
}

func (t *truth) ask(s *modelSite, isChosen bool) *command {
	c := &command{
		saved: maps.Clone(t.saved), discarded: maps.Clone(t.discarded), isChosen: isChosen,
		sawSplit: maps.Clone(t.sawSplit),
	}
	t.commands[s] = c
	return c
}

// chooses is a user's decision against all other sites.
func (t *truth) chooses(series string) {
	for c, v := range t.writers {
		if v != nil && v.series() == series {
			t.excused[content(c)] = true
		}
	}
	t.decides(series)
}

func (t *truth) givesUp(volumes []*modelVolume) {
	for _, v := range volumes {
		for c := content(wholeDisk(v).size / cellSize); c != 0; c = t.parents[c] {
			t.excused[c] = true
		}
		for c, writer := range t.writers {
			t.excused[content(c)] = t.excused[content(c)] || writer == v
		}
		t.decides(v.series())
	}
}

// wholeDisk returns a volume's disk without an unfinished import.
func wholeDisk(v *modelVolume) *disk {
	if v.marked != nil {
		return v.marked
	}
	return v.disk
}

// gaveUp marks the volume's own writes with which no other primary has begun.
func (t *truth) gaveUp(v *modelVolume) {
	isTaken := func(c content) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(t.began)), func(o content) bool { return t.leadsTo(c, o) })
	}
	for c := v.holds(); t.writers[c] == v && !isTaken(c); c = t.parents[c] {
		t.discarded[c] = true
	}
}

func (t *truth) imported(v *modelVolume, had content) {
	t.m.say("%s imports %d to %s", v.site.cluster, v.holds(), v.name)
	c := t.commands[v.site]
	t.expect((c != nil && c.isChosen) || t.excused[had] || had == 0 || t.leadsTo(had, v.holds()),
		"an import of %d drops the write %d, which nobody has given up", v.holds(), had)
	isUnasked := (c == nil || !c.isChosen) && had != 0 && t.writers[had] != t.writers[v.holds()]
	t.expect(!isUnasked || t.rehearsals[t.writers[v.holds()]] == "", "a standby follows a rehearsal")
	t.counts["imports"]++
}

// looking notes whether a standby must have seen a split, once its job has read the target.
func (t *truth) looking(s *modelSite, group []*modelVolume, target string) (after func()) {
	c := t.ask(s, false)
	return func() {
		for _, v := range group {
			all := t.counting(c.saved, v.series())
			isSplit := slices.ContainsFunc(all, func(one content) bool { return !t.leadsTo(one, slices.Max(all)) })
			if target == "t" && !c.isBlind && !s.job.isKilled && (v.record.Split != "" || len(group) == 1) {
				t.sawSplit[v] = isSplit
			}
		}
	}
}

func (t *truth) promoting(s *modelSite, volumes []*modelVolume, isForced bool, f Failover) (after func()) {
	c := t.ask(s, f.OfCluster != "")
	c.isForced, c.isBlind = isForced, isForced && len(f.Targets) == 0
	for _, v := range volumes {
		if c.isChosen {
			t.chooses(v.series())
		}
	}
	return func() {
		promoted := slices.DeleteFunc(slices.Clone(volumes), func(v *modelVolume) bool { return v.record.Standby })
		if len(promoted) < len(volumes) {
			return
		}
		for _, v := range promoted {
			if c.isChosen {
				t.chooses(v.series())
			}
		}
		t.wantFit(promoted)
	}
}

// changedRole judges the disk of a new primary.
func (t *truth) changedRole(v *modelVolume) {
	holds, c := v.holds(), t.commands[v.site]
	t.m.say("%s has %s with %d as a standby: %v", v.site.cluster, v.name, holds, v.record.Standby)
	if v.record.Discard {
		t.givesUp([]*modelVolume{v})
	}
	if v.record.Standby {
		if v.record.Series == "" || t.began[holds] || t.writers[holds] == v {
			t.handedOver[holds]++
		}
		return
	}

	t.expect(holds != 0 && v.marked == nil, "a primary has half a disk")
	if !c.isForced {
		t.handedOver[holds]--
		t.counts["switches"]++
		t.expect(t.handedOver[holds] >= 0 ||
			t.forgot[v.series()], "a planned switch loses writes, or makes two primaries")
	} else {
		t.counts["failovers"]++
	}
	t.judge(c, v, v.series(), holds)
}

func (t *truth) restores(c *command, v *modelVolume, verdict openapi.Verdict, takesOver bool) {
	t.m.say("%s restores %d to %s; ends until %d", v.site.cluster, v.holds(), v.name, verdict.EndsUntil)
	t.counts["restores"]++
	hasMate := len(v.site.volumes) > 1 // an earlier run has chosen the moment
	t.judge(&command{saved: c.saved, discarded: c.discarded, isChosen: c.isChosen || hasMate}, v, verdict.Series,
		v.holds())
	if !takesOver && !c.isChosen && verdict.Backup.ClusterID != v.site.cluster {
		t.rehearsals[v] = verdict.Series
	}
	if verdict.EndsUntil > 0 && (c.isChosen || hasMate) {
		t.chooses(verdict.Series)
	}
}

// judge is for a disk that a user gets as a primary.
func (t *truth) judge(c *command, v *modelVolume, series string, holds content) {
	if !c.isChosen {
		t.expect(!c.isBlind || !c.sawSplit[v] || !t.sawSplit[v], "a site ignores a split that it has seen")
		t.expect(v.record.Standby || c.isBlind || t.rehearsals[t.writers[holds]] == "" || t.writers[holds] == v ||
			v.record.Series != "", "a restore gets a rehearsal's writes")
		t.expect(c.isBlind || !c.discarded[holds] || !t.discarded[holds], "the guest has the discarded write %d", holds)
		for _, other := range t.counting(c.saved, series) {
			t.expect(c.isBlind ||
				t.leadsTo(other, holds), "%s has %d, and lacks the backup of %d", v.name, holds, other)
		}
	}
	for _, b := range t.saved { // a failover gives up what is in no whole moment
		if b.series == series && !c.isBlind && !slices.Contains(t.counting(t.saved, series), b.holds) {
			t.excused[b.holds] = t.excused[b.holds] || !t.leadsTo(b.holds, holds)
		}
	}
	for past := holds; past != 0; past = t.parents[past] {
		delete(t.discarded, past)
	}
	t.began[holds], t.sawSplit[v] = true, false
}

func (t *truth) wantFit(guest []*modelVolume) {
	var all []content
	for _, v := range guest {
		all = append(all, v.holds())
	}
	t.wantTogether(all)
	for _, v := range guest {
		t.runs(v)
	}
}

func (t *truth) wantTogether(all []content) {
	for _, a := range all {
		for _, b := range all {
			t.expect(a == b ||
				t.ranWith[[2]content{a, b}], "a guest has the disks %v, which never existed together", all)
		}
	}
}

func (t *truth) drills(volumes []*modelVolume, verdicts []openapi.Verdict) error {
	var all []content
	for i, v := range volumes {
		t.expect(verdicts[i].Volume == recovery.DrillName(v.name), "a drill changes the standby %s", v.name)
		all = append(all, t.of(v.snapshots.named(verdicts[i].Snapshot).identity()))
	}
	t.counts["drills"]++
	t.wantTogether(all)
	return nil
}

func (t *truth) goesBack(at time.Time) func([]*modelVolume, []openapi.Verdict) error {
	return func(volumes []*modelVolume, verdicts []openapi.Verdict) error {
		var all []content
		for i, v := range volumes {
			b := verdicts[i].Backup
			if !verdicts[i].WithoutGroup {
				all = append(all, t.of(b.Identity))
			}
			t.expect(!b.TakenAt.After(at), "--at gives a later disk")
			t.expect(v == nil || t.forgot[b.Series] || t.leadsTo(t.of(b.Identity), v.holds()),
				"--at gives %s the disk %d, which it never had", b.Volume, t.of(b.Identity))
		}
		t.counts["restores in place"]++
		t.wantTogether(all)
		return nil
	}
}

// wantRestoredTogether also counts the disks that an interrupted restore has left, while their guest has not run.
func (t *truth) wantRestoredTogether(restored []*modelVolume) {
	if len(restored) == 0 {
		return
	}
	var all []content
	for _, v := range restored[0].site.group(restored[0]) {
		isAsRestored := v.record.Followed != "" && !v.record.Standby && t.of(v.record.Followed) == v.holds()
		if slices.Contains(restored, v) || (isAsRestored && !t.hasRun[v.site]) {
			all = append(all, t.of(v.record.Followed))
		}
	}
	t.wantTogether(all)
	for _, v := range restored {
		t.runs(v)
	}
}

package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/mutate"
	"github.com/gravenio/graven/test/testseed"
)

// TestSim plans restores, interrupted restores and failovers for random histories. The checker takes groups and names
// from the history itself, and shares no code with the planner.
func TestSim(t *testing.T) {
	t.Parallel()
	worlds, seen := 2000, map[string]int{}
	if testing.Short() {
		worlds = 200
	}
	for seed := range mutate.Seeds(testseed.New(t), worlds) {
		c := &checker{t: t, world: newWorld(seed), seed: seed, seen: seen}
		c.restore("aaaa")
		c.failOver()
		c.restore("cccc")
	}
	t.Log(seen)
	for _, reason := range []string{GroupMoment, leftGroup, tooYoung, largeStep, ambiguous} {
		if seen[reason] == 0 && seen[newest] > 500 {
			t.Errorf("no world has a verdict with the reason %s", reason)
		}
	}
}

type checker struct {
	*world
	t    *testing.T
	seed uint64
	seen map[string]int

	request  *Request
	last     int // the last night that the request permits
	verdicts map[string]openapi.Verdict
}

func (c *checker) want(holds bool, d *volume, promise string) {
	if holds {
		return
	}
	var all strings.Builder
	for _, o := range c.disks {
		v := c.verdicts[o.id]
		fmt.Fprintf(&all, "%v\n\t%s %s %s: %s\n", *o, v.Volume, v.State, v.Snapshot, v.Detail)
	}
	c.t.Fatalf("seed %d: violated for %s: %s\n%+v\n%s", c.seed, d.id, promise, *c.request, &all)
}

func (c *checker) plan(f *Facts) {
	plan, err := Plan(c.request, f)
	if err := cmp.Or(Check(c.request), err); err != nil {
		c.t.Fatalf("seed %d: %+v: %v", c.seed, *c.request, err)
	}
	if other, _ := Plan(c.request, c.shuffled(f)); outcomes(other) != outcomes(plan) {
		c.t.Fatalf("seed %d: violated: the order of the facts changes nothing\n%+v\n%s\n%s", c.seed, *c.request,
			outcomes(plan), outcomes(other))
	}
	c.verdicts = map[string]openapi.Verdict{}
	names := map[string]bool{}
	for _, v := range plan.Items {
		_, isSecond := c.verdicts[v.Series]
		c.want(!isSecond && v.State != "" && v.Reason != "" && v.Detail != "", &volume{id: v.Series},
			"it has one verdict")
		c.verdicts[v.Series] = v
		if c.seen[v.Reason]++; v.State == openapi.VerdictPlanned {
			c.want(!names[v.Volume], &volume{id: v.Series}, "no two volumes get one name")
			names[v.Volume] = true
		}
	}
}

func (c *checker) is(d *volume, state openapi.VerdictState) bool {
	return c.verdicts[d.id].State == state
}

// nightOf returns the night that a planned disk gets, or 0.
func (c *checker) nightOf(d *volume) int {
	if !c.is(d, openapi.VerdictPlanned) {
		return 0
	}
	return c.verdicts[d.id].TakenAt.Day()
}

func (c *checker) permitted(d *volume) []int {
	return slices.DeleteFunc(slices.Clone(d.backedUp), func(n int) bool { return n > c.last })
}

func (c *checker) isExcepted(d *volume) bool { return slices.Contains(c.request.Except, d.id) }

// counted returns the members that can have a moment at all.
func (c *checker) counted(d *volume, n int) []*volume {
	return slices.DeleteFunc(c.membersAt(d, n), func(o *volume) bool {
		return c.request.Apart || c.isExcepted(o) || len(c.permitted(o)) == 0
	})
}

// best returns the last night in which a disk and its whole guest have backups, or 0. A standby knows only the guest
// of its last night, so that guest needs the backups, too. The same holds for a member that has gone to another guest.
func (c *checker) best(d *volume) int {
	for _, n := range slices.Backward(c.permitted(d)) {
		guest := c.counted(d, n)
		if c.request.Force {
			for _, o := range c.counted(d, n) {
				if last := slices.Max(o.backedUp); o.groups[last] != o.groups[n] {
					guest = append(guest, c.counted(o, last)...)
				}
			}
			guest = append(guest, c.counted(d, slices.Max(d.backedUp))...)
		}
		if !slices.ContainsFunc(guest, func(o *volume) bool { return !slices.Contains(o.backedUp, n) }) {
			return n
		}
	}
	return 0
}

// checkAge is for a planned disk.
func (c *checker) checkAge(d *volume) {
	n, own := c.nightOf(d), c.permitted(d)
	c.want(slices.Contains(own, n), d, "it gets a permitted backup")
	isKnown := !c.request.Force || c.best(d) == own[len(own)-1] // a standby records only its last moment
	lacksDisk := slices.ContainsFunc(c.membersAt(d, c.best(d)), func(o *volume) bool {
		return len(c.permitted(o)) == 0 && !c.isExcepted(o)
	})
	c.want(n >= c.best(d) || !isKnown || lacksDisk, d, "it gets no older moment than its group needs")
	c.want(own[len(own)-1]-n <= 1 || c.request.MaxStepBackSeconds > 0, d, "a large step back needs consent")
}

func (c *checker) drawRequest(r Request) {
	c.request, c.last = &r, c.nights
	r.Of, r.Apart = []string{"all", "all", "group:vm1"}[c.IntN(3)], c.IntN(15) == 0
	if c.IntN(2) == 0 {
		r.MaxStepBackSeconds = 30 * 86400
	}
	known := c.where(func(d *volume) bool { return d.cluster == "aaaa" && len(d.backedUp) > 0 })
	if len(known) > 0 && c.IntN(5) == 0 {
		r.Except = []string{known[c.IntN(len(known))].id}
	}
}

// restore plans in the cluster aaaa, or in a new one.
func (c *checker) restore(cluster string) {
	c.drawRequest(Request{Action: openapi.RecoveryRestore, Target: "offsite"})
	r, f := c.request, c.facts(cluster)
	if r.InPlace = cluster == "aaaa" && c.IntN(4) > 0; r.InPlace || c.IntN(3) == 0 {
		c.last = 1 + c.IntN(c.nights)
		r.At = night(c.last).Add(time.Hour)
	}
	if slices.ContainsFunc(f.Backups, func(b openapi.Backup) bool { return b.ClusterID == "aaaa" }) && c.IntN(2) == 0 {
		r.OfCluster = "aa"
	}
	c.plan(f)

	for _, d := range c.disks {
		isLocal := d.cluster == cluster && !d.isDeleted
		v, has := c.verdicts[d.id]
		c.want(has || len(d.backedUp) == 0, d, "each volume in the target has a verdict")
		if isLocal && r.InPlace && !c.isExcepted(d) && (r.Of == "all" || d.group == "vm1") {
			isNamed := slices.ContainsFunc(c.disks, func(o *volume) bool {
				return c.verdicts[o.id].Volume == d.name && c.is(o, openapi.VerdictFailed)
			})
			c.want(c.is(d, openapi.VerdictPlanned) || isNamed, d, "a volume is restored in place, or fails")
		}
		if v.State == openapi.VerdictSkipped {
			c.checkSkipped(d, cluster)
		}
		if v.State == openapi.VerdictPlanned {
			c.checkAge(d)
			c.checkName(d, cluster)
			c.checkGuest(d, cluster)
		}
	}
	if cluster == "cccc" {
		c.interrupt(f)
	}
}

func (c *checker) checkSkipped(d *volume, cluster string) {
	v, own := c.verdicts[d.id], c.permitted(d)
	isServed := slices.ContainsFunc(c.disks, func(o *volume) bool {
		keepsName := (c.verdicts[o.id].Reason == NotChosen && (o.cluster == d.cluster || o.cluster == cluster)) ||
			(c.isExcepted(o) && !o.isDeleted && o.cluster == cluster)
		return o != d && c.verdicts[o.id].Volume == v.Volume && (!c.is(o, openapi.VerdictSkipped) || keepsName)
	})
	switch v.Reason {
	case excepted:
		c.want(c.isExcepted(d), d, "only the user makes exceptions")
	case NotChosen:
		wasInGroup := len(own) > 0 && d.groups[max(c.best(d), own[0])] == "vm1" && d.groups[own[len(own)-1]] == "vm1"
		wasInGroup = wasInGroup && (!c.request.InPlace || d.isDeleted || d.group == "vm1")
		c.want(len(d.backedUp) == 0 || (c.request.Of != "all" && !wasInGroup), d, "a chosen volume is not skipped")
	case otherCluster:
		c.want(len(c.where(func(o *volume) bool { return o.cluster != d.cluster })) > 0, d, "another cluster exists")
	default:
		isForeign := slices.ContainsFunc(c.disks, func(o *volume) bool {
			return c.verdicts[o.id].Volume == v.Volume && c.verdicts[o.id].Reason == otherCluster
		})
		isMate := slices.ContainsFunc(c.disks, func(o *volume) bool {
			return c.verdicts[o.id].Volume == v.Volume && strings.Contains(c.verdicts[o.id].Detail, "has lost its name")
		})
		c.want(v.Reason == namesake && (isServed || isForeign || isMate), d,
			"a skipped volume's name has another verdict")
	}
}

func (c *checker) checkName(d *volume, cluster string) {
	v := c.verdicts[d.id]
	for _, o := range c.living(cluster) {
		c.want(o.name != v.Volume || (o == d && v.InPlace), d, "an existing volume gets only its own backups")
	}
	if c.isOld { // such backups may not name their clusters
		return
	}
	for _, o := range c.living(cluster) {
		joinsGuest := d.cluster != cluster && o.group != "" && o.group == d.groups[d.backedUp[len(d.backedUp)-1]]
		c.want(!joinsGuest || len(o.backedUp) == 0, d, "no disk of another cluster joins a guest")
	}
	c.want(c.request.OfCluster == "" || d.cluster == "aaaa", d, "only the chosen cluster's volumes are restored")
	for _, o := range c.where(func(o *volume) bool { return o.cluster == d.cluster && len(c.permitted(o)) > 0 }) {
		isLater := c.verdicts[o.id].Volume == v.Volume && slices.Max(c.permitted(o)) > slices.Max(c.permitted(d))
		c.want(!isLater || v.InPlace || !c.is(o, openapi.VerdictSkipped) || c.verdicts[o.id].Reason != namesake, d,
			"a deleted disk does not take the name of its successor")
	}
	for _, o := range c.disks {
		isRival := o.cluster != d.cluster && c.verdicts[o.id].Volume == v.Volume && c.verdicts[o.id].Reason != NotChosen
		isChosen := d.cluster == cluster || c.request.OfCluster != "" || c.isExcepted(o)
		c.want(!isRival || isChosen, d, "the planner does not guess between two clusters")
	}
}

// checkGuest wants the disks of a guest at one moment, and the user told of each that is missing.
func (c *checker) checkGuest(d *volume, cluster string) {
	n := c.nightOf(d)
	for _, o := range c.membersAt(d, n) {
		if c.request.Apart || c.isExcepted(o) {
			continue
		}
		_, isNamed := c.verdicts[o.id]
		c.want(isNamed, o, "each disk of a restored guest has a verdict")
		hasGoneOn := slices.ContainsFunc(c.permitted(o), func(later int) bool {
			return later > n && !slices.Contains(c.membersAt(o, later), d)
		})
		if hasGoneOn {
			continue
		}
		c.want(len(c.permitted(o)) == 0 || slices.Contains(o.backedUp, n), d, "its whole guest has its moment")
		c.want(c.nightOf(o) == 0 || c.nightOf(o) == n, d, "a guest's disks get one moment")
		c.want(!c.request.InPlace || !c.is(o, openapi.VerdictFailed), d, "a guest is replaced whole, or not at all")
	}
	for _, o := range c.living(cluster) {
		isOfGuest := c.verdicts[d.id].InPlace && d.group != "" && o.group == d.group
		isWhole := c.is(o, openapi.VerdictPlanned) || c.isExcepted(o) || c.request.Apart
		c.want(!isOfGuest || isWhole, d, "today's guest is replaced whole, or not at all")
	}
}

// interrupt restores some planned disks, begins others, and plans again.
func (c *checker) interrupt(f *Facts) {
	first := c.verdicts
	for _, d := range c.where(func(d *volume) bool { return c.nightOf(d) > 0 }) {
		switch v := first[d.id]; c.IntN(4) {
		case 0:
			has := openapi.Protection{Series: d.id, Followed: v.Backup.Identity}
			f.Volumes = append(f.Volumes, Volume{ID: "new-" + d.id, Name: v.Volume, Protection: has})
		case 1:
			request := openapi.JobRequest{Backup: d.id + "@" + v.Backup.BackupID}
			job := openapi.Job{JobID: "j", Kind: openapi.JobRestore, Volume: v.Volume, Request: request}
			f.Jobs = append(f.Jobs, job)
		}
	}
	c.plan(f)
	for _, d := range c.where(func(d *volume) bool { return first[d.id].State == openapi.VerdictPlanned }) {
		isAsPlanned := c.is(d, openapi.VerdictExists) || c.nightOf(d) == first[d.id].TakenAt.Day()
		c.want(isAsPlanned, d, "a repetition follows the first plan")
	}
}

// failOver promotes standbys that have each followed by themselves, as those of 0.12.0 have.
func (c *checker) failOver() {
	c.drawRequest(Request{Action: openapi.RecoveryPromote, Force: true})
	c.plan(c.standbys("aaaa"))
	for _, d := range c.where(func(d *volume) bool { return d.cluster == "aaaa" && len(d.backedUp) > 0 }) {
		v, has := c.verdicts[d.id]
		c.want(has && (v.State != openapi.VerdictSkipped || c.request.Of != "all" || c.isExcepted(d)), d,
			"each standby is promoted, or fails")
		n := c.nightOf(d)
		if n == 0 {
			continue
		}
		c.checkAge(d)
		for _, o := range c.counted(d, slices.Max(d.backedUp)) {
			hasStayed := slices.Contains(c.membersAt(o, slices.Max(o.backedUp)), d)
			c.want(!hasStayed || c.nightOf(o) == n, d, "a guest's standbys get one moment")
		}
	}
}

// shuffled keeps the order of each series' backups.
func (c *checker) shuffled(f *Facts) *Facts {
	other, place := *f, map[string]int{}
	for _, d := range c.disks {
		place[d.id] = c.Int()
	}
	other.Backups, other.Volumes = slices.Clone(f.Backups), slices.Clone(f.Volumes)
	slices.SortStableFunc(other.Backups, func(a, b openapi.Backup) int {
		return cmp.Compare(place[a.Series], place[b.Series])
	})
	slices.Reverse(other.Volumes)
	return &other
}

// outcomes leaves the reasons out: a guest with two faults may name either.
func outcomes(plan *openapi.RecoveryPlan) (all string) {
	for _, v := range plan.Items {
		all += fmt.Sprintln(v.Series, v.Volume, v.State, v.Snapshot)
	}
	return all
}

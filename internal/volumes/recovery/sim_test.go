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
	worlds, seen := 5000, map[string]int{}
	if testing.Short() {
		worlds = 500
	}
	for seed := range mutate.Seeds(testseed.New(t), worlds) {
		c := &checker{t: t, world: newWorld(seed), seed: seed, seen: seen}
		c.restore("aaaa")
		c.failOver()
		c.restore("cccc")
	}
	t.Log(seen)
	for _, reason := range []string{GroupMoment, leftGroup, continues, tooYoung, largeStep, ambiguous, groupBlocked} {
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

func (c *checker) want(holds bool, d *disk, promise string) {
	if holds {
		return
	}
	var all strings.Builder
	for _, o := range c.disks {
		v := c.verdicts[o.id]
		fmt.Fprintf(&all, "%+v\n\t%s %s %s: %s\n", *o, v.Volume, v.State, v.Snapshot, v.Detail)
	}
	c.t.Fatalf("seed %d: violated for %s: %s\n%+v\n%s", c.seed, d.id, promise, *c.request, &all)
}

func (c *checker) plan(f *Facts) {
	plan, err := Plan(c.request, f)
	if err := cmp.Or(Check(c.request), err); err != nil {
		c.t.Fatalf("seed %d: %+v: %v", c.seed, *c.request, err)
	}
	c.verdicts = map[string]openapi.Verdict{}
	names := map[string]bool{}
	for _, v := range plan.Items {
		_, isSecond := c.verdicts[v.Series]
		c.want(!isSecond && v.State != "" && v.Reason != "" && v.Detail != "", &disk{id: v.Series},
			"it has one verdict")
		c.verdicts[v.Series] = v
		if c.seen[v.Reason]++; v.State == openapi.VerdictPlanned {
			c.want(!names[v.Volume], &disk{id: v.Series}, "no two volumes get one name")
			names[v.Volume] = true
		}
	}
}

func (c *checker) is(d *disk, state openapi.VerdictState) bool {
	return c.verdicts[d.id].State == state
}

// nightOf returns the night that a planned disk gets, or 0.
func (c *checker) nightOf(d *disk) int {
	if !c.is(d, openapi.VerdictPlanned) {
		return 0
	}
	return c.verdicts[d.id].TakenAt.Day()
}

func (c *checker) permitted(d *disk) []int {
	return slices.DeleteFunc(slices.Clone(d.backedUp), func(n int) bool { return n > c.last })
}

func (c *checker) isExcepted(d *disk) bool { return slices.Contains(c.request.Except, d.id) }

// counted returns the members that can have a moment at all.
func (c *checker) counted(d *disk, n int) []*disk {
	return slices.DeleteFunc(c.membersAt(d, n), func(o *disk) bool {
		return c.request.Apart || c.isExcepted(o) || len(c.permitted(o)) == 0
	})
}

// best returns the last night in which a disk and its whole guest have backups, or 0. A standby knows only the guest
// of its last night, so that guest needs the backups, too. The same holds for a member that has gone to another guest.
func (c *checker) best(d *disk) int {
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
		if !slices.ContainsFunc(guest, func(o *disk) bool { return !slices.Contains(o.backedUp, n) }) {
			return n
		}
	}
	return 0
}

// checkAge is for a planned disk.
func (c *checker) checkAge(d *disk) {
	n, own := c.nightOf(d), c.permitted(d)
	c.want(slices.Contains(own, n), d, "it gets a permitted backup")
	c.want(n >= c.best(d), d, "it gets no older moment than its group needs")
	c.want(own[len(own)-1]-n <= 1 || c.request.MaxStepBackSeconds > 0, d, "a large step back needs consent")
}

func (c *checker) drawRequest(r Request) {
	c.request, c.last = &r, c.nights
	r.Of, r.Apart = []string{"all", "all", "group:vm1"}[c.IntN(3)], c.IntN(15) == 0
	if c.IntN(2) == 0 {
		r.MaxStepBackSeconds = 30 * 86400
	}
	known := c.where(func(d *disk) bool { return d.cluster == "aaaa" && len(d.backedUp) > 0 })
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
			isNamed := slices.ContainsFunc(c.disks, func(o *disk) bool {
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

func (c *checker) checkSkipped(d *disk, cluster string) {
	v, own := c.verdicts[d.id], c.permitted(d)
	isServed := slices.ContainsFunc(c.disks, func(o *disk) bool {
		keepsName := (c.verdicts[o.id].Reason == NotChosen && o.cluster == d.cluster) ||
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
		c.want(len(c.where(func(o *disk) bool { return o.cluster != d.cluster })) > 0, d, "another cluster exists")
	default:
		isForeign := slices.ContainsFunc(c.disks, func(o *disk) bool {
			return c.verdicts[o.id].Volume == v.Volume && c.verdicts[o.id].Reason == otherCluster
		})
		c.want(v.Reason == namesake && (isServed || isForeign), d, "a skipped volume's name has another verdict")
	}
}

func (c *checker) checkName(d *disk, cluster string) {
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
	for _, o := range c.where(func(o *disk) bool { return o.cluster == d.cluster && len(c.permitted(o)) > 0 }) {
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
func (c *checker) checkGuest(d *disk, cluster string) {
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

// interrupt restores some planned disks, begins others, and plans again; in some worlds after another night.
func (c *checker) interrupt(f *Facts) {
	first, begun := c.verdicts, map[*disk]int{}
	var volumes []Volume
	var jobs []openapi.Job
	for _, d := range c.where(func(d *disk) bool { return c.nightOf(d) > 0 }) {
		v, n := first[d.id], c.nightOf(d)
		switch c.IntN(4) {
		case 0:
			volumes = append(volumes, Volume{ID: "new-" + d.id, Name: v.Volume, Snapshots: []Snapshot{d.snapshot(n)}})
		case 1:
			request := openapi.JobRequest{Backup: d.id + "@" + v.Backup.BackupID}
			jobs = append(jobs, openapi.Job{JobID: "j", Kind: openapi.JobRestore, Volume: v.Volume, Request: request})
		default:
			continue
		}
		begun[d] = n
	}
	goesOn := c.request.At.IsZero() && c.IntN(2) == 0
	if goesOn {
		c.passNight()
		c.last, f = c.nights, c.facts("cccc")
	}
	f.Volumes, f.Jobs = volumes, jobs
	c.plan(f)

	for _, d := range c.disks {
		was, is := first[d.id], c.verdicts[d.id]
		if was.State == openapi.VerdictPlanned && !goesOn {
			isAsPlanned := is.State == openapi.VerdictPlanned || (is.State == openapi.VerdictExists && begun[d] > 0)
			c.want(isAsPlanned && is.Snapshot == was.Snapshot, d, "a repetition follows the first plan")
		}
		n := c.nightOf(d)
		for _, o := range c.membersAt(d, n) {
			isOfGuest := begun[o] > 0 && !c.request.Apart && slices.Contains(c.membersAt(o, begun[o]), d) &&
				first[o.id].Group == was.Group && c.verdicts[o.id].Group == is.Group
			c.want(!isOfGuest || n == begun[o], d, "a guest's restore continues with its moment")
		}
	}
}

// failOver promotes by force, and then has each job plan for its own volumes, as its owner does.
func (c *checker) failOver() {
	c.drawRequest(Request{Action: openapi.RecoveryPromote, Force: true})
	f := c.standbys("aaaa")
	c.plan(f)
	jobs := map[string][]string{}
	for _, d := range c.where(func(d *disk) bool { return d.cluster == "aaaa" && len(d.backedUp) > 0 }) {
		v, has := c.verdicts[d.id]
		c.want(has && (v.State != openapi.VerdictSkipped || c.request.Of != "all" || c.isExcepted(d)), d,
			"each standby is promoted, or fails")
		n := c.nightOf(d)
		if n == 0 {
			continue
		}
		c.checkAge(d)
		jobs[v.Group] = append(jobs[v.Group], v.Volume)
		for _, o := range c.counted(d, d.backedUp[len(d.backedUp)-1]) {
			hasStayed := slices.Contains(c.membersAt(o, o.backedUp[len(o.backedUp)-1]), d)
			c.want(!hasStayed || c.nightOf(o) == 0 || c.nightOf(o) == n, d, "a guest's standbys get one moment")
		}
	}

	planned := c.verdicts
	c.repeatFailOver(f)
	for _, names := range jobs {
		c.request = &Request{
			Action: openapi.RecoveryPromote, Force: true, Volumes: names,
			MaxStepBackSeconds: c.request.MaxStepBackSeconds,
		}
		own := slices.DeleteFunc(slices.Clone(f.Volumes), func(v Volume) bool {
			return !slices.Contains(names, v.Name)
		})
		c.plan(&Facts{Policies: f.Policies, Volumes: own})
		for _, name := range names {
			v := c.verdicts[name]
			c.want(v.State == openapi.VerdictPlanned && v.Snapshot == planned[name].Snapshot, &disk{id: name},
				"a job follows the plan "+planned[name].Snapshot)
		}
	}
}

// repeatFailOver plans again after some or all jobs of a failover.
func (c *checker) repeatFailOver(f *Facts) {
	first, isDone := c.verdicts, map[string]bool{}
	after := &Facts{Policies: f.Policies, Volumes: slices.Clone(f.Volumes)}
	for i := range after.Volumes {
		v := &after.Volumes[i]
		was := first[v.Protection.Series]
		if _, isDrawn := isDone[was.Group]; !isDrawn {
			isDone[was.Group] = c.IntN(4) > 0
		}
		if was.State == openapi.VerdictPlanned && isDone[was.Group] {
			at := slices.IndexFunc(v.Snapshots, func(s Snapshot) bool { return s.Name == was.Snapshot })
			v.Protection.Standby, v.Protection.Followed = false, identityOf(v.Snapshots[at])
			v.Protection.Backups = []openapi.NewestBackup{{Snapshot: v.Protection.Primary.Snapshot}}
			v.Snapshots = append(slices.Clone(v.Snapshots), Snapshot{Name: Promoted + "x", Time: night(41)})
		}
	}
	c.request.OfCluster = ThisCluster
	c.plan(after)

	for _, d := range c.where(func(d *disk) bool { return d.cluster == "aaaa" && len(d.backedUp) > 0 }) {
		was, is := first[d.id], c.verdicts[d.id]
		isAsPlanned := is.State == was.State && (is.State != openapi.VerdictPlanned || is.Snapshot == was.Snapshot)
		isPromoted := was.State == openapi.VerdictPlanned && isDone[was.Group]
		hasLeft := d.isDeleted || d.group != d.groups[slices.Max(d.backedUp)] // so it need not fit its former guest
		c.want(isAsPlanned || isPromoted || (was.State == openapi.VerdictFailed && hasLeft), d,
			fmt.Sprintf("a repetition follows the first plan: %s %s %s", was.State, was.Reason, was.Snapshot))
	}
}

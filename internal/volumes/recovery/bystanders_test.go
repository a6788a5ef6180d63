package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/mutate"
	"github.com/gravenio/graven/test/testseed"
)

// TestBystanders adds to the random histories what must change no volume's verdict: the leftovers of drills, a swap
// disk that gets no more backups, and the first backups of a rehearsal. TestSim judges the plans without them.
func TestBystanders(t *testing.T) {
	t.Parallel()
	worlds := 1000
	if testing.Short() {
		worlds = 100
	}
	for seed := range mutate.Seeds(testseed.New(t), worlds) {
		c := &checker{t: t, world: newWorld(seed), seed: seed}
		restore := Request{Action: openapi.RecoveryRestore, Target: "offsite"}
		inPlace := restore
		inPlace.InPlace, inPlace.At = true, night(1+c.IntN(c.nights)).Add(time.Hour)
		failOver := Request{Action: openapi.RecoveryPromote, Force: true}

		c.compare(inPlace, c.facts("aaaa"), c.addDrills)
		c.compare(restore, c.facts("aaaa"), c.addDrills)
		c.compare(restore, c.facts("cccc"), c.addDrills)
		c.compare(failOver, c.standbys("aaaa"), c.addDrills)
		c.compare(failOver, c.standbys("aaaa"), c.addSecondStandbys)
		c.compare(inPlace, c.facts("aaaa"), c.addSecondStandbys)
		c.compare(Request{Action: openapi.RecoveryDemote}, c.primaries(), c.addDrills)
		c.compare(Request{Action: openapi.RecoveryPromote}, c.standbys("aaaa"), c.addDrills)
		c.compare(Request{Action: openapi.RecoveryPromote}, c.standbys("aaaa"), c.addSecondStandbys)
		if !c.isOld {
			c.compare(restore, c.facts("cccc"), c.addSwapDisk)
			c.compare(failOver, c.standbys("aaaa"), c.addSwapDisk)
			c.compare(restore, c.facts("cccc"), c.addRehearsal)
		}
		if !c.isOld && !slices.ContainsFunc(c.disks, func(d *disk) bool { return d.cluster != "aaaa" }) {
			c.compare(inPlace, c.facts("aaaa"), c.addRehearsal)
			c.compareFirstBackups(restore)
		}
	}
}

// primaries returns the facts of the first cluster, whose volumes know their newest backups.
func (c *checker) primaries() *Facts {
	f := c.facts("aaaa")
	for i, d := range c.living("aaaa") {
		if len(d.backedUp) > 0 {
			last := d.snapshot(slices.Max(d.backedUp))
			f.Volumes[i].Protection.Backups = []openapi.NewestBackup{{Snapshot: last.Name}}
		}
	}
	return f
}

// compare plans before and after an addition, which returns the names of the volumes that must stay as they are.
func (c *checker) compare(r Request, f *Facts, add func(*Facts) []string) {
	c.drawRequest(r)
	if r.Action == openapi.RecoveryDemote {
		c.request.Except, c.request.Apart, c.request.MaxStepBackSeconds = nil, false, 0
	}
	outcomes := func() (all []string, planned []string) {
		plan, err := Plan(c.request, f)
		if err != nil {
			c.t.Fatalf("seed %d: %v", c.seed, err)
		}
		for _, v := range plan.Items {
			switch v.State {
			case openapi.VerdictSkipped:
			case openapi.VerdictPlanned:
				identity := cmp.Or(v.Backup, &openapi.Backup{}).Identity
				all = append(all, fmt.Sprint(v.Volume, " ", v.Snapshot, " ", identity))
				planned = append(planned, v.Volume)
			default:
				all = append(all, fmt.Sprint(v.Volume, " ", v.State))
			}
		}
		return all, planned
	}
	before, _ := outcomes()
	untouched := add(f)
	after, planned := outcomes()

	for _, outcome := range before {
		if !slices.Contains(after, outcome) {
			c.t.Fatalf("seed %d: violated: %q has changed beside %v\n%+v\n%q\n%q", c.seed, outcome, untouched,
				*c.request, before, after)
		}
	}
	for _, name := range untouched {
		if slices.Contains(planned, name) {
			c.t.Fatalf("seed %d: violated: %s is planned\n%+v\n%q", c.seed, name, *c.request, after)
		}
	}
}

// addSecondStandbys gives some disks a standby without a policy, whose name sorts before or after the disk's.
// Except in a new cluster, only the disks that the cluster has get one.
func (c *checker) addSecondStandbys(f *Facts) (names []string) {
	volumes := slices.Clone(f.Volumes)
	for _, d := range c.where(func(d *disk) bool { return d.cluster == "aaaa" && len(d.backedUp) > 0 }) {
		at := slices.IndexFunc(volumes, func(v Volume) bool { return v.series() == d.id })
		n := d.backedUp[c.IntN(len(d.backedUp))]
		// A user can choose a standby alone if it has stayed in a former group.
		isRegrouped := d.groups[n] != d.groups[slices.Max(d.backedUp)] || d.groups[n] != d.group
		if c.IntN(2) == 0 || isRegrouped || (at < 0 && f.ClusterID != "cccc") {
			continue
		}
		b := c.backup(d, n)
		v := Volume{ID: "spare-" + d.id, Name: []string{"-", "z"}[c.IntN(2)] + d.id}
		v.Snapshots = []Snapshot{d.snapshot(n)}
		v.Protection = openapi.Protection{
			Standby: true, Series: d.id, Followed: b.Identity, Together: []string{b.Together, ""}[c.IntN(2)],
			Backups: []openapi.NewestBackup{{Snapshot: b.Snapshot}},
			Primary: &openapi.FollowedPrimary{
				Name: b.Volume, Snapshot: b.Snapshot, Together: b.Together, Members: new(listOf(b.Partners)),
				Partners: listOf(b.Partners),
			},
		}
		f.Volumes, names = slices.Insert(f.Volumes, c.IntN(len(f.Volumes)+1), v), append(names, v.Name)
	}
	return names
}

// addDrills also promotes those standbys.
func (c *checker) addDrills(f *Facts) []string {
	names := c.addSecondStandbys(f)
	for i := range f.Volumes {
		if v := &f.Volumes[i]; slices.Contains(names, v.Name) {
			v.Protection.Standby = false
			v.Snapshots = append(v.Snapshots, Snapshot{Name: Promoted + "x", Time: night(41)})
		}
	}
	return names
}

// addSwapDisk gives the guest vm1 a disk that was backed up before the first night, and has had no policy since.
func (c *checker) addSwapDisk(f *Facts) []string {
	swap := &disk{id: "swap", cluster: "aaaa", names: map[int]string{0: "swap"}, groups: map[int]string{0: "vm1"}}
	join := func(members *[]string) (all, backedUp *[]string) {
		return new(append(slices.Clone(*members), swap.id)), new(slices.Clone(*members))
	}
	for i := range f.Backups {
		if b := &f.Backups[i]; b.ClusterID == swap.cluster && b.Together == "vm1" {
			b.Members, b.BackedUp = join(b.Members)
		}
	}
	for i := range f.Volumes {
		if primary := f.Volumes[i].Protection.Primary; primary.Together == "vm1" {
			primary.Members, primary.BackedUp = join(primary.Members)
		}
	}

	b := c.backup(swap, 0)
	if c.request.Action == openapi.RecoveryRestore {
		b.Spec = &openapi.VolumeSpec{Policies: []string{"nightly"}}
		f.Backups = append(f.Backups, b)
		return nil
	}
	f.Volumes = append(f.Volumes, Volume{
		ID: "of-swap", Name: "swap", Snapshots: []Snapshot{swap.snapshot(0)},
		Protection: openapi.Protection{
			Standby: true, Series: swap.id, Together: "vm1", Policies: []string{"nightly"},
			Primary: &openapi.FollowedPrimary{Snapshot: b.Snapshot, Together: "vm1", Members: &[]string{}},
		},
	})
	return nil
}

// addRehearsal has another cluster restore the site, and back each restored snapshot up to the same target.
func (c *checker) addRehearsal(f *Facts) []string {
	site, r := c.facts("dddd"), *c.request
	if r.InPlace { // only the site itself can tell a rehearsal of other moments from its real successor
		r = Request{Action: openapi.RecoveryRestore, Target: r.Target, Of: "all"}
	}
	plan, _ := Plan(&r, site)
	for _, v := range plan.Items {
		// The ID of a deleted disk excepts no other series of its name.
		isGone := !slices.ContainsFunc(f.Volumes, func(o Volume) bool { return o.ID == v.Series })
		if v.State != openapi.VerdictPlanned || (isGone && slices.Contains(c.request.Except, v.Series)) {
			continue
		}
		f.Backups = append(f.Backups, firstBackup(v, site))
	}
	return nil
}

// firstBackup returns the backup of the snapshot that a site has restored.
func firstBackup(v openapi.Verdict, site *Facts) openapi.Backup {
	b := *v.Backup
	b.Series, b.VolumeID, b.ClusterID, b.Volume = "copy-"+b.Series, "copy-"+b.Series, site.ClusterID, v.Volume
	b.Origin, b.FirstBackupAt, b.Partners = b.Identity, site.Now, nil
	if b.Members != nil {
		members := slices.Clone(*b.Members)
		for i := range members {
			members[i] = "copy-" + members[i]
		}
		b.Members = &members
	}
	b.Spec = &openapi.VolumeSpec{Together: b.Together, Policies: []string{"nightly"}}
	return b
}

// compareFirstBackups restores a site, and then plans for the same cluster before and after its first backups.
func (c *checker) compareFirstBackups(r Request) {
	f := c.facts("cccc")
	plan, _ := Plan(&Request{Action: openapi.RecoveryRestore, Target: "offsite", Of: "all"}, f)
	var first []openapi.Backup
	for _, v := range plan.Items {
		if v.State != openapi.VerdictPlanned || c.IntN(4) == 0 {
			continue
		}
		d, b := c.where(func(d *disk) bool { return d.id == v.Series })[0], firstBackup(v, f)
		has := openapi.Protection{Together: b.Together, Policies: []string{"nightly"}}
		origin := d.snapshot(b.TakenAt.Day())
		copied := Volume{ID: b.Series, Name: b.Volume, Protection: has, Snapshots: []Snapshot{origin}}
		f.Volumes = append(f.Volumes, copied)
		first = append(first, b)
	}
	if c.IntN(2) == 0 {
		r.At = night(1 + c.IntN(c.nights)).Add(time.Hour)
	}
	c.compare(r, f, func(f *Facts) []string {
		if c.request.Of == "all" { // a volume's own backup may put it into another group
			f.Backups = append(f.Backups, first...)
		}
		return nil
	})
}

package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/mutate"
	"github.com/gravenio/graven/test/testseed"
)

// The model runs the real planner and the real roles at three sites with different clocks, which share two targets.
// Users write, add, delete and regroup disks, back up, follow, drill, switch, fail over, discard and restore. Each
// request is a step, and a job can end at any step. Sites lose the targets, restore etcd, have a server of the last
// release, or burn. A calm world has only drills and planned switches. truth_test.go judges.

const modelSites = 3

type model struct {
	*world
	*rand.Rand
	*truth
	vault    *world
	isCalm   bool
	sites    [modelSites]*modelSite
	clusters int
	story    []string
}

type modelSite struct {
	m         *model
	cluster   string
	skew      time.Duration
	volumes   []*modelVolume
	isOffline bool
	// stopsAfter is the number of disks after which the next backup of a guest fails, or 0.
	stopsAfter int
	job        *modelJob
	etcd       map[*modelVolume]openapi.Protection // a backup of the records
}

// modelVolume has no data. The size of its disk says what it holds, so that a world takes milliseconds.
type modelVolume struct {
	*fakeVolume
	site     *modelSite
	isLocked bool // by the job that restores it
}

func (v *modelVolume) series() string { return cmp.Or(v.record.Series, v.id) }

func (v *modelVolume) holds() content { return content(v.disk.size / cellSize) }

func (v *modelVolume) isServable() bool { return !v.record.Standby && v.marked == nil && !v.isLocked }

// modelJob runs in a goroutine, and waits before each step. A nil job never waits.
type modelJob struct {
	turn, paused     chan bool
	isKilled, isOver bool
	err              error
}

var errKilled = errors.New("the job's owner has died")

func (j *modelJob) step() error {
	if j == nil {
		return nil
	}
	if !j.isKilled {
		j.paused <- true
		<-j.turn
	}
	if j.isKilled {
		return errKilled
	}
	return nil
}

func (s *modelSite) start(what string, work func() error) {
	j := &modelJob{turn: make(chan bool), paused: make(chan bool)}
	s.job = j
	s.m.say("%s begins %s", s.cluster, what)
	go func() {
		<-j.turn
		j.err, j.isOver = work(), true
		s.m.say("%s ends %s: %.230v", s.cluster, what, j.err)
		j.paused <- true
	}()
}

// advance lets the job take some steps, and returns its error once it has ended.
func (s *modelSite) advance(steps int) (err error) {
	for j := s.job; s.job != nil && steps != 0; steps-- {
		j.turn <- true
		if <-j.paused; j.isOver {
			s.job, err = nil, j.err
		}
	}
	return err
}

func (s *modelSite) kill() {
	if s.job != nil {
		s.job.isKilled = true
		_ = s.advance(-1)
	}
}

func (v *modelVolume) Report(ctx context.Context, r openapi.ReportProtectionRequest) error {
	if err := v.site.job.step(); err != nil {
		return err
	}
	before := v.record
	_ = v.fakeVolume.Report(ctx, r)
	if r.Standby == nil && before.Target != "" { // as long as a policy names that target
		v.record.Target = before.Target
	}
	if r.Primary != nil && v.record.Standby && r.Primary.Name != "" {
		v.record.Together = r.Primary.Together
	}
	if v.record.Standby != before.Standby {
		v.site.m.changedRole(v)
	}
	return nil
}

func (v *modelVolume) Take(ctx context.Context, name string) (Snapshot, error) {
	if err := v.site.job.step(); err != nil {
		return Snapshot{}, err
	}
	return v.fakeVolume.Take(ctx, name)
}

func (v *modelVolume) RollBack(ctx context.Context, to Snapshot) error {
	return cmp.Or(v.site.job.step(), nil, v.unlessKilled(func() error { return v.fakeVolume.RollBack(ctx, to) }))
}

func (v *modelVolume) unlessKilled(do func() error) error {
	if j := v.site.job; j != nil && j.isKilled {
		return errKilled
	}
	return do()
}

func (v *modelVolume) Undo(ctx context.Context, to Snapshot) error {
	return v.unlessKilled(func() error { return v.fakeVolume.Undo(ctx, to) })
}

func (v *modelVolume) Import(ctx context.Context, export io.Reader) error {
	if err := v.site.job.step(); err != nil {
		return err
	}
	had := v.disk.clone()
	v.marked, v.disk.size = had, 0 // half a disk
	if err := v.site.job.step(); err != nil {
		return err
	}
	err := v.fakeVolume.Import(ctx, export)
	v.site.m.imported(v, content(had.size/cellSize))
	return err
}

func (m *model) say(layout string, args ...any) {
	m.story = append(m.story, fmt.Sprintf(layout, args...))
}

func (s *modelSite) now() time.Time { return s.m.clock.Add(s.skew) }

// open returns a target. The reads of one operation run in parallel, so they are no steps.
func (s *modelSite) open(name string) *Target {
	w := map[string]*world{"t": s.m.world, "vault": s.m.vault}[name]
	t := w.target(func(r request) error {
		if r.verb != "get" {
			_ = s.job.step()
		}
		if s.isOffline || (s.job != nil && s.job.isKilled) {
			s.m.failedToReach(s)
			return errAway
		}
		if r.putsMarker() && name == "t" {
			s.m.saves(r.name)
		}
		return nil
	})
	t.Name, t.now = name, s.now
	return t
}

var modelPolicies = []openapi.Policy{{Name: "p", EverySeconds: 1 << 20, Backup: "t"}, {Name: "q", Backup: "vault"}}

// guest is what the control plane tells the owner of a job.
func (s *modelSite) guest(volumes []*modelVolume, target string) (g Guest) {
	t := s.open(target)
	for _, v := range volumes {
		one := v.fakeVolume.site(nil)
		one.Target, one.Volume, one.Policies = t, v, modelPolicies
		one.Description.Spec.Together = v.record.Together
		has := &one.Record
		has.ClusterID, has.Guest, has.Members = s.cluster, map[string]string{}, &[]string{}
		for _, o := range s.group(v) {
			isLeftBehind := o.record.Standby && !v.record.Standby && o.record.Primary != nil &&
				o.record.Primary.Name != ""
			if o != v && !isLeftBehind {
				has.Guest[o.id], *has.Members = o.series(), append(*has.Members, o.series())
			}
		}
		has.Partners = map[string][]string{"p": *has.Members}
		g = append(g, one)
	}
	return g
}

func (s *modelSite) group(v *modelVolume) []*modelVolume {
	return s.where(func(o *modelVolume) bool { return o.record.Together == v.record.Together })
}

func (s *modelSite) where(wanted func(*modelVolume) bool) []*modelVolume {
	return slices.DeleteFunc(slices.Clone(s.volumes), func(v *modelVolume) bool { return !wanted(v) })
}

func (s *modelSite) named(name string) *modelVolume {
	return append(s.where(func(v *modelVolume) bool { return v.name == name }), nil)[0]
}

func (s *modelSite) newVolume(name, together string) *modelVolume {
	v := &modelVolume{fakeVolume: s.m.emptyVolume(), site: s}
	v.paused = true // the user deletes backups in place of the policies
	var id uuid.UUID
	for i := range id {
		id[i] = byte(s.m.IntN(256))
	}
	v.id, v.name, v.record.Together, v.record.Policies, v.disk.size = id.String(), name, together, []string{"p"}, 0
	return v
}

// plan returns the planned verdicts by guests, and the first refusal.
func (s *modelSite) plan(r recovery.Request) (guests [][]openapi.Verdict, refusal error) {
	f := &recovery.Facts{Now: s.now(), ClusterID: s.cluster, Policies: modelPolicies[:1]}
	for _, v := range s.volumes {
		known := recovery.Volume{ID: v.id, Name: v.name, Protection: v.record}
		known.Protection.Backups = []openapi.NewestBackup{{Target: "t"}}
		for _, snapshot := range v.snapshots {
			known.Snapshots = append(known.Snapshots, recovery.Snapshot(snapshot))
		}
		f.Volumes = append(f.Volumes, known)
	}
	if r.Action == openapi.RecoveryRestore {
		all, err := s.open("t").List(s.m.Context(), Query{})
		if r.Target, f.Backups = "t", Listed(all); err != nil {
			return nil, err
		}
	}
	p, err := recovery.Plan(&r, f)
	if err != nil {
		return nil, err
	}
	byGuest := map[string][]openapi.Verdict{}
	for _, v := range p.Items {
		if v.State == openapi.VerdictPlanned {
			byGuest[v.Group] = append(byGuest[v.Group], v)
		}
		if v.State == openapi.VerdictFailed {
			refusal = cmp.Or(refusal, fmt.Errorf("%s: %s: %s", v.Volume, v.Reason, v.Detail))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byGuest)) {
		guests = append(guests, byGuest[id])
	}
	return guests, refusal
}

// each plans for all volumes, and runs a job for each guest, as the commands do.
func (s *modelSite) each(r recovery.Request, job func([]*modelVolume, []openapi.Verdict) error) error {
	r.Of = "all"
	guests, err := s.plan(r)
	for _, verdicts := range guests {
		var volumes []*modelVolume
		for _, v := range verdicts {
			volumes = append(volumes, s.named(cmp.Or(v.From, v.Volume)))
		}
		err = cmp.Or(err, job(volumes, verdicts))
	}
	return err
}

func (s *modelSite) eachGroup(isStandby bool, job func([]*modelVolume) error) (err error) {
	for _, together := range []string{"g", "h", "d0", "d1", "d2", "d3"} { // a disk that has left its guest is alone
		if group := s.where(func(v *modelVolume) bool {
			return v.record.Together == together && v.record.Standby == isStandby
		}); len(group) > 0 {
			err = cmp.Or(err, job(group))
		}
	}
	return err
}

func (s *modelSite) backUp(group []*modelVolume, target string, takesOver bool) error {
	ctx, name := s.m.Context(), schedule.SnapshotName("p", s.now())
	if slices.ContainsFunc(group, func(v *modelVolume) bool { return v.snapshots.named(name).Name != "" }) {
		return nil
	}
	for _, v := range group {
		_, _ = v.fakeVolume.Take(ctx, name)
	}
	s.m.took(group)
	stopsAfter := s.stopsAfter
	s.stopsAfter = 0
	for i, one := range s.guest(group, target) {
		if i > 0 && i == stopsAfter {
			return errKilled
		}
		id, err := group[i].snapshots.named(name).ID.String(), error(nil)
		if takesOver {
			s.m.chooses(one.series())
			_, err = one.TakeOver(ctx, id)
			s.m.chooses(one.series())
		} else {
			_, err = one.Backup(ctx, id, nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// restore makes standbys or primaries of the disks that the site lacks. A job that fails leaves no volume.
func (s *modelSite) restore(r recovery.Request) error {
	r.Action, r.MaxStepBackSeconds = openapi.RecoveryRestore, 1<<30
	ctx, asked := s.m.Context(), s.m.ask(s, r.OfCluster != "" || !r.At.IsZero())
	return s.each(r, func(_ []*modelVolume, verdicts []openapi.Verdict) error {
		var restored []*modelVolume
		for _, verdict := range verdicts {
			v := s.newVolume(verdict.Volume, verdict.Backup.Together)
			if verdict.WithoutGroup {
				v.record.Together = verdict.Volume
			}
			found, err := s.open("t").Find(ctx, Query{Volume: verdict.Series, Snapshot: verdict.Backup.BackupID})
			if err != nil {
				return err
			}
			if err = s.open("t").Restore(ctx, found[0], v.Import); err != nil {
				return err
			}
			v.isLocked, s.volumes = true, append(s.volumes, v)
			if one := s.guest([]*modelVolume{v}, "t")[0]; r.Standby {
				err = one.Join(ctx, found[0])
			} else {
				s.m.restores(asked, v, verdict, r.TakeOver)
				err = one.Continue(ctx, found[0], verdict.EndsUntil)
			}
			if v.isLocked = false; v.record.Series == "" {
				s.volumes = s.volumes[:len(s.volumes)-1]
			}
			if err != nil {
				return err
			}
			if !r.Standby && !verdict.WithoutGroup {
				restored = append(restored, v)
			}
		}
		s.m.wantRestoredTogether(restored)
		return nil
	})
}

func (s *modelSite) follow(target string) error {
	return s.eachGroup(true, func(group []*modelVolume) error {
		defer s.m.looking(s, group, target)()
		return errorOf(s.guest(group, target).Follow(s.m.Context()))
	})
}

func (s *modelSite) demote(discards bool) error {
	r := recovery.Request{Action: openapi.RecoveryDemote, Target: "t"}
	return s.each(r, func(volumes []*modelVolume, _ []openapi.Verdict) error {
		if discards {
			s.m.givesUp(volumes)
		}
		g := s.guest(volumes, "t")
		if _, err := g.Demote(s.m.Context(), discards); err != nil {
			return err
		}
		for i, one := range g {
			if one.Record.Discard {
				s.m.gaveUp(volumes[i])
				_ = one.DiscardIn(s.m.Context(), s.open("vault"))
			}
		}
		return nil
	})
}

func (s *modelSite) promote(force, asIs bool, cluster string) error {
	r := recovery.Request{Action: openapi.RecoveryPromote, Force: force, OfCluster: cluster}
	return s.each(r, func(volumes []*modelVolume, verdicts []openapi.Verdict) (err error) {
		isPrimary := func(v *modelVolume) bool { return !v.record.Standby }
		if verdicts[0].Reason == recovery.TakesOver && !slices.ContainsFunc(volumes, func(v *modelVolume) bool {
			return v.record.Standby
		}) {
			return cmp.Or(s.backUp(volumes, "t", true), s.backUp(volumes, "vault", true))
		}
		volumes = slices.DeleteFunc(volumes, isPrimary)
		g := s.guest(volumes, "t")
		f := Failover{Targets: []*Target{s.open("t"), s.open("vault")}, OfCluster: cluster}
		if asIs || slices.ContainsFunc(s.group(volumes[0]), isPrimary) {
			f.Targets = nil
		}
		defer s.m.promoting(s, volumes, force, f)()
		if force {
			return g.Force(s.m.Context(), f)
		}
		ready, refusal := g.CatchUp(s.m.Context())
		return cmp.Or(errorOf(ready.Promote(s.m.Context())), refusal)
	})
}

// inspect checks the plans of a drill, and of a restore in place.
func (s *modelSite) inspect() error {
	at := s.now().Add(-time.Duration(s.m.IntN(40)) * time.Minute)
	r := recovery.Request{Action: openapi.RecoveryRestore, InPlace: true, At: at, MaxStepBackSeconds: 1 << 30}
	return cmp.Or(s.each(recovery.Request{Action: openapi.RecoveryDrill}, s.m.drills), s.each(r, s.m.goesBack(at)))
}

// change is what a user does with a guest that runs.
func (s *modelSite) change() {
	m, running := s.m, s.where((*modelVolume).isServable)
	if len(running) == 0 {
		return
	}
	v, isAlone := running[m.IntN(len(running))], len(running) == len(s.volumes) && s.job == nil
	switch n, name := m.IntN(16), fmt.Sprint("d", m.IntN(4)); {
	case n == 0 && isAlone && s.named(name) == nil:
		v = s.newVolume(name, v.record.Together)
		s.volumes = append(s.volumes, v)
	case n == 1 && isAlone && len(running) > 2 && !m.isCalm:
		m.say("%s deletes %s", s.cluster, v.name)
		s.volumes = s.where(func(o *modelVolume) bool { return o != v })
		return
	case n == 2 && isAlone:
		v.record.Together = map[bool]string{true: "h", false: "g"}[v.record.Together == "g"]
	}
	m.write(v)
}

func (s *modelSite) command() {
	m, isWild := s.m, !s.m.isCalm
	target, cluster := []string{"t", "t", "t", "vault"}[m.IntN(4)], ""
	if m.IntN(4) == 0 {
		cluster = []string{recovery.ThisCluster, m.sites[m.IntN(modelSites)].cluster}[m.IntN(2)]
	}
	switch n, is := m.IntN(16), m.IntN(3) == 0; {
	case n < 4:
		s.start("a backup to "+target, func() error {
			return s.eachGroup(false, func(group []*modelVolume) error {
				for _, v := range slices.DeleteFunc(slices.Clone(group),
					func(v *modelVolume) bool { return !v.isServable() }) {
					m.write(v)
				}
				s.stopsAfter = m.IntN(6)
				return s.backUp(group, target, false)
			})
		})
	case n < 7:
		s.start("a follow of "+target, func() error { return s.follow(target) })
	case n < 9 && (len(s.volumes) == 0 || len(s.where((*modelVolume).isServable)) == 0) && (n == 7 || !isWild):
		s.start("new standbys", func() error { return s.restore(recovery.Request{Standby: true}) })
	case n < 9 && isWild && len(s.where((*modelVolume).isServable)) == len(s.volumes):
		r := recovery.Request{TakeOver: is, OfCluster: cluster}
		s.start(fmt.Sprint("a restore; takes over: ", is, "; of ", cluster), func() error { return s.restore(r) })
	case n < 11:
		s.start(fmt.Sprint("a demotion; discards: ", is && isWild), func() error { return s.demote(is && isWild) })
	case n < 13 || (n < 15 && !isWild):
		s.start("a promotion", func() error { return s.promote(false, false, "") })
	case n < 15:
		s.start(fmt.Sprint("a failover; as is: ", is, "; of ", cluster),
			func() error { return s.promote(true, is, cluster) })
	default:
		s.start("plans", s.inspect)
	}
}

func (m *model) newSite() *modelSite {
	m.clusters++
	return &modelSite{m: m, cluster: fmt.Sprintf("c%02d", m.clusters), skew: time.Duration(m.IntN(41)-20) * time.Minute}
}

func (m *model) turn() {
	i := m.IntN(modelSites)
	s := m.sites[i]
	m.clock = m.clock.Add(time.Minute)
	switch n := m.IntN(200); {
	case n < 40:
		s.change()
	case n < 46:
		s.kill()
	case n < 48 || (n >= 60 && n < 80 && s.isOffline):
		s.isOffline = !s.isOffline
		m.say("%s is offline: %v", s.cluster, s.isOffline)
	case n < 60 && !m.isCalm:
		m.disturb(i)
	case s.job == nil:
		s.command()
		fallthrough
	default:
		_ = s.advance([]int{1, 3, 10, -1}[m.IntN(4)])
	}
}

func (m *model) disturb(i int) {
	s, all := m.sites[i], m.backups()
	switch n := m.IntN(8); {
	case n < 4 && len(all) > 0:
		b := all[m.IntN(len(all))]
		m.say("the user deletes %s@%s of %s", b.Volume.Name, b.Snapshot, b.Cluster)
		_ = m.rm(nil, b) // a sweep may meet a running backup
		m.removed(b)
	case n == 4, n == 7:
		s.kill()
		m.say("%s burns", s.cluster)
		m.sites[i] = m.newSite()
	case n == 5 && s.etcd == nil:
		s.etcd = map[*modelVolume]openapi.Protection{}
		for _, v := range s.volumes {
			s.etcd[v] = v.record
		}
	case n == 5:
		s.kill()
		m.say("%s restores etcd", s.cluster)
		m.forgets(s)
		s.volumes = s.where(func(v *modelVolume) bool { _, has := s.etcd[v]; return has })
		for _, v := range s.volumes {
			v.record = s.etcd[v]
		}
		s.etcd = nil
	case n == 6 && s.job == nil:
		m.say("%s has a server of the last release", s.cluster)
		m.forgets(s)
		for _, v := range s.where(func(v *modelVolume) bool { return v.record.Primary != nil }) {
			p := *v.record.Primary
			p.Moment, p.Number, p.Target, p.TookOver = "", 0, "", false
			v.record.Primary = &p
		}
	}
}

// heal lets the user end all splits. Then the guests must pass through all sites without a refusal, and restore.
func (m *model) heal() {
	must := func(s *modelSite, what string, isNeeded bool, work func() error) {
		m.clock = m.clock.Add(time.Hour)
		s.start(what, work)
		err := s.advance(-1)
		m.expect(err == nil || !isNeeded, "after the faults, %s fails: %v", what, err)
	}
	at := 0
	for i, s := range m.sites {
		s.kill()
		s.isOffline, s.stopsAfter = false, 0
		if len(s.where((*modelVolume).isServable)) > len(m.sites[at].where((*modelVolume).isServable)) {
			at = i
		}
	}
	home := m.sites[at]
	if m.isCalm { // some site can go on with each guest
		for _, s := range m.sites {
			must(s, "a follow", false, func() error { return s.follow("t") })
		}
		for range 2 {
			for _, s := range m.sites {
				must(s, "a repeated promotion", false, func() error { return s.promote(false, false, "") })
				must(s, "a repeated demotion", false, func() error { return s.demote(false) })
			}
		}
		must(home, "new standbys", false, func() error { return home.restore(recovery.Request{Standby: true}) })
		must(home, "a promotion", true, func() error { return home.promote(false, false, "") })
	} else if home.volumes = home.where((*modelVolume).isServable); len(home.volumes) == 0 {
		return
	}
	if !m.isCalm {
		for _, s := range m.sites {
			if s != home {
				must(s, "a discard", false, func() error { return s.demote(true) })
				s.volumes = s.where(func(v *modelVolume) bool {
					o := home.named(v.name)
					return o != nil && o.series() == v.series() && v.record.Standby
				})
			}
		}
		must(home, "a takeover", true, func() error {
			return home.eachGroup(false, func(group []*modelVolume) error { return home.backUp(group, "t", true) })
		})
	}

	for range 2 {
		from, to := m.sites[at], m.sites[(at+1)%modelSites]
		isHere := func(v *modelVolume) bool { return from.named(v.name) != nil }
		for _, v := range from.volumes {
			m.write(v)
		}
		must(from, "a backup", true, func() error {
			return from.eachGroup(false, func(group []*modelVolume) error { return from.backUp(group, "t", false) })
		})
		must(to, "new standbys", false, func() error { return to.restore(recovery.Request{Standby: true}) })
		to.volumes = to.where(isHere)
		for range 2 {
			must(to, "a follow", false, func() error { return to.follow("t") })
		}
		if len(to.volumes) != len(from.volumes) || slices.ContainsFunc(to.volumes, func(v *modelVolume) bool {
			return v.series() != from.named(v.name).series()
		}) {
			return // the names are ambiguous
		}
		must(from, "a demotion", true, func() error { return from.demote(false) })
		must(to, "a promotion", true, func() error { return to.promote(false, false, "") })
		for _, v := range to.volumes {
			m.expect(!v.record.Standby && v.holds() == from.named(v.name).holds(), "a switch has left %s out", v.name)
		}
		at = (at + 1) % modelSites
		m.counts["healed switches"]++
	}
}

// playModel returns the fault that it has found, after the story up to there, or nil.
func playModel(t *testing.T, seed uint64, counts map[string]int) (story []string) {
	m := &model{world: newWorld(t), vault: newWorld(t), Rand: rand.New(rand.NewPCG(seed, 0)), isCalm: seed%3 == 0}
	m.truth, m.cache, m.vault.cache = newTruth(m, counts), &cache{}, &cache{}
	for i := range m.sites {
		m.sites[i] = m.newSite()
	}
	first := m.sites[0]
	first.volumes = []*modelVolume{first.newVolume("d0", "g"), first.newVolume("d1", "g")}
	m.write(first.volumes[0])
	m.write(first.volumes[1])
	m.must(first.backUp(first.volumes, "t", false))
	m.must(m.sites[1].restore(recovery.Request{Standby: true}))
	m.clock = m.clock.Add(time.Hour)

	for n := 20 + m.IntN(150); n > 0 && m.fault == ""; n-- {
		m.turn()
	}
	if m.fault == "" {
		m.heal()
	}
	for _, s := range m.sites {
		s.kill()
	}
	if m.fault == "" {
		return nil
	}
	return append(m.story[:m.faultAt], m.fault)
}

func TestModelOfSites(t *testing.T) {
	t.Parallel()
	worlds, counts := 500, map[string]int{}
	if testing.Short() {
		worlds = 12
	}
	for seed := range mutate.Seeds(testseed.New(t), worlds) {
		if story := playModel(t, seed, counts); story != nil {
			t.Fatalf("seed %d has violated a promise: %s\n%s", seed, story[len(story)-1], strings.Join(story, "\n"))
		}
	}
	t.Log(counts)
}

package backup

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/test/mutate"
	"github.com/gravenio/graven/test/testseed"
)

// walk is a random history of a series with up to four sites, in which the user follows the manual.
type walk struct {
	*world
	*rand.Rand
	// vault is a second target, which gets some of the backups. All standbys follow it, too.
	vault    *world
	primary  *fakeVolume
	standbys []*fakeVolume
	sites    int
	keeps    int32
	// givenUp has the identities of the backups that a drill, or a site that has given way, has made.
	givenUp map[string]bool
	story   []string
	broken  string
}

func (w *walk) expect(holds bool, what string) {
	if !holds && w.broken == "" {
		w.broken = what
	}
}

func (w *walk) do(v *fakeVolume, what string, operation func() error) {
	if w.broken != "" {
		return
	}
	w.clock, w.story = w.clock.Add(time.Minute), append(w.story, v.record.ClusterID+" "+what)
	if err := operation(); err != nil {
		w.broken = what + " fails"
		w.story = append(w.story, err.Error())
	}
}

func (w *walk) backUp(v *fakeVolume, isGivenUp bool) {
	w.do(v, "backs up", func() error { return v.write(0).backupKeeping(w.keeps, nil) })
	w.givenUp[v.snapshots[len(v.snapshots)-1].identity()] = isGivenUp
	if w.IntN(3) == 0 {
		w.do(v, "backs up to the vault", func() error { return v.backupTo(w.vault) })
	}
}

func (w *walk) follow(v *fakeVolume) {
	if w.IntN(2) == 0 {
		w.followVault(v)
	}
	w.do(v, "follows", func() error { return v.follow(nil) })
}

func (w *walk) followVault(v *fakeVolume) {
	before, s := v.record, withPolicies(v.siteIn(w.vault), "t", "vault")
	w.do(v, "follows the vault", func() error { return errorOf(s.Follow(w.Context())) })
	v.record.Target = before.Target // as the control plane does while a policy names that target
	w.expect(!before.Discard || v.record.Discard, "the vault has chosen the survivor")
}

func (w *walk) demote(v *fakeVolume) { w.do(v, "demotes", func() error { return v.demote(nil) }) }

func (w *walk) promote(v *fakeVolume) { w.do(v, "promotes", func() error { return v.promote(nil) }) }

func (w *walk) forces(v *fakeVolume) { w.do(v, "forces", func() error { return w.force(v) }) }

func (w *walk) discard(v *fakeVolume) {
	if !v.record.Standby && w.IntN(4) == 0 {
		w.do(v, "demotes, unless it is a drill", func() error {
			isUnbacked := v.snapshots[len(v.snapshots)-1].isPromotion()
			err := v.demote(nil)
			if err != nil && isUnbacked && strings.Contains(err.Error(), "has not given way") {
				return nil
			}
			return err
		})
	}
	w.do(v, "discards", func() error { return errorOf(v.site(nil).Demote(w.Context(), true)) })
	if last := v.snapshots[len(v.snapshots)-1]; last.isDemotion() {
		w.givenUp[last.identity()] = true
		_ = v.site(nil).DiscardIn(w.Context(), w.vault.target(nil)) // the command only warns
	}
}

func (w *walk) addStandby() {
	s := w.emptyVolume()
	s.record.ClusterID = string(rune('A' + w.sites))
	w.sites, w.standbys = w.sites+1, append(w.standbys, s)
	w.do(s, "joins", func() error {
		b, _, _ := Newest(w.backups(), "v1", recovery.Here{StandbyIn: s.record.ClusterID})
		return cmp.Or(w.target(nil).Restore(w.Context(), b, s.Import), s.site(nil).Join(w.Context(), b))
	})
}

// settle wants that all standbys get the primary's next backup.
func (w *walk) settle() {
	w.backUp(w.primary, false)
	for _, s := range w.standbys {
		w.catchUp(s)
		w.expect(s.disk.equals(w.primary.disk), "a standby does not follow")
	}
	w.do(w.primary, "backs up to the vault", func() error { return w.primary.backupTo(w.vault) })
	w.expect(w.primary.record.Split == "", "the primary has a split")
}

func (w *walk) step() {
	i := w.IntN(len(w.standbys))
	p, s := w.primary, w.standbys[i]
	switch w.IntN(9) {
	case 0:
		w.backUp(p, false)
	case 1:
		w.catchUp(s)
		w.expect(!w.givenUp[s.record.Followed], "a standby has followed what was given up")
	case 2: // a planned switch
		w.demote(p)
		w.promote(s)
		w.expect(s.disk.equals(p.disk), "a switch has lost a write")
		w.primary, w.standbys[i] = s, p
		w.follow(p)
	case 3: // a switch that is called off
		if p.record.Split == "" {
			w.demote(p)
			w.promote(p)
		}
	case 4, 5:
		w.drill(s, w.standbys[w.IntN(len(w.standbys))])
	case 6:
		w.failOver(i)
	case 7:
		w.settle()
		w.tidy()
	case 8:
		if len(w.standbys) < 3 {
			w.addStandby()
		}
	}
}

// drill promotes a standby, or two of them, beside the primary.
func (w *walk) drill(first, second *fakeVolume) {
	drills := slices.Compact([]*fakeVolume{first, second})
	for _, s := range drills {
		w.catchUp(s)
		w.forces(s)
	}
	for range w.IntN(4) {
		v := []*fakeVolume{w.primary, first, second}[w.IntN(3)]
		w.backUp(v, v != w.primary)
	}
	if len(drills) > 1 { // or else each may take the other for the survivor of a failover
		w.backUp(w.primary, false)
		w.backUp(second, true)
	}
	for _, s := range drills {
		w.discard(s)
		w.follow(s)
		w.expect(!w.givenUp[s.record.Followed], "a standby has followed a drill")
	}
}

// failOver promotes a standby in place of the primary, which is permanently lost, or gives way.
func (w *walk) failOver(i int) {
	p, s, isLost := w.primary, w.standbys[i], w.IntN(2) == 0
	w.catchUp(s)
	w.forces(s)
	w.primary, w.standbys[i] = s, p
	if isLost {
		w.backUp(s, false)
		w.standbys = slices.Delete(w.standbys, i, i+1)
		for _, further := range w.standbys {
			w.discard(further)
			w.follow(further)
		}
		w.addStandby()
		return
	}
	for _, v := range w.Perm(4) {
		w.backUp([]*fakeVolume{s, p, s, p}[v], v%2 == 1)
	}
	if further := w.standbys[w.IntN(len(w.standbys))]; further != p {
		w.follow(further)
	}
	w.discard(p)
	w.follow(p)
}

// catchUp lets a standby take the steps that it may need to reach the primary's newest backup.
func (w *walk) catchUp(s *fakeVolume) {
	for followed := "nothing"; followed != s.record.Followed && w.broken == ""; {
		followed = s.record.Followed
		w.follow(s)
	}
}

// tidy deletes what the switches have left.
func (w *walk) tidy() {
	isOfSwitch := func(name string) bool {
		return strings.HasPrefix(name, demoted) || strings.HasPrefix(name, promoted)
	}
	if w.IntN(3) > 0 {
		w.story = append(w.story, "snapshots deleted")
		for _, v := range append(slices.Clone(w.standbys), w.primary) {
			v.snapshots = slices.DeleteFunc(v.snapshots, func(s Snapshot) bool { return isOfSwitch(s.Name) })
		}
	}
	if w.IntN(3) > 0 {
		w.story = append(w.story, "backups deleted")
		for _, b := range w.backups() {
			if isOfSwitch(b.Snapshot) {
				w.must(w.rm(nil, b))
			}
		}
	}
}

func (w *walk) check() {
	all := w.backups()
	var own *Backup
	states := recovery.States(Listed(all), recovery.Here{})
	for i, b := range all {
		w.expect(!w.givenUp[b.identity] || !slices.Contains(states, i), "a restore can get what was given up")
		w.expect(w.givenUp[b.identity] || slices.Contains(states, i), "a restore can't get a true state")
		if b.volumeID == w.primary.id {
			own = b
		}
	}
	for _, name := range []string{"v1", own.series} {
		got, _, _ := Newest(all, name, recovery.Here{})
		w.expect(got == own, "a restore gets an old backup")
	}
	w.expect(w.newest("v1", w.primary).name == own.name, "the primary's cluster gets an old backup")
}

func TestRandomHistoriesOfSites(t *testing.T) {
	t.Parallel()
	count := 60
	if testing.Short() {
		count = 3
	}
	for seed := range mutate.Seeds(testseed.New(t), count) {
		w := &walk{world: newWorld(t), Rand: rand.New(rand.NewPCG(seed, 0)), sites: 1, givenUp: map[string]bool{}}
		w.vault, w.primary, w.keeps = newWorld(t), w.emptyVolume(), []int32{1, 100}[w.IntN(2)]
		w.primary.record.ClusterID, w.story = "A", []string{fmt.Sprint("the policy keeps ", w.keeps)}
		w.backUp(w.primary, false)
		w.addStandby()
		for n := 1 + w.IntN(8); n >= 0 && w.broken == ""; n-- {
			if n > 0 {
				w.step()
			} else {
				w.settle()
			}
			if w.broken == "" {
				w.check()
			}
		}
		if w.broken != "" {
			t.Fatalf("seed %d: %s: %s", seed, w.broken, strings.Join(w.story, ", "))
		}
	}
}

package recovery

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/mutate"
	"github.com/gravenio/graven/test/testseed"
)

// state is a backup in the tree of a disk's states.
type state struct {
	openapi.Backup
	parent *state
	// isGivenUp says that its site has written it during a split, and has then given way.
	isGivenUp, isDeleted bool
}

// site is one of the two volumes of a series.
type site struct {
	Volume
	head  *state
	split []*state // what it has written during the present split
}

// sites is the history of a series: switches, drills and failovers, and the deletion of backups.
type sites struct {
	*rand.Rand
	primary, standby *site
	states           []*state
	minute           int
	story            []string
	// tidies says that the user deletes the backups of planned switches after a later one, as the manual advises.
	tidies bool
}

func (w *sites) now() time.Time {
	w.minute++
	return night(1).Add(time.Duration(w.minute) * time.Minute)
}

func (w *sites) backUp(s *site, prefix string) *state {
	at := w.now()
	name := fmt.Sprint(prefix, s.ID, w.minute)
	s.head = &state{parent: s.head, Backup: openapi.Backup{
		BackupID: name, Series: "a", VolumeID: s.ID, Volume: "v", Snapshot: name, TakenAt: at, Identity: name,
		ClusterID: s.ID, Followed: s.Protection.Followed, Final: prefix == Demoted,
	}}
	if n := len(s.Snapshots); n > 0 {
		s.head.PromotedAt = s.Snapshots[n-1].Time
	}
	w.states, s.split, w.story = append(w.states, s.head), append(s.split, s.head), append(w.story, name)
	return s.head
}

func (w *sites) follow() {
	w.standby.head, w.standby.Protection.Followed = w.primary.head, w.primary.head.Identity
	w.story = append(w.story, "follow")
}

func (w *sites) promote(s *site) {
	s.Snapshots = append(s.Snapshots, Snapshot{ID: uuid.New(), Name: Promoted + s.ID, Time: w.now()})
}

func (w *sites) step() {
	switch w.IntN(6) {
	case 0:
		w.follow()
	case 1: // a planned switch
		w.backUp(w.primary, Demoted)
		w.follow()
		w.promote(w.standby)
		w.backUp(w.standby, Promoted)
		if w.primary, w.standby = w.standby, w.primary; w.tidies {
			w.backUp(w.primary, "")
		}
		w.follow()
	case 2: // a forced promotion; either site gives way afterwards
		w.story, w.primary.split, w.standby.split = append(w.story, "force"), nil, nil
		w.promote(w.standby)
		for range w.IntN(4) {
			w.backUp([]*site{w.primary, w.standby}[w.IntN(2)], "")
		}
		if w.IntN(2) == 0 {
			w.primary, w.standby = w.standby, w.primary
			w.backUp(w.primary, "") // the other site can follow only a backup
		}
		w.backUp(w.standby, Demoted).Discarded = true
		for _, s := range w.standby.split {
			s.isGivenUp = true
		}
		w.story = append(w.story, "discarded")
		w.follow()
	default:
		w.backUp(w.primary, "")
	}
}

// TestSites restores a primary in place to each time of its random history. It must get nothing that was given up,
// and nothing older than the newest backup of its own past.
func TestSites(t *testing.T) {
	t.Parallel()
	for seed := range mutate.Seeds(testseed.New(t), 2000) {
		w := &sites{Rand: rand.New(rand.NewPCG(seed, 0)), primary: &site{}, standby: &site{}}
		w.primary.ID, w.standby.ID, w.tidies = "a", "b", w.IntN(2) == 0
		w.backUp(w.primary, "")
		w.follow()
		for range 1 + w.IntN(8) {
			w.step()
		}
		if w.tidies {
			for _, s := range w.states {
				s.isDeleted = isOfSwitch(s.Snapshot) && !s.Discarded && s != w.primary.head
			}
			w.story = append(w.story, "deleted")
		}
		if broken := w.check(); broken != "" {
			t.Fatalf("seed %d: violated: %s\n%s", seed, broken, strings.Join(w.story, " "))
		}
	}
}

func (w *sites) check() (broken string) {
	v := w.primary.Volume
	v.Name, v.Protection.Series = "v", "a"
	f := &Facts{ClusterID: v.ID, Volumes: []Volume{v}}
	for _, s := range w.states {
		if !s.isDeleted {
			f.Backups = append(f.Backups, s.Backup)
		}
	}
	for _, at := range w.states {
		past := w.primary.head
		for past != nil && (past.isDeleted || past.TakenAt.After(at.TakenAt)) {
			past = past.parent
		}
		plan, err := Plan(&Request{Action: openapi.RecoveryRestore, Of: "all", InPlace: true, At: at.TakenAt}, f)
		if err != nil {
			return err.Error()
		}
		got := slices.IndexFunc(w.states, func(s *state) bool { return s.Snapshot == plan.Items[0].Snapshot })
		if got < 0 || w.states[got].isGivenUp || w.states[got].TakenAt.Before(past.TakenAt) {
			return fmt.Sprintf("at %s it gets %q, want %s", at.Snapshot, plan.Items[0].Snapshot, past.Snapshot)
		}
	}
	return ""
}

func TestOnlyTheUserChoosesASite(t *testing.T) {
	t.Parallel()
	const failover = "v t 10 writer=b cluster=bbbb forced=vs"
	for name, c := range map[string]struct {
		*script
		want, named string
	}{
		"the former site is lost":              {history("v s 0", failover), "v:two-sites", "v@t"},
		"the former site has returned":         {history("v s 0", failover, "v stale 20"), "v:two-sites", "v@t"},
		"its backups from before have expired": {history(failover, "v stale 20"), "v:two-sites", "v@t"},
		"the former site has given way": {
			history("v s 0", failover, "v demoted:1 20 discarded"), "v@t", "v@t",
		},
		"only one disk of a guest shows it": {
			history("v s 0 partners=w", failover+" partners=w", "w s 0 partners=v"),
			"v:two-sites w:group-blocked", "v@t w:no-backup",
		},
	} {
		for cluster, want := range map[string]string{"": c.want, "bbbb": c.named} {
			r := Request{Action: openapi.RecoveryRestore, Of: "all", OfCluster: cluster}
			if got := summary(t, r, &c.Facts); strings.ReplaceAll(got, "!", "") != want {
				t.Errorf("%s, with the cluster %q: got %s, want %s", name, cluster, got, want)
			}
		}
	}
}

// advised is summary, after it has followed the first advice to name a site. A "?" stands for that refusal.
func advised(t *testing.T, r Request, f *Facts) string {
	t.Helper()
	plan, _ := Plan(&r, f) // summary reports an error
	for i := range plan.Items {
		_, site, ok := strings.Cut(plan.Items[i].Detail, "add --of-cluster ")
		if ok && plan.Items[i].Reason == twoSites {
			r.OfCluster = site[:4]
			return "?" + summary(t, r, f)
		}
	}
	return summary(t, r, f)
}

// A rehearsal has restored the last backup of v, and has made its own. So has a site that was rebuilt.
func TestOnlyTheUserChoosesBetweenACopyAndItsOrigin(t *testing.T) {
	t.Parallel()
	copied := history("a s 0 name=v", "x u 21 name=v cluster=bbbb origin=as")
	unknown := history("a s 0 name=v cluster=", "x u 21 name=v cluster=")
	for _, c := range []struct {
		*script
		r    Request
		want string
	}{
		{copied, Request{}, "a:namesake x:two-sites"},
		{copied, Request{OfCluster: "aaaa"}, "a@s x:other-cluster"},
		{copied, Request{OfCluster: "bbbb"}, "a:other-cluster x@u"},
		{unknown, Request{}, "a:namesake x:two-sites"},
		{unknown, Request{Except: []string{"a"}}, "a:excepted x@u"},
		{unknown, Request{Except: []string{"x"}}, "a@s x:excepted"},
	} {
		c.r.Action, c.r.Of = openapi.RecoveryRestore, "all"
		if got := summary(t, c.r, &c.Facts); got != c.want {
			t.Errorf("%+v: got %s, want %s", c.r, got, c.want)
		}
	}
}

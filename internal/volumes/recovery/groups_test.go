package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestNewStandbysMeetNamesakes(t *testing.T) {
	t.Parallel()
	s := history("old s 1438 name=v", "new t 1439 name=v", "a t 1439 partners=b", "b t 1439 partners=a")
	s.has(Volume{ID: "x", Name: "v", Protection: openapi.Protection{Standby: true, Series: "old"}})
	s.has(grouped("own", false))
	s.Policies = []openapi.Policy{{Name: "mirror", EverySeconds: 60, Backup: "offsite"}}
	plan, err := Plan(&Request{Action: openapi.RecoveryFollow, Of: "all", Policy: "mirror"}, &s.Facts)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, v := range plan.Items {
		got = append(got, fmt.Sprint(v.Volume, " ", v.State, " ", v.Together))
	}
	want := []string{"a planned vm-aaaa", "b planned vm-aaaa", "v exists ", "v-new planned "}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStandbyThatIsBeingImportedTakesNoGroup(t *testing.T) {
	t.Parallel()
	primary := &openapi.FollowedPrimary{Together: "vm", ClusterID: "aaaa", Members: &[]string{"x"}}
	job := openapi.Job{Kind: openapi.JobRestore, Volume: "a", Request: openapi.JobRequest{Standby: true}}
	others := []Volume{grouped("a", false)}
	importing, other := GroupOf(primary, others, []openapi.Job{job}), GroupOf(primary, others, nil)
	if importing != "vm" || other != "vm-aaaa" {
		t.Errorf("got %s beside a standby, and %s beside another guest", importing, other)
	}
}

func TestNewStandbyJoinsItsGuestUnderAnyName(t *testing.T) {
	t.Parallel()
	in := func(together, cluster string) *openapi.FollowedPrimary {
		return &openapi.FollowedPrimary{Together: together, ClusterID: cluster, Members: &[]string{"system"}}
	}
	stranger := grouped("system", false)
	stranger.Protection.Standby = true
	if got := GroupOf(in("other", "aaaa"), []Volume{stranger}, nil); got != "other" {
		t.Errorf("beside a mate that has yet to follow from another guest: got the group %s", got)
	}
	for name, c := range map[string]struct {
		followed *openapi.FollowedPrimary
		want     string
	}{
		"a guest that has switched":    {in("vm-cccccccc", "aaaa"), "vm"},
		"one that has yet to follow":   {nil, "vm"},
		"one that has yet to be moved": {in("vm", "aaaa"), "vm-cccccccc"},
	} {
		mate := grouped("system", false)
		mate.Protection.Standby, mate.Protection.Primary = true, c.followed
		s := history("system s 0 members=new together=vm-cccccccc",
			"new s 0 members=system together=vm-cccccccc").has(mate)
		s.Policies = []openapi.Policy{{Name: "p", Backup: "t", EverySeconds: 86400}}
		plan, err := Plan(&Request{Action: openapi.RecoveryFollow, Policy: "p", Of: "all"}, &s.Facts)
		if err != nil {
			t.Fatal(err)
		}
		if got := plan.Items[0]; got.State != openapi.VerdictPlanned || cmp.Or(got.Together, "vm-cccccccc") != c.want {
			t.Errorf("%s: got %+v, want the group %s", name, got, c.want)
		}
	}
}

func TestStandbyFollowsOnlyAMoveOfItsPrimary(t *testing.T) {
	t.Parallel()
	in := func(together, cluster string, members ...string) *openapi.FollowedPrimary {
		return &openapi.FollowedPrimary{Together: together, ClusterID: cluster, Members: &members}
	}
	pending := in("new", "aaaa")
	pending.MovedFrom = new("vm")
	promotedIn := func(together string) *openapi.FollowedPrimary {
		now := in("new", "bbbb", "x")
		now.PromotedIn = &together
		return now
	}
	for name, c := range map[string]struct {
		before, now *openapi.FollowedPrimary
		together    string
		moves       bool
	}{
		"a move":                     {in("vm", "aaaa"), in("new", "aaaa"), "vm", true},
		"a group of the user":        {in("vm", "aaaa"), in("new", "aaaa"), "own", false},
		"a move that has failed":     {pending, in("new", "aaaa"), "vm", true},
		"a move that has succeeded":  {pending, in("new", "aaaa"), "new", false},
		"the next move":              {pending, in("third", "aaaa"), "new", true},
		"the move back":              {pending, in("vm", "aaaa"), "new", true},
		"the other site's name":      {in("vm", "", "x"), in("vm-12345678", "bbbb", "x"), "vm", false},
		"a choice of the other site": {in("vm", "", "x"), promotedIn("new"), "vm", false},
		"a move with a former mate":  {in("vm", "", "x"), promotedIn("vm"), "vm", true},
		"a move after a switch":      {in("vm", "", "x"), in("new", "bbbb"), "vm", true},
		"a move from the spare name": {in("vm-12345678", "bbbb"), in("new", "bbbb"), "vm", true},
	} {
		if from := MovedFrom(c.before, c.now, c.together); (from != nil) != c.moves {
			t.Errorf("%s: the standby moves: %t", name, from != nil)
		}
	}
}

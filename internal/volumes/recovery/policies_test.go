package recovery

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestStandbysKeepTheirPolicies(t *testing.T) {
	t.Parallel()
	s := history("a s 1439 name=v", "b t 1439 name=v cluster=bbbb", "old s 0")
	s.Policies = []openapi.Policy{{Name: "mirror", EverySeconds: 60, Backup: "offsite"}}
	s.Backups[0].Spec.Policies = []string{"nightly", "tape"}
	s.Backups[0].Policies = &[]openapi.Policy{nightly(), {Name: "tape", Backup: "vault", Default: true}}
	plan, err := Plan(&Request{Action: openapi.RecoveryFollow, Of: "all", Policy: "mirror"}, &s.Facts)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, v := range plan.Items {
		got = append(got, fmt.Sprint(v.Volume, " ", v.State, v.Policies))
	}
	for _, p := range plan.Policies {
		got = append(got, fmt.Sprint(p.Name, " ", p.Default))
	}
	want := []string{
		"old skipped[]", "v-a planned[mirror nightly]", "v-b planned[mirror]", "nightly false", "tape false",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRestoreWarnsOfAWeakerPolicy(t *testing.T) {
	t.Parallel()
	former := openapi.Policy{Name: "nightly", EverySeconds: 86400, KeepDaily: 30, Backup: "offsite"}
	for _, c := range []struct {
		own  openapi.Policy
		want string
	}{
		{openapi.Policy{EverySeconds: 3600, KeepDaily: 31, Backup: "nas"}, "a@s"},
		{openapi.Policy{EverySeconds: 86400, KeepDaily: 30}, "a@s!"},
		{openapi.Policy{EverySeconds: 86400, KeepDaily: 2, Backup: "offsite"}, "a@s!"},
	} {
		f := &history("a s 0").Facts
		f.Backups[0].Spec.Policies, f.Backups[0].Policies = []string{former.Name}, &[]openapi.Policy{former}
		c.own.Name = former.Name
		f.Policies = []openapi.Policy{c.own}
		if got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, f); got != c.want {
			t.Errorf("%+v: got %s, want %s", c.own, got, c.want)
		}
	}
}

// Disk b has stalled right after the nightly backup, although the guest is mirrored each minute.
func TestStepBackIsLimitedByTheGuestsQuickerPolicy(t *testing.T) {
	t.Parallel()
	nightly, mirror := nightly(), openapi.Policy{Name: "mirror", EverySeconds: 60}
	const common, later = "auto:nightly:20270101T020000Z", "auto:mirror:20270101T120000Z"
	f := &history("a "+common+" 0 partners=b", "a "+later+" 600 partners=b", "b "+common+" 0 partners=a").Facts
	f.Backups[1].Policies, f.Backups[2].Policies = &[]openapi.Policy{nightly, mirror}, &[]openapi.Policy{nightly}
	got := summary(t, Request{Action: openapi.RecoveryRestore, Of: "all", Target: "t"}, f)
	if want := "a:large-step-back b:large-step-back"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFormerTargetOfSwitchesIsNotChosen(t *testing.T) {
	t.Parallel()
	policies := []openapi.Policy{{Backup: "offsite"}, {Backup: "vault"}}
	for last, want := range map[string]string{"vault": "vault", "former": ""} {
		if got, _ := TargetOfSites(policies, &openapi.Protection{Target: last}); got != want {
			t.Errorf("after a switch through %s: got %q, want %q", last, got, want)
		}
	}
	if got, _ := TargetOfSites(nil, &openapi.Protection{Backups: []openapi.NewestBackup{{Target: "t"}}}); got != "t" {
		t.Errorf("without a policy: got %q, want the target of its backups", got)
	}
}

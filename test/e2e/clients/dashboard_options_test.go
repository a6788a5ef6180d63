package clients

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/browser"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/testcluster"
)

func TestDashboardTakesEveryOption(t *testing.T) {
	o := newOperator(t)
	e2e.Must(t, "policy", "set", "nightly", "--every", "daily", "--keep-last", "1", "--api", o.API)
	unmeetable := []string{"label", "media", "encrypt", "master-key"} // in this cluster
	steps := []step{press("create"), fill("name", "db")}
	var want spec.Spec
	for _, option := range spec.Options() {
		if slices.Contains(unmeetable, option.Name) {
			continue
		}
		if err := option.Parse(&want, option.Example); err != nil {
			t.Fatal(err)
		}
		steps = append(steps, fill("spec-"+option.Name, option.Example))
	}
	onBothScreens(o.ctx, t, "defaults", steps[0], browser.Holds(`document.querySelector("#ask details").open = true`),
		browser.Has(`#ask-spec-replicas[placeholder="Default: 3"]`), browser.Has(`#ask option[value=zone]`),
		browser.Lacks(`#ask option:is([value=daemon], [value=volatile])`))
	o.refused("label", "label", append(steps[1:], fill("spec-label", "site=nowhere"))...)
	o.refused("thousands", "such as 2000 or 2k", fill("spec-label", ""), fill("spec-iops", "2.000"))
	o.answer("options", "one failed host stops it", fill("spec-iops", "2k"), fill("spec-failure-domain", "Daemon"))
	if unmet := spec.Unmet(want, o.Volume("db").Spec); unmet != nil {
		t.Errorf("the volume lacks %v", unmet)
	}
	o.look("placement", o.open("volumes/db"), browser.Shows("#detail", "failure domain daemon"),
		browser.Shows("#detail .notice", "one failed host stops it"))
}

func TestDashboardShowsWhatACloneInherits(t *testing.T) {
	o := newOperator(t)
	e2e.Must(t, "volume", "create", "db", "--size", "1GiB", "--block-size", "4096", "--api", o.API)
	e2e.Must(t, "volume", "snapshot", "create", "db@first", "--api", o.API)
	o.answer("clone", "Cloned", o.open("volumes/db"), press("clone"), fill("name", "twin"),
		browser.Has(`#ask-spec-block-size[placeholder="Default: as its origin"]`),
		browser.Has(`#ask-spec-replicas[placeholder="Default: 3"]`))
	if got := o.Volume("twin").Spec.BlockSizeBytes; got != 4096 {
		t.Errorf("the clone's block size is %d, want 4096", got)
	}
}

// A user may mean two thousand, and would otherwise not learn of the mistake.
func TestDashboardSaysHowANewVolumesBandwidthWasRead(t *testing.T) {
	o := newOperator(t)
	o.answer("created", "Limits: 2 MiB/s.", press("create"), fill("name", "db"),
		browser.Holds(`document.querySelector("#ask details").open = true`), fill("spec-bandwidth", "2.000MiB"))
}

// A clone inherits locked limits only as a whole.
func TestDashboardSaysWhatReplacesLockedLimits(t *testing.T) {
	o := newOperator(t)
	do := func(args ...string) { e2e.Must(t, append(args, "--api", o.API)...) }
	do("volume", "create", "db", "--size", "1GiB", "--capacity", "64MiB", "--iops", "500", "--lock-limits")
	do("volume", "snapshot", "create", "db@first")
	o.answer("locked", "Cloned", o.open("volumes/db"), press("clone"), fill("name", "twin"),
		browser.Holds(`document.querySelector("#ask details").open = true`),
		fill("spec-capacity", "64MiB"), fill("spec-bandwidth", "1MiB"),
		browser.Shows("#ask-body", "replaces all of them, and the lock"))
	if got := o.Volume("twin").Limits; got.IOPS != 0 || got.Locked {
		t.Errorf("the clone has the limits %+v, want only its bandwidth", got)
	}

	do("volume", "set", "db", "--lock-limits=no")
	o.look("unlocked", press("clone"), browser.Has(`#ask[open] #ask-spec-iops[placeholder="Default: no limit"]`))
}

// `graven volume set --together` exempts no volume from a later default policy.
func TestDashboardGroupKeepsTheDefaultPolicy(t *testing.T) {
	o := restorer{newOperator(t)}
	o.do("policy set nightly --every daily --keep-last 2")
	o.do("volume create plain --size 1MiB --capacity 64MiB")
	o.do("volume create exempt --size 1MiB --capacity 64MiB --policy nightly")
	getsDefault := func(name string) bool {
		return *cmp.Or(o.Show().Volume(name).Spec.DefaultPolicy, new(true))
	}

	o.answer("group", "Set the policies", o.open("volumes/plain"), press("policies"), fill("together", "vm1"))
	o.answer("untick", "Set the policies", o.open("volumes/exempt"), browser.Shows("#detail h2", "exempt"),
		press("policies"), browser.Press("#ask[open] #ask-policies input"))
	if plain, exempt := getsDefault("plain"), getsDefault("exempt"); !plain || exempt {
		t.Errorf("a default policy is for plain: %t, and for exempt: %t; want only plain", plain, exempt)
	}
}

// The disks of a guest are selected to give them a group, and only one of them has the policy nightly.
func TestDashboardKeepsAPolicyThatOnlySomeVolumesHave(t *testing.T) {
	o := restorer{newOperator(t)}
	o.do("policy set hourly --every hourly --keep-last 2")
	o.do("policy set nightly --every daily --keep-last 2")
	o.do("volume create data --size 1MiB --capacity 64MiB --policy nightly")
	o.do("volume create root --size 1MiB --capacity 64MiB")
	o.look("both", pick("data"), pick("root"))
	click := func(name string) step { return browser.Press("#ask[open] #ask-policies [value=" + name + "]") }

	for _, c := range []struct {
		steps      []step
		data, root string
	}{
		{[]step{fill("together", "vm1")}, "nightly", ""},
		{[]step{click("hourly")}, "hourly,nightly", "hourly"},
		{[]step{click("nightly"), click("nightly")}, "hourly", "hourly"},
	} {
		o.answer("set", "Set the policies", append([]step{press("policies"), asks("Policies of")}, c.steps...)...)
		has := func(name string) string { return strings.Join(o.Show().Volume(name).Spec.Policies, ",") }
		if data, root := has("data"), has("root"); data != c.data || root != c.root {
			t.Fatalf("the volumes have %q and %q, want %q and %q", data, root, c.data, c.root)
		}
	}
}

// Whoever sets a group vouches that the volume belongs to it. An admin who only ticks a policy must not join bob's
// volume to ann's guest, whose snapshots it could then hold up.
func TestDashboardSetsNoGroupThatTheUserHasLeftAlone(t *testing.T) {
	o := restorer{newOperator(t)}
	o.do("policy set quick --every 5s --keep-last 2")
	const create = "volume create --size 1MiB --capacity 64MiB --together vm1 "
	o.do(create + "root --owner ann --group team")
	o.do(create + "other --owner bob")
	o.do("volume set other --add-group team") // as bob may, without being a member
	o.answer("ticked", "Set the policies", o.open("volumes/other"), press("policies"),
		browser.Press("#ask[open] #ask-policies input"))

	o.do("volume set root --policy quick")
	var taken []openapi.JobVolume
	await.Until(t, "a snapshot of root", func() bool {
		for _, job := range e2e.Decoded[openapi.JobList](t, o.do("job ls --volume root -o json")).Items {
			if job.Kind == openapi.JobSnapshot {
				taken = job.Volumes
			}
		}
		return taken != nil
	})
	if len(taken) != 1 {
		t.Errorf("the snapshot is of %+v, want only root", taken)
	}
}

func TestDashboardShowsALockOnLimits(t *testing.T) {
	o := restorer{newOperator(t)}
	o.do("volume create db --size 1MiB --capacity 64MiB --iops 500")
	for _, c := range []struct{ lock, want string }{{"yes", "500 IOPS, locked"}, {"no", "500 IOPS"}} {
		o.look("sent", o.open("volumes/db"), press("limits"), fill("lock", c.lock), browser.Press("#ask-submit"),
			browser.Has("#reports .good"))
		o.wantNotice(c.want + ".")
		o.look("shown", browser.Shows("#detail", "Limits"+c.want+"Policies"), browser.Press("#reports button"))
	}
}

// After a restore of etcd the counts may be too low, and saving the policy makes it delete by them.
func TestDashboardWarnsOfAPausedRetention(t *testing.T) {
	e2e.Long(t)
	o, c := &operator{t: t, ctx: browser.Start(t)}, testcluster.Restorable(t)
	e2e.Must(t, "policy", "set", "nightly", "--every", "daily", "--keep-last", "2", "--api", c.URL)
	check := func(isPaused bool) {
		t.Helper()
		o.look("policy", chromedp.Navigate("about:blank"), chromedp.Navigate(c.URL+"/#/policies"),
			browser.Press("td [data-action=policy]"), asks("Policy nightly"))
		for _, selector := range []string{"[data-policy]", "#ask-body"} {
			if shown := o.text(selector); strings.Contains(shown, "etcd was restored") != isPaused {
				t.Errorf("%s has %q; want a warning: %t", selector, shown, isPaused)
			}
		}
	}

	c.Restore(t, c.Backup(t))
	await.Until(t, "the pause of the retention", func() bool {
		out, _, _ := e2e.Run(t, nil, "policy", "ls", "--api", c.URL)
		return strings.Contains(out, "until it is set again")
	})
	check(true)
	o.answer("confirmed", "Saved policy nightly")
	check(false)
}

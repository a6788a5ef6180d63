package clients

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/browser"
	"github.com/gravenio/graven/test/e2e"
)

func TestDashboardRestoresABackup(t *testing.T) {
	o := newOperator(t)
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	db := e2e.RandomBytes(1, 4<<20)
	o.answer("upload", "Uploaded", press("upload-new"), o.choose(map[string][]byte{"db.raw": db}))
	o.look("targets", o.open("backups"), browser.Shows("[data-target]", "ok3 agents"),
		browser.Shows("#view", "Volumes without a backup (1)"))
	o.answer("backup", "Backed up volume db", o.open("volumes/db"), press("backup"))
	o.look("newest", browser.Shows("#detail", "ago in offsite"))
	o.look("protected", o.open("backups"), browser.Shows("#volume-body", "Each volume has a backup"),
		o.open("volumes/db"))
	o.refused("restore-taken", "db", browser.Has("#detail"), press("restore"),
		browser.Shows("#ask-plan", "with 4 MiB of data"), fill("name", "db"))
	o.answer("restore", "Restored volume again", fill("name", "again"))
	o.look("list", o.open("volumes"), browser.Shows("[data-volume=db] [data-title=Backup]", "ago"))

	o.answer("delete", "Deleted volume db", o.open("volumes/db"), press("delete"), fill("confirm", "db"))
	o.answer("restore-deleted", "Restored volume db", o.open("backups"), browser.Press("td [data-action=restore]"),
		fill("name", "db"))
	o.answer("download", "downloading", o.open("volumes/db"), press("download"))
	e2e.Compare(t, o.saved("db.raw"), db)
}

func TestDashboardKeepsAGuestsDisksTogether(t *testing.T) {
	o := newOperator(t)
	do := func(args ...string) string { return e2e.Must(t, append(args, "--api", o.API)...) }
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	for _, name := range []string{"root", "data"} {
		do("volume", "create", name, "--size", "1GiB", "--capacity", "64MiB", "--together", "vm1")
	}
	o.answer("backup", "Backed up 2 volumes", o.open("volumes"), browser.Has("[data-volume=root]"),
		browser.Has("[data-volume=data]"), browser.Press("#select-all"), press("backup"))
	snapshotOf := func(name string) string { return o.Show().Volume(name).Protection.Backups[0].Snapshot }
	if root, data := snapshotOf("root"), snapshotOf("data"); root != data {
		t.Errorf("the backups are of the snapshots %s and %s", root, data)
	}

	do("volume", "rm", "root", "--yes", "--snapshots")
	do("volume", "rm", "data", "--yes", "--snapshots")
	o.look("plan", o.open("backups"), press("restore-many"), browser.Shows("#ask-plan", "2 planned"))
	do("backup", "restore", "root", "--to", "root")
	o.refused("outdated", "The plan has changed")
	o.answer("rest", "Restored volume data", browser.Shows("#ask-plan", "1 planned, 1 exists"))

	// The stub says that an earlier job restores data, and then that this job was cancelled.
	do("volume", "rm", "root", "--yes", "--snapshots")
	do("volume", "rm", "data", "--yes", "--snapshots")
	o.look("begun", o.open("backups"),
		browser.Holds(`window.trueFetch = fetch, window.fetch = async (url, init) => {
			if (/jobs.earlier/.test(url)) return Response.json({ kind: "restore", volume: "data", state: "cancelled" });
			if (!/recovery-plan/.test(url)) return trueFetch(url, init);
			const plan = await (await trueFetch(url, init)).json();
			plan.items.find((v) => v.volume === "data" && v.state === "planned").job_id = "earlier";
			return Response.json(plan);
		}`), press("restore-many"), browser.Shows("#ask-plan", "2 planned"))
	o.look("cancelled", browser.Press("#ask-submit"), browser.Shows("#reports", "volume data was cancelled"))
}

// Each way in which the cluster overtakes a plan would give a guest the disks of two moments.
func TestDashboardChecksAPlanAgain(t *testing.T) {
	o := newOperator(t)
	do := func(args ...string) string { return e2e.Must(t, append(args, "--api", o.API)...) }
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	create := func(name string) {
		do("volume", "create", name, "--size", "1GiB", "--capacity", "64MiB", "--together", "vm1")
	}
	create("root")
	create("data")
	o.answer("backup", "Backed up 2 volumes", o.open("volumes"), browser.Has("[data-volume=root]"),
		browser.Has("[data-volume=data]"), browser.Press("#select-all"), press("backup"))
	do("volume", "rm", "root", "--yes", "--snapshots")
	do("volume", "rm", "data", "--yes", "--snapshots")

	create("root")
	o.refused("namesake", "can't be restored", o.open("backups"), press("restore-many"),
		browser.Shows("#ask-plan", "2 failed"))
	do("volume", "rm", "root", "--yes", "--snapshots")
	o.look("remedy", browser.Press("#ask-submit"), browser.Shows("#ask-plan", "2 planned"))

	do("backup", "restore", "root", "--to", "root")
	o.refused("no answer", "The plan has changed", browser.Holds(`window.trueFetch = fetch,
		window.fetch = (url, init) =>
			(/recovery-plan/.test(url) ? Promise.reject(new TypeError("no answer")) : trueFetch(url, init))`))
}

// A disk of the guest is replaced while the user reads the plan. Then only a volume of no guest gets a newer backup.
// At last, a planned backup is deleted.
func TestDashboardComparesOnlyTheMomentsThatAPlanNeeds(t *testing.T) {
	o := newOperator(t)
	do := func(args ...string) string { return e2e.Must(t, append(args, "--api", o.API)...) }
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	for name, group := range map[string]string{"root": "vm1", "data": "vm1", "solo": "none"} {
		do("volume", "create", name, "--size=1GiB", "--capacity=64MiB", "--together", group)
	}
	do("backup", "create", "solo")
	for _, snapshot := range []string{"one", "two"} {
		do("volume", "snapshot", "create", "root@"+snapshot, "data@"+snapshot)
		do("backup", "create", "root@"+snapshot)
		do("backup", "create", "data@"+snapshot)
	}
	root := o.Show().Volume("root").VolumeID
	restoreRoot := func(snapshot string) {
		do("volume", "rm", "root", "--yes", "--snapshots")
		do("backup", "restore", root+"@"+snapshot, "--to", "root")
	}
	do("volume", "rm", "data", "--yes", "--snapshots")
	restoreRoot("two")

	o.look("plan", o.open("backups"), press("restore-many"), browser.Fill("#ask-of", "all"),
		browser.Holds(`document.querySelector("#ask-of").dispatchEvent(new Event("change"))`),
		browser.Shows("#ask-plan", "1 planned, 2 exists"))
	restoreRoot("one")
	o.refused("replaced", "The plan has changed")
	restoreRoot("two")
	o.look("remedy", browser.Press("#ask-submit"), browser.Shows("#ask-plan", "1 planned, 2 exists"))
	do("backup", "create", "solo")
	o.answer("rest", "Restored volume data")

	do("volume", "rm", "root", "--yes", "--snapshots")
	do("volume", "rm", "data", "--yes", "--snapshots")
	o.look("both", o.open("backups"), press("restore-many"), browser.Shows("#ask-plan", "2 planned"))
	do("backup", "rm", root+"@two")
	o.refused("deleted", "The plan has changed")
}

// The stub answers the first guest's snapshot only when the second guest's backups have been sent.
func TestDashboardBacksUpAGuestBesideAHangingOne(t *testing.T) {
	o := newOperator(t)
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	for _, name := range []string{"a1", "a2", "a3", "b1", "b2"} {
		e2e.Must(t, "volume", "create", name, "--size=1GiB", "--capacity=64MiB", "--together", name[:1], "--api", o.API)
	}
	o.refused("refused", "3 of 5 requests failed", o.open("volumes"),
		browser.Holds(`document.querySelectorAll("[data-volume]").length === 5`), browser.Press("#select-all"),
		browser.Holds(`window.trueFetch = fetch, window.sent = 0, window.fetch = (url, init) => {
			const job = JSON.parse(init?.body ?? "{}");
			if (job.volumes?.length === 3) return new Promise((answer) => { window.answer = answer; });
			if (job.kind === "backup" && ++sent === 2) answer(Response.json({ state: "failed" }));
			return trueFetch(url, init);
		}`), press("backup"))
}

// The first stub fails the snapshot of the guest. With the second, it hangs, and the page's clock races.
func TestDashboardBacksUpTheOtherVolumesBesideAFailingGuest(t *testing.T) {
	o := newOperator(t)
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	for name, group := range map[string]string{"root": "vm1", "data": "vm1", "solo": "none"} {
		e2e.Must(t, "volume", "create", name, "--size=1GiB", "--capacity=64MiB", "--together", group, "--api", o.API)
	}
	o.refused("refused", "2 of 3 requests failed", o.open("volumes"),
		browser.Holds(`document.querySelectorAll("[data-volume]").length === 3`), browser.Press("#select-all"),
		browser.Holds(`window.trueFetch = fetch, window.fetch = (url, init) => (/"kind":"snapshot"/.test(init?.body)
			? Promise.resolve(Response.json({ state: "failed", problem: { detail: "no" } })) : trueFetch(url, init))`),
		press("backup"))
	o.refused("hung", "has not ended: its gateway", browser.Holds(`window.trueNow = Date.now, window.late = 0,
		Date.now = () => trueNow() + (late += 60000), window.fetch = (url, init) => (/"kind":"snap/.test(init?.body)
			? Promise.resolve(Response.json({ state: "running", waits_for: "its gateway" })) : trueFetch(url, init))`))
	o.answer("again", "Backed up 2 volumes", reports("Backed up volume solo"),
		browser.Holds(`Date.now = trueNow, fetch = trueFetch`))
}

// newAdmin signs in as an admin, and returns the step that signs in as a viewer.
func newAdmin(t *testing.T) (o *operator, do func(args ...string) string, asViewer step) {
	t.Helper()
	o = newOperator(t, "--tls")
	token := func(role string) step {
		printed := e2e.Must(t, "token", "new", role, "--role", role, "--file", filepath.Join(o.Data, "tls", "tokens"))
		return signInWith(regexp.MustCompile(`graven_\S+`).FindString(printed))
	}
	o.look("signed-in", browser.Shows("#link", "not signed in"), token("admin"), browser.Shows("#user", "admin"))
	return o, func(args ...string) string { return e2e.Must(t, append(args, o.As("admin")...)...) }, token("viewer")
}

func TestDashboardRestoresAGroup(t *testing.T) {
	o, do, asViewer := newAdmin(t)
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	disks := []string{"vm1-root", "vm1-data"}
	for _, name := range disks {
		do("volume", "create", name, "--size", "1GiB", "--capacity", "64MiB", "--together", "vm1")
	}
	do("volume", "create", "scratch", "--size", "1GiB", "--capacity", "64MiB", "--policy", "none")
	do("policy", "set", "nightly", "--every", "daily", "--keep-last", "2", "--backup", "offsite", "--default")
	for _, name := range disks {
		await.Until(t, name+" has a backup", func() bool {
			p := o.Show().Volume(name).Protection
			return p != nil && len(p.Backups) > 0 && p.Backups[0].TakenAt != nil
		})
	}
	onBothScreens(o.ctx, t, "backups", browser.Shows("#view", "without a backup (1)"),
		browser.Has("[data-volume=scratch]"))
	onBothScreens(o.ctx, t, "backed-up", o.open("volumes/vm1-root"), browser.Shows("[data-backup]", "ago in offsite"),
		browser.Holds(`[...document.querySelectorAll("#detail h2")].map(h => h.textContent).join() ===
			"Volume vm1-root,Snapshots,Backups,Details"`))
	o.refused("group-exists", "All these volumes exist", o.open("backups"), press("restore-many"),
		browser.Shows("#ask-plan", "2 exists"))

	for _, name := range disks {
		await.Until(t, name+" is deleted", func() bool {
			args := append([]string{"volume", "rm", name, "--yes", "--snapshots"}, o.As("admin")...)
			_, _, status := e2e.Run(t, nil, args...)
			return status == 0
		})
	}
	do("policy", "rm", "nightly")
	o.look("group-again", browser.Press("#ask-cancel"), press("restore-many"), browser.Shows("#ask-plan", "2 planned"))
	o.refused("group-too-early", "2 volumes can't be restored", fill("at", "2001-01-01T00:00"),
		browser.Holds(`document.getElementById("ask-at").dispatchEvent(new Event("change"))`),
		browser.Shows("#ask-plan", "2 failed"))
	onBothScreens(o.ctx, t, "plan", fill("at", ""),
		browser.Holds(`document.getElementById("ask-at").dispatchEvent(new Event("change"))`),
		browser.Shows("#ask-plan", "2 planned"))
	o.answer("group", "Restored 2 volumes")
	for _, name := range disks {
		if s := o.Show().Volume(name).Spec; s.Together != "vm1" || len(s.Policies) != 1 {
			t.Errorf("%s has %+v, want its group and its policy", name, s)
		}
	}
	o.look("backups-viewer", asViewer, browser.Shows("#user", "viewer"), browser.Lacks("button[data-action]"),
		browser.Has("[data-target]"), browser.Lacks("main b"))
	onBothScreens(o.ctx, t, "gauge", o.open(""), browser.Has(".tile meter"), browser.Shows("#recent", "volume-deleted"))
	o.look("disks", o.open("space"), browser.Has(`[data-disk] meter[low="0.8"][high="0.9"]`))
	o.look("hosts", chromedp.Click(`nav a[href="#/daemons"]`), browser.Shows("#view h2", "Hosts"))
}

func TestDashboardNotifications(t *testing.T) {
	o, do, asViewer := newAdmin(t)
	var refuses atomic.Bool
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if refuses.Load() {
			http.Error(w, "<b>go away</b>", http.StatusForbidden)
		}
	}))
	defer hook.Close()
	e2e.Must(t, "notify", "add", "chat", "webhook", hook.URL, "--dir", filepath.Join(o.Data, "destinations"))

	o.answer("test", "has taken the message", o.open("notifications"), press("test-destination"))
	refuses.Store(true)
	o.refused("test-refused", "403", press("test-destination"))
	o.look("untried", browser.Lacks("[data-destination] .tag"), browser.Shows("[data-destination]", "no incident sent"))
	o.refused("silence-unknown", "a kind of alarm", browser.Lacks("main b"), browser.Press("#ask-cancel"),
		press("silence"), fill("kind", "noise"))
	o.answer("silence", "Silenced", fill("kind", " Policy-Late"))
	do("notify", "silence", "2h", "--kind", "daemon-down", "--kind", "No-Spare-Room,policy-late")
	onBothScreens(o.ctx, t, "notifications", browser.Holds(`document.querySelectorAll("[data-silence]").length === 3`))
	o.answer("unsilence", "Ended the silence of daemon-down", press("unsilence"))
	do("notify", "unsilence", "--kind", "no-spare-room", "--kind", "policy-late")
	o.look("no-silence", browser.Shows("#silence-body", "No incident is silenced"))
	o.look("notifications-viewer", asViewer, browser.Shows("#view", "Only admins"),
		browser.Lacks("button[data-action]"))
}

// The dialog must propose the newest backup, and must not pass over a damaged one in silence.
func TestDashboardProposesTheNewestBackup(t *testing.T) {
	o := newOperator(t)
	do := func(args ...string) { e2e.Must(t, append(args, "--api", o.API)...) }
	folder := t.TempDir()
	e2e.Must(t, "target", "init", "offsite", folder, "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	do("volume", "create", "a", "--size", "1GiB", "--capacity", "64MiB")
	do("volume", "snapshot", "create", "a@older")
	do("backup", "create", "a@older")
	do("volume", "rename", "a", "b")
	do("volume", "snapshot", "create", "b@newer")
	do("backup", "create", "b@newer")
	o.look("renamed", press("restore"), browser.Shows("#ask-plan", "snapshot newer of b"),
		browser.Shows("#ask-series", "b, formerly a"), browser.Press("#ask-cancel"))

	markers, _ := filepath.Glob(filepath.Join(folder, "runs", "*", "*.done"))
	if len(markers) != 2 {
		t.Fatalf("the target has the backups %v, want two", markers)
	}
	if err := os.WriteFile(strings.TrimSuffix(markers[1], ".done")+".damaged-manifest", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	o.refused("damaged", "is damaged", press("restore"), browser.Shows("#ask-plan", "1 failed"), fill("name", "c"))
	o.answer("older", "Restored volume c", fill("backup", "1"),
		browser.Holds(`document.getElementById("ask-backup").dispatchEvent(new Event("change"))`),
		browser.Shows("#ask-plan", "snapshot older of a"))
}

// A volume and its promoted standbys write to one series, whose newest backup need not be the volume's newest state.
func TestDashboardProposesTheBackupOfTheSiteThatGoesOn(t *testing.T) {
	o := newOperator(t)
	do := func(args ...string) { e2e.Must(t, append(args, "--api", o.API, "--target", "offsite")...) }
	backUp := func(snapshot string) {
		e2e.Must(t, "volume", "snapshot", "create", snapshot, "--api", o.API)
		do("backup", "create", snapshot)
	}
	proposes := func(name, volume, want string) {
		t.Run(name, func(t *testing.T) {
			browser.Look(o.ctx, t, name, o.open("volumes/"+volume), browser.Shows("#detail h2", "Volume "+volume),
				press("restore"), browser.Has("#ask[open] #ask-plan td, #reports .bad"))
			shown, err := chromedp.Run(o.ctx, chromedp.Evaluate[string](
				`document.querySelector("#ask[open] #ask-plan, #reports .bad").textContent`))
			if err != nil || !strings.Contains(shown, "gets snapshot "+want) {
				t.Errorf("the page of %s shows %q, want the snapshot %s: %v", volume, shown, want, err)
			}
			browser.Look(o.ctx, t, name, browser.Press("#ask[open] #ask-cancel, #reports button"))
		})
	}
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	e2e.Must(t, "volume", "create", "a", "--size", "1GiB", "--capacity", "64MiB", "--api", o.API)
	backUp("a@first")
	do("backup", "restore", "a", "--to", "b", "--standby")
	proposes("primary", "a", "first")
	proposes("standby", "b", "first")

	do("volume", "demote", "a")
	do("volume", "promote", "b")
	backUp("b@second")
	proposes("former-primary", "a", "second")

	do("volume", "promote", "a", "--force")
	backUp("b@third")
	backUp("a@stray")
	proposes("in-a-split", "b", "third")
	do("volume", "demote", "a", "--discard")
	proposes("after-a-discard", "a", "third")
	o.look("discarded-chosen", o.open("backups"), browser.Press("td [data-action=restore]"),
		browser.Shows("#ask[open] #ask-plan", "gets snapshot demoted:"), enter("backup", "3"),
		browser.Shows("#ask-plan", "gets snapshot stray"), browser.Shows("#ask-plan", "has given these writes up"),
		browser.Shows("#ask-plan", "newest state is snapshot third of b"))
}

// Two volumes have had one name, and the restore takes the later one.
func TestDashboardPlanShowsWhatItSkips(t *testing.T) {
	o := newOperator(t)
	do := func(args ...string) { e2e.Must(t, append(args, "--api", o.API)...) }
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	for range 2 {
		do("volume", "create", "db", "--size", "1GiB", "--capacity", "64MiB")
		do("backup", "create", "db")
		do("volume", "rm", "db", "--yes", "--snapshots")
	}
	o.look("skipped", press("restore-many"), browser.Shows("#ask-plan", "1 planned, 1 skipped"),
		browser.Shows("#ask-plan", "its name belongs to series"))
	o.refused("all-skipped", "leaves all these volumes out", fill("except", "db"),
		browser.Holds(`document.getElementById("ask-except").dispatchEvent(new Event("change"))`),
		browser.Shows("#ask-plan", "Plan: 2 skipped"))
}

// A default policy that a restore creates also reaches the cluster's other volumes.
func TestDashboardPlanNamesNewPolicies(t *testing.T) {
	o := newOperator(t)
	do := func(args ...string) { e2e.Must(t, append(args, "--api", o.API)...) }
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	do("policy", "set", "nightly", "--every", "daily", "--keep-last", "2", "--backup", "offsite", "--default")
	do("volume", "create", "db", "--size", "1GiB", "--capacity", "64MiB", "--policy", "nightly")
	o.look("backed-up", o.open("volumes/db"), browser.Shows("[data-backup]", "ago in offsite"))
	await.Until(t, "db is deleted", func() bool {
		_, _, status := e2e.Run(t, nil, "volume", "rm", "db", "--yes", "--snapshots", "--api", o.API)
		return status == 0
	})
	do("policy", "rm", "nightly")

	o.look("new-policy", o.open("backups"), press("restore-many"), browser.Shows("#ask-plan", "1 planned"),
		browser.Shows("#ask-plan", "creates the policy nightly as a default"))
}

// The dialog refuses what `graven backup restore --all` refuses for lack of room.
func TestDashboardPlanNeedsRoom(t *testing.T) {
	o := newOperator(t, "--pool-size", "256MiB")
	do := func(args ...string) { e2e.Must(t, append(args, "--api", o.API)...) }
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	image := filepath.Join(o.files, "disk.raw")
	if err := os.WriteFile(image, e2e.RandomBytes(1, 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"a", "b"} {
		do("volume", "create", name, "--from", image, "--capacity", "64MiB")
		do("backup", "create", name)
		do("volume", "rm", name, "--yes", "--snapshots")
	}
	await.Until(t, "the pools have room for a large log", func() bool {
		_, _, status := e2e.Run(t, nil, "log", "create", "large", "--capacity", "160MiB", "--api", o.API)
		return status == 0
	})
	await.Until(t, "the pools have freed both deleted logs", func() bool {
		return o.Show().Status().Bytes.Free >= 3*64<<20
	})
	const needed = "logs need 384 MiB"
	_, stderr, _ := e2e.Run(t, nil, "backup", "restore", "--all", "--dry-run", "--api", o.API)
	if !strings.Contains(stderr, needed) {
		t.Fatalf("the command said %q, want %q", stderr, needed)
	}
	o.refused("no-room-for-logs", needed, press("restore-many"), browser.Shows("#ask-plan", needed))

	// A test can't fill the store disks, which are on this machine's file system.
	changed := browser.Holds(`document.getElementById("ask-except").dispatchEvent(new Event("change"))`)
	o.refused("no-room-for-data", "1 MiB of data, and the store disks have room for 4 KiB",
		browser.Holds(`window.trueFetch = fetch, window.fetch = (url, init) => (String(url).endsWith("v1/space")
			? Promise.resolve(Response.json({ usable_bytes: 4096 })) : trueFetch(url, init)), true`),
		fill("except", "b"), changed, browser.Shows("#ask-plan", "store disks"))
	o.answer("room", "Restored volume b", browser.Holds(`window.fetch = trueFetch, true`), fill("except", "a"), changed,
		browser.Shows("#ask-plan", "1 planned"))
}

func TestDashboardRestoresWhatFitsOnlyCompressed(t *testing.T) {
	o := restorer{newOperator(t)}
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	image := filepath.Join(o.files, "disk.raw")
	if err := os.WriteFile(image, []byte(strings.Repeat("text", 1<<18)), 0o600); err != nil {
		t.Fatal(err)
	}
	o.lose("a", "--compress --from "+image)
	o.lose("b", "--compress --from "+image)
	o.answer("warned", "Restored 2 volumes",
		browser.Holds(`window.trueFetch = fetch, window.fetch = (url, init) => (String(url).endsWith("v1/space")
			? Promise.resolve(Response.json({ usable_bytes: 3 << 19 })) : trueFetch(url, init)), true`),
		press("restore-many"), browser.Shows("#ask-plan", "only if they compress well enough"))
}

// The usable space assumes the cluster's default number of copies, and a restored volume keeps its own number.
func TestDashboardPlanCountsTheCopies(t *testing.T) {
	o := newRestorer(t)
	image := filepath.Join(o.files, "disk.raw")
	if err := os.WriteFile(image, e2e.RandomBytes(1, 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	o.lose("two", "--from "+image)
	o.lose("three", "--copies 3 --from "+image)
	withSpace := func(space string) step {
		return browser.Holds(`window.trueFetch ??= fetch,
			window.fetch = (url, init) => (String(url).endsWith("v1/space")
			? Promise.resolve(Response.json({ free_bytes: 5 << 19, ` + space + ` })) : trueFetch(url, init)), true`)
	}
	plans := func(name, except string, more ...step) {
		t.Helper()
		o.look(name, press("restore-many"), browser.Shows("#ask[open] #ask-plan", "2 planned"),
			enter("except", except), browser.Shows("#ask-plan", "1 planned"))
		o.look(name, append(more, browser.Press("#ask-cancel"))...)
	}

	o.look("default-three", withSpace("copies: 3, usable_bytes: 800 << 10"))
	plans("as-the-default", "two", browser.Shows("#ask-plan .notice", "Add room"))
	plans("fewer", "three", browser.Lacks("#ask-plan .notice"))
	o.look("default-two", withSpace("copies: 2, usable_bytes: 5 << 18"))
	plans("more", "two", browser.Shows("#ask-plan .notice", "only with fewer copies"))
}

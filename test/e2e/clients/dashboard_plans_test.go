package clients

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/browser"
	"github.com/gravenio/graven/test/e2e"
)

// restorer is an operator on the page Backups, whose cluster has the target offsite.
type restorer struct{ *operator }

func newRestorer(t *testing.T, flags ...string) restorer {
	t.Helper()
	o := restorer{newOperator(t, flags...)}
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	return o
}

func (o restorer) do(line string) string {
	o.t.Helper()
	return e2e.Must(o.t, append(strings.Fields(line), "--api", o.API)...)
}

// lose leaves only the backup of a new volume.
func (o restorer) lose(name, flags string) {
	o.t.Helper()
	o.do("volume create " + name + " --size 1MiB --capacity 64MiB " + flags)
	o.do("backup create " + name)
	await.Until(o.t, name+" is deleted", func() bool {
		_, _, status := e2e.Run(o.t, nil, "volume", "rm", name, "--yes", "--snapshots", "--api", o.API)
		return status == 0
	})
}

// enter fills a field, and leaves it.
func enter(id, text string) step {
	return browser.Holds(fmt.Sprintf(`(n => (n.value = %q, n.dispatchEvent(new Event("change"))))(
		document.getElementById("ask-%s"))`, text, id))
}

// A plan can stay open for long. A lower count in a policy deletes backups at once.
func TestDashboardRestoreKeepsAPolicyThatIsNewerThanThePlan(t *testing.T) {
	o := newRestorer(t)
	o.do("policy set nightly --every daily --keep-last 2")
	o.do("policy set weekly --every 7d --keep-last 3")
	o.lose("db", "--policy nightly,weekly")
	o.do("policy rm nightly")
	o.do("policy rm weekly")
	o.look("plan", press("restore-many"), browser.Shows("#ask-plan", "creates the policy nightly"))

	o.do("policy set nightly --every daily --keep-last 30")
	o.answer("restore", "Restored volume db")
	kept := map[string]int32{}
	for _, p := range e2e.Decoded[openapi.PolicyList](t, o.do("policy ls -o json")).Items {
		kept[p.Name] = p.KeepLast
	}
	if kept["nightly"] != 30 || kept["weekly"] != 3 {
		t.Errorf("the policies keep %v, want 30 for nightly and 3 for weekly", kept)
	}
}

func TestDashboardPlanPromisesAClientNoPolicy(t *testing.T) {
	o, do, _ := newAdmin(t)
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	do("policy", "set", "nightly", "--every", "daily", "--keep-last", "2")
	do("volume", "create", "db", "--size", "1MiB", "--capacity", "64MiB", "--policy", "nightly", "--owner", "ann")
	do("backup", "create", "db")
	await.Until(t, "db is deleted", func() bool {
		args := append([]string{"volume", "rm", "db", "--yes", "--snapshots"}, o.As("admin")...)
		_, _, status := e2e.Run(t, nil, args...)
		return status == 0
	})
	do("policy", "rm", "nightly")
	o.look("admin", press("restore-many"), browser.Shows("#ask-plan", "creates the policy nightly"),
		browser.Press("#ask-cancel"))

	printed := e2e.Must(t, "token", "new", "ann", "--role", "client", "--file", filepath.Join(o.Data, "tls", "tokens"))
	o.answer("client", "nightly", signInWith(regexp.MustCompile(`graven_\S+`).FindString(printed)),
		browser.Shows("#user", "ann"), press("restore-many"),
		browser.Shows("#ask[open] #ask-plan", "lacks the policy nightly, and only an admin can create it"))
}

// The dialog refuses what `graven backup restore --all` refuses for lack of hosts.
func TestDashboardPlanNeedsHosts(t *testing.T) {
	o := newRestorer(t, "--ttl", e2e.ShortLease.String())
	o.lose("root", "--together vm1")
	stop := func(id string) {
		o.Kill(id)
		o.AwaitState(id, openapi.DaemonDown)
	}
	refuses := func(name, why string) {
		t.Helper()
		_, stderr, _ := e2e.Run(t, nil, "backup", "restore", "--all", "--dry-run", "--api", o.API)
		if !strings.Contains(stderr, why) {
			t.Fatalf("the command said %q, want %q", stderr, why)
		}
		o.refused(name, why, press("restore-many"), browser.Shows("#ask[open] #ask-plan", why))
		o.look(name, browser.Press("#ask-cancel"))
	}

	stop("d3")
	o.look("one-down", press("restore-many"), browser.Shows("#ask-plan", "1 planned"),
		browser.Lacks("#ask-plan .notice"), browser.Press("#ask-cancel"))
	stop("d2")
	refuses("two-down", "need 2 hosts that are up, and 2 of 3 are down")
	o.do("daemon rm d3 --lost")
	refuses("two-hosts", "need 3 hosts, and the cluster has 2")
}

// What the plan leaves out must not disappear behind many volumes that it restores.
func TestDashboardShowsALongPlan(t *testing.T) {
	o := newRestorer(t)
	o.lose("web", "")
	o.lose("web", "")
	o.look("short", press("restore-many"), browser.Shows("#ask-plan", "its name belongs to series"),
		browser.Press("#ask-cancel"))

	// The real plan gets 4,000 copies of its planned volume, the last of which steps back.
	o.look("long", browser.Holds(`window.trueFetch = fetch, window.fetch = async (url, init) => {
		const answer = await trueFetch(url, init);
		if (!String(url).includes("recovery-plan")) return answer;
		const { items } = await answer.json();
		const planned = { ...items.find((v) => v.state === "planned"), job_id: "begun" };
		for (let i = 1; i < 4000; i++) items.push({ ...planned, volume: "v" + i });
		return Response.json({ items: [...items, { ...planned, volume: "late", reason: "group-moment" }] });
	}`), press("restore-many"), browser.Shows("#ask-plan", "4001 planned, 1 skipped"),
		browser.Shows("#ask-plan tr:nth-child(-n+2)", "its name belongs to series"),
		browser.Has("#ask-plan tr:nth-child(-n+2)[data-verdict=late]"),
		browser.Press("#ask-plan button"), browser.Has("#ask[open] [data-verdict=v3999]"))
}

// Chromium's field takes six digits for the year, so typing 20270104 gives such a year.
func TestDashboardPlanRefusesALongYear(t *testing.T) {
	o := newRestorer(t)
	o.lose("db", "")
	o.look("year", press("restore-many"), browser.Shows("#ask-plan", "1 planned"),
		enter("at", "2001-01-01T00:00"), browser.Shows("#ask-plan", "1 failed"),
		enter("at", "202701-04-01T00:00"), browser.Shows("#ask-plan", "four digits"),
		enter("at", ""), browser.Shows("#ask-plan", "1 planned"))
}

// A backup of last year must not look like one of this week.
func TestDashboardShowsTheYearOfAnOldMoment(t *testing.T) {
	o := newOperator(t)
	o.look("clock", browser.Holds(`import("./ui/format.js").then((m) => { window.clock = m.clock; }), window.clock`),
		browser.Holds(`window.hasYear = (days) =>
			/\d{4}/.test(clock(new Date(Date.now() - days * 864e5)).textContent)`),
		browser.Holds(`!hasYear(2)`), browser.Holds(`hasYear(367)`))
}

// slowTarget is a proxy that holds the requests that read a target, as a large bucket does.
type slowTarget struct {
	url     string
	gate    sync.RWMutex
	waiting atomic.Int32
}

func newSlowTarget(t *testing.T, api string) *slowTarget {
	t.Helper()
	to, err := url.Parse(api)
	if err != nil {
		t.Fatal(err)
	}
	s, proxy := &slowTarget{}, httputil.NewSingleHostReverseProxy(to)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/recovery-plan") || strings.HasSuffix(r.URL.Path, "/backups") {
			s.waiting.Add(1)
			s.gate.RLock()
			s.waiting.Add(-1)
			s.gate.RUnlock()
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(func() {
		_ = server.Listener.Close() // or the event stream would connect again
		server.CloseClientConnections()
		server.Close()
	})
	s.url = server.URL
	return s
}

// hold returns the function that lets the requests pass again.
func (s *slowTarget) hold(t *testing.T) func() {
	s.gate.Lock()
	release := sync.OnceFunc(s.gate.Unlock)
	t.Cleanup(release)
	return release
}

// Each typed digit changes the time. The plans for these times must not take all of the browser's six connections.
func TestDashboardAsksForOnePlanAtATime(t *testing.T) {
	o := newRestorer(t)
	o.lose("db", "")
	target := newSlowTarget(t, o.API)
	o.look("plan", chromedp.Navigate(target.url+"/#/backups"), press("restore-many"),
		browser.Shows("#ask-plan", "1 planned"))

	release := target.hold(t)
	for day := range 8 {
		o.look("typing", enter("at", fmt.Sprintf("2001-01-0%dT00:00", day+1)))
	}
	o.do("volume create new --size 1MiB --capacity 64MiB")
	o.look("live", browser.Has("[data-volume=new]"), enter("at", "2999-01-01T00:00"))
	if n := target.waiting.Load(); n > 1 {
		t.Errorf("%d requests read the target, want one", n)
	}
	release()
	o.look("last", browser.Shows("#ask-plan", "1 planned"))
}

func TestDashboardSaysThatItReadsATarget(t *testing.T) {
	o := newRestorer(t)
	o.lose("db", "")
	target := newSlowTarget(t, o.API)
	release := target.hold(t)
	o.look("reading", chromedp.Navigate(target.url+"/#/backups"), press("restore"),
		reports("Reading the backups in offsite"))
	release()
	o.look("read", browser.Shows("#ask[open] #ask-plan", "1 planned"), browser.Lacks("#reports .notice"))
}

// Two clusters share a target, and each has had a volume db.
func TestDashboardWarnsOfAnotherClustersNamesake(t *testing.T) {
	o := newRestorer(t)
	o.lose("db", "")
	o.look("alone", press("restore"), browser.Shows("#ask-plan", "1 planned"), browser.Lacks("#ask-plan .tag.warn"),
		browser.Press("#ask-cancel"))

	other := e2e.StartDev(t, t.TempDir(), "--pool-size", "256MiB", "--targets", filepath.Join(o.Data, "targets"))
	e2e.Must(t, "volume", "create", "db", "--size", "2MiB", "--capacity", "64MiB", "--api", other.API)
	await.Until(t, "the other cluster has a backup", func() bool {
		_, _, status := e2e.Run(t, nil, "backup", "create", "db", "--api", other.API)
		return status == 0
	})
	o.look("own", press("restore"), browser.Shows("#ask[open] #ask-series", "of cluster"),
		browser.Shows("#ask-plan", "1 MiB"), browser.Lacks("#ask-plan .tag.warn"),
		enter("series", "1"), browser.Shows("#ask-plan", "2 MiB"),
		browser.Shows("#ask-plan", "another cluster has made this backup"))
}

// The second site has had a failover, and the first site has returned with a stale disk. Both are lost by now.
func TestDashboardAsksForTheSite(t *testing.T) {
	o := newRestorer(t)
	second := e2e.StartDev(t, t.TempDir(), "--pool-size", "256MiB", "--targets", filepath.Join(o.Data, "targets"))
	there := func(line string) string { return e2e.Must(t, append(strings.Fields(line), "--api", second.API)...) }
	o.do("volume create db --size 1MiB --capacity 64MiB")
	o.do("backup create db")
	await.Until(t, "the second site has the target", func() bool {
		return strings.Contains(there("target ls"), "d1,d2,d3")
	})
	there("backup restore db --to db --standby")
	there("volume promote db --force")
	there("volume resize db 2MiB")
	there("backup create db")
	o.do("backup create db")
	await.Until(t, "db is deleted", func() bool {
		_, _, status := e2e.Run(t, nil, "volume", "rm", "db", "--yes", "--snapshots", "--api", o.API)
		return status == 0
	})
	site := e2e.Decoded[openapi.Status](t, there("status -o json")).ClusterID

	o.refused("one", "Several sites have written", press("restore"), browser.Has("#ask[open]"), enter("name", "copy"))
	o.look("many", browser.Press("#ask-cancel"), press("restore-many"), browser.Shows("#ask-plan", "1 failed"),
		enter("site", site), browser.Shows("#ask-plan", "1 planned"))
	onBothScreens(o.ctx, t, "take-over", browser.Shows("#ask-plan", "1 planned"))
	o.answer("restore", "Restored volume db", browser.Press("#ask-take-over"), browser.Shows("#ask-plan", "1 planned"))
	restored := o.Show().Volume("db").VolumeID
	all := e2e.Decoded[openapi.BackupList](t, o.do("backup ls -o json")).Items
	for _, b := range all {
		if b.Series != all[0].Series || b.Ended == (b.VolumeID == restored) {
			t.Errorf("the restored volume has not taken the place of the writer of %+v", b)
		}
	}
	if size := e2e.Decoded[openapi.Volume](t, o.do("volume show db -o json")).SizeBytes; size != 2<<20 {
		t.Errorf("the volume has %d bytes, so it has the stale disk", size)
	}
}

func TestDashboardRestoreOfAnOlderBackupGivesTheLastPolicy(t *testing.T) {
	o := newRestorer(t)
	o.do("policy set former --every 7d --keep-last 3")
	o.do("policy set present --every 7d --keep-last 3")
	o.do("volume create db --size 1MiB --capacity 64MiB --policy former")
	o.do("backup create db")
	at := time.Now().Truncate(time.Second).Add(time.Second)
	await.Until(t, "the next second has begun", func() bool { return time.Since(at) > time.Second })
	o.do("volume set db --policy present")
	o.do("backup create db")
	await.Until(t, "db is deleted", func() bool {
		_, _, status := e2e.Run(t, nil, "volume", "rm", "db", "--yes", "--snapshots", "--api", o.API)
		return status == 0
	})
	o.do("policy rm former")

	o.look("plan", press("restore-many"), browser.Shows("#ask-plan", "planned"),
		enter("at", at.Format("2006-01-02T15:04:05")), browser.Shows("#ask-plan", "planned"))
	o.answer("restore", "Restored volume db")
	has := e2e.Decoded[openapi.Volume](t, o.do("volume show db -o json")).Protection
	if has == nil || !slices.Equal(has.Policies, []string{"present"}) {
		t.Errorf("the volume lacks its last policy: %+v", has)
	}
}

// A volume whose backups are all damaged has nothing to restore.
func TestDashboardCountsNoDamagedBackup(t *testing.T) {
	o := restorer{newOperator(t)}
	folder := t.TempDir()
	e2e.Must(t, "target", "init", "offsite", folder, "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	id := e2e.Decoded[openapi.Volume](t, o.do("volume create db --size 1MiB --capacity 64MiB -o json")).VolumeID
	o.do("backup create db")
	o.look("intact", browser.Shows("#volume-body", "Each volume has a backup"))
	counts := func(want bool) {
		t.Helper()
		if isListed := strings.Contains(o.do("volume ls --no-backup -o json"), id); isListed == want {
			t.Errorf("volume ls --no-backup lists the volume: %t", isListed)
		}
	}
	counts(true)

	manifests, _ := filepath.Glob(filepath.Join(folder, "runs", "*", "*.done"))
	if len(manifests) != 1 {
		t.Fatalf("the target has the backups %v, want one", manifests)
	}
	e2e.WriteFile(t, strings.TrimSuffix(manifests[0], ".done"), "garbage")
	_, said, _ := e2e.Run(t, nil, "backup", "verify", "--target", "offsite", "--api", o.API)
	if damage := o.Show().Volume("db").Protection.Backups[0].Damage; damage == "" {
		t.Fatalf("the verification has found no damage: %s", said)
	}
	counts(false)
	o.look("damaged", browser.Shows("#view", "without a backup (1)"),
		browser.Shows("[data-volume=db] [data-title=Backup]", "damaged"))

	o.do("backup create db")
	counts(true)
	o.look("one-of-two", browser.Shows("#volume-body", "Each volume has a backup"))
}

// The restores of a group can make a pool too slow for the next volume's log. A drain refuses that log alike.
func TestDashboardRestoreWaitsForAPlace(t *testing.T) {
	o := newRestorer(t)
	o.lose("db", "")
	o.look("plan", press("restore-many"), browser.Shows("#ask-plan", "1 planned"))
	o.do("daemon drain d3")
	o.look("waiting", browser.Press("#ask-submit"), browser.Shows("#reports, #ask-error", "cannot be placed"))
	o.do("daemon undrain d3")
	o.look("restored", reports("Restored volume db"), browser.Lacks("#reports .bad"))
}

// planOneRestore opens the plan for the lost volume db. Its functions begin and end an outage of the target.
func planOneRestore(t *testing.T) (o restorer, stop, start func()) {
	t.Helper()
	o = restorer{newOperator(t)}
	folder := t.TempDir()
	e2e.Must(t, "target", "init", "offsite", folder, "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	o.lose("db", "")
	o.look("plan", press("restore-many"), browser.Shows("#ask-plan", "1 planned"))
	rename := func(from, to string) func() {
		return func() {
			if err := os.Rename(from, to); err != nil {
				t.Fatal(err)
			}
		}
	}
	return o, rename(folder, folder+".away"), rename(folder+".away", folder)
}

// text returns what an element has now.
func (o *operator) text(selector string) string {
	o.t.Helper()
	script := fmt.Sprintf("document.querySelector(%q).textContent", selector)
	shown, err := chromedp.Run(o.ctx, chromedp.Evaluate[string](script))
	if err != nil {
		o.t.Fatal(err)
	}
	return shown
}

// wantNotice fails at once unless a notice has the text.
func (o restorer) wantNotice(text string) {
	o.t.Helper()
	if shown := o.text("#reports"); !strings.Contains(shown, text) {
		o.t.Fatalf("the notices are %q, want %q", shown, text)
	}
}

func TestDashboardRestoreWaitsForItsTarget(t *testing.T) {
	o, stop, start := planOneRestore(t)
	stop()
	o.look("waiting", browser.Press("#ask-submit"), browser.Shows("#reports, #ask-error", "tries again"))
	start()
	o.look("restored", reports("Restored volume db"), browser.Lacks("#reports .bad"))
}

// endlessJobs makes the page see each job as running.
func endlessJobs() step {
	return browser.Holds(`window.trueFetch = fetch, window.fetch = (url, init) => (String(url).includes("v1/jobs/")
		? Promise.resolve(Response.json({ job_id: "long", state: "running" })) : trueFetch(url, init)), true`)
}

// The restores can take hours, and the user may close the page meanwhile.
func TestDashboardSendsAllRestoresWhenTheirTargetReturns(t *testing.T) {
	o := restorer{newOperator(t)}
	folder := t.TempDir()
	e2e.Must(t, "target", "init", "offsite", folder, "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	for _, name := range []string{"a", "b", "c", "d"} {
		o.lose(name, "")
	}
	o.look("plan", press("restore-many"), browser.Shows("#ask-plan", "4 planned"))
	if err := os.Rename(folder, folder+".away"); err != nil {
		t.Fatal(err)
	}
	o.look("waiting", browser.Press("#ask-submit"), browser.Shows("#reports", "tries again"), endlessJobs())
	if err := os.Rename(folder+".away", folder); err != nil {
		t.Fatal(err)
	}
	o.look("running", o.open("volumes"), browser.Shows("#view", "Volumes (4)"), reports("waiting for 4 jobs"))
}

// Only the user dismisses a failure, or the notice on which the repetitions of a restore depend.
func TestDashboardKeepsTheNoticeOfAWaitingRestore(t *testing.T) {
	o, stop, start := planOneRestore(t)
	failures := func(n int) step {
		return browser.Holds(fmt.Sprintf(`document.querySelectorAll("#reports .bad").length === %d`, n))
	}
	stop()
	o.look("waiting", browser.Press("#ask-submit"), reports("tries again"))
	for i := range 3 {
		o.look("another", press("restore"), failures(i+1))
	}
	o.wantNotice("tries again")
	start()
	o.look("restored", reports("Restored volume db"), failures(3))
}

// The page repeats a restore that could not begin only after all others have ended, which can take hours.
func TestDashboardAsksToStayOpenWhileRestoresRun(t *testing.T) {
	o, _, _ := planOneRestore(t)
	o.look("running", endlessJobs(), browser.Press("#ask-submit"), reports("waiting for 1 job"))
	o.wantNotice("Keep this page open")
}

func TestDashboardRestoreWaitsForItsTargetAfterAPlace(t *testing.T) {
	o, stop, start := planOneRestore(t)
	o.do("daemon drain d3")
	o.look("no-place", browser.Press("#ask-submit"), reports("no place for some volumes"))
	stop()
	o.look("no-target", browser.Holds(`/target is unavailable|has failed/.test(
		document.getElementById("reports").textContent)`))
	o.wantNotice("The target is unavailable")
	start()
	o.look("still-no-place", reports("no place for some volumes"))
	o.do("daemon undrain d3")
	o.look("restored", reports("Restored volume db"), browser.Lacks("#reports .bad"))
}

func TestDashboardFollowsARestoreAfterItsTokenHasExpired(t *testing.T) {
	o, _, _ := planOneRestore(t)
	expire := browser.Holds(`window.trueFetch = fetch, window.fetch = (url, init) => (String(url).includes("v1/jobs/")
		? (window.refused = true, Promise.resolve(Response.json({ title: "expired" }, { status: 401 })))
		: trueFetch(url, init)), true`)
	o.look("expired", expire, browser.Press("#ask-submit"), browser.Holds(`window.refused === true`))
	signIn := browser.Holds(`window.fetch = trueFetch, true`)
	o.look("restored", signIn, reports("Restored volume db"), browser.Lacks("#reports .bad"))
}

// The notices of a former user would name that user's volumes, even on the page that asks for a token.
func TestDashboardReportsNoRestoreAfterASignOut(t *testing.T) {
	o, stop, _ := planOneRestore(t)
	stop()
	o.look("waiting", browser.Press("#ask-submit"), reports("tries again"))

	// The page's own timer of 5 s is due before this one.
	o.look("signed-out", browser.Holds(`document.getElementById("sign-out").click(), true`),
		browser.Shows("#link", "not signed in"),
		browser.Holds(`window.timer ??= setTimeout(() => { window.isOver = true; }, 8000), window.isOver`))
	shown, err := chromedp.Run(o.ctx, chromedp.Evaluate[string](`document.getElementById("reports").textContent`))
	if err != nil || shown != "" {
		t.Errorf("the notices are %q, %v; want none", shown, err)
	}
}

func TestDashboardNamesNoTargetAfterASignOut(t *testing.T) {
	o := newRestorer(t)
	target := newSlowTarget(t, o.API)
	target.hold(t)

	// The page's own timer of half a second is due before this one.
	signOut := browser.Holds(`document.querySelector("[data-action=restore]") && (window.trueFetch = fetch,
		window.fetch = (url, init) => {
			if (String(url).includes("/backups")) document.getElementById("sign-out").click();
			return trueFetch(url, init);
		})`)
	o.look("signed-out", chromedp.Navigate(target.url+"/#/backups"), signOut, press("restore"),
		browser.Shows("#link", "not signed in"),
		browser.Holds(`window.timer ??= setTimeout(() => { window.isOver = true; }, 1000), window.isOver`))
	if shown := o.text("#reports"); shown != "" {
		t.Errorf("the notices are %q, want none", shown)
	}
}

// restores counts the jobs that have tried a restore.
func (o restorer) restores() (n int) {
	o.t.Helper()
	for _, job := range e2e.Decoded[openapi.JobList](o.t, o.do("job ls -o json")).Items {
		if job.Kind == openapi.JobRestore {
			n++
		}
	}
	return n
}

// The damage can lie behind hours of copying, and a second job would find it again.
func TestDashboardReadsADamagedBackupOnce(t *testing.T) {
	o := restorer{newOperator(t)}
	folder, image := t.TempDir(), filepath.Join(t.TempDir(), "image")
	e2e.Must(t, "target", "init", "offsite", folder, "--targets", filepath.Join(o.Data, "targets"))
	o.look("target", o.open("backups"), browser.Shows("[data-target]", "3 agents"))
	e2e.WriteFile(t, image, strings.Repeat("\x01\x02", 1<<19))
	o.lose("db", "--format raw --from "+image)
	pieces, _ := filepath.Glob(filepath.Join(folder, "pieces", "*", "*", "*"))
	if len(pieces) != 1 {
		t.Fatalf("the target has the pieces %v, want one", pieces)
	}
	e2e.WriteFile(t, pieces[0], "garbage")

	o.look("failed", press("restore-many"), browser.Shows("#ask-plan", "1 planned"), browser.Press("#ask-submit"),
		browser.Shows("#reports .bad", "damaged"))
	if n := o.restores(); n != 1 {
		t.Errorf("the page has started %d restores, want one", n)
	}
}

// An operator abandons a job that hangs. Another failure without a named cause may be a short outage of the target.
func TestDashboardStartsNoAbandonedRestoreAgain(t *testing.T) {
	o, _, _ := planOneRestore(t)
	for problem, want := range map[openapi.ProblemType]string{
		openapi.ProblemOutcomeUnknown: "has failed: try 1", openapi.ProblemJobFailed: "has failed: try 2",
	} {
		stub := browser.Holds(fmt.Sprintf(`window.tries = 0, window.trueFetch ??= fetch, window.fetch = (url, init) =>
			(init.method !== "POST" ? trueFetch(url, init) : Promise.resolve(Response.json({
				kind: "restore", state: "failed", problem: { type: %q, detail: "try " + ++tries },
			})))`, problem))
		o.look("failed", stub, browser.Press("#ask-submit"), browser.Has("#reports .bad"))
		o.wantNotice(want)
		o.look("plan", browser.Press("#reports button"), press("restore-many"),
			browser.Shows("#ask[open] #ask-plan", "1 planned"))
	}
}

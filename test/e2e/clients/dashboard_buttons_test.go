package clients

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/browser"
	"github.com/gravenio/graven/test/e2e"
)

type step = chromedp.Action[chromedp.Void]

func press(action string) step  { return browser.Press("#view button[data-action=" + action + "]") }
func asks(text string) step     { return browser.Shows("#ask[open]", text) }
func fill(id, text string) step { return browser.Fill("#ask-"+id, text) }
func reports(text string) step  { return browser.Shows("#reports", text) }

// signInWith sends the form, which is hidden while a user is signed in.
func signInWith(token string) step {
	return browser.Holds(`document.getElementById("token").value = "` + token + `",
		document.getElementById("sign-in").requestSubmit(), true`)
}

// A user takes a volume through its life with the buttons, and agents do the work. A viewer and
// another user see no buttons for that volume.
func TestDashboardButtons(t *testing.T) {
	e2e.Long(t)
	ctx := browser.Start(t, chromedp.IgnoreCertErrors)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", "2GiB")
	admin := c.As("admin")
	tokens := map[string]string{}
	for name, role := range map[string]string{"alice": "client", "bob": "client", "night": "viewer", "root": "admin"} {
		tokens[name] = regexp.MustCompile(`graven_\S+`).FindString(e2e.Must(t, "token", "new", name, "--role", role, "--file", filepath.Join(c.Data, "tls", "tokens")))
	}
	look := func(name string, steps ...step) { t.Helper(); browser.Look(ctx, t, name, steps...) }
	open := func(hash string) step { return chromedp.Navigate(c.API + "/#/" + hash) }
	signIn := func(name string) step { return signInWith(tokens[name]) }
	send, closed := chromedp.Click("#ask-submit"), browser.Holds(`!document.getElementById("ask").open`)
	noMarkup := browser.Holds(`!document.querySelector("main b")`)
	volumes := func() string { return e2e.Must(t, append([]string{"volume", "ls"}, admin...)...) }

	look("sign-out", open("volumes"), browser.Shows("#link", "not signed in"), signIn("night"),
		browser.Shows("#user", "night (viewer)"), chromedp.Click("#sign-out"), browser.Shows("#link", "not signed in"),
		browser.Holds(`sessionStorage.length === 0 && !document.getElementById("view").textContent`))
	look("buttons-sign-in", open("volumes"), browser.Shows("#link", "not signed in"), signIn("alice"), press("create"), asks("Create a volume"))
	onBothScreens(ctx, t, "create", fill("name", "db"), fill("size", "1.5"))
	look("created", send, closed, reports("Created volume db"), browser.Shows("[data-volume=db]", "1.5 GiB"))
	look("name-taken", press("create"), asks("Create a volume"), fill("name", "db"), send, browser.Shows("#ask-error", "db"), chromedp.Click("#ask-cancel"), closed)

	look("markup-name", press("create"), asks("Create a volume"), fill("name", "<b>db</b>"), browser.Holds(`document.getElementById("ask-name").validity.patternMismatch`),
		browser.Holds(`document.getElementById("ask-name").removeAttribute("pattern"), true`), send, browser.Shows("#ask-error", "volume"), noMarkup, chromedp.Click("#ask-cancel"), closed)
	image := filepath.Join(t.TempDir(), "image")
	e2e.WriteFile(t, image, string(e2e.RandomBytes(1, 64<<20)))
	if err := os.Truncate(image, 3<<29); err != nil {
		t.Fatal(err)
	}
	e2e.Must(t, append([]string{"volume", "import", "db", image}, admin...)...)

	look("snapshot", open("volumes/db"), press("snapshot"), asks("Take a snapshot of db"), fill("name", "monday"), send, closed,
		reports("Took snapshot monday of volume db"), browser.Shows("[data-snapshot=monday]", "1.5 GiB"))
	look("cloned", press("clone"), asks("Clone db@monday"), fill("name", "test"), send, closed, browser.Shows("[data-snapshot=monday] a", "test"), reports("Cloned volume test"))
	look("grow", press("grow"), asks("Grow db"), fill("size", "1"), send, browser.Shows("#ask-error", "must be more than 1.5 GiB"),
		fill("size", "4"), send, closed, reports("Grew volume db to 4 GiB"), browser.Shows("#detail", "4 GiB"))
	look("dismiss", browser.Holds(`document.querySelector("#reports button")?.click(), !document.querySelector("#reports button")`))
	onBothScreens(ctx, t, "snapshots", browser.Shows("#job-body", "alice"))

	noButtons := browser.Holds(`document.querySelector("[data-snapshot=monday]") && !document.querySelector("button[data-action]")`)
	look("viewer", signIn("night"), noButtons, open("volumes"), browser.Shows("#volume-body", "db"), browser.Holds(`!document.querySelector("button[data-action]")`))
	look("other-user", signIn("bob"), browser.Holds(`document.querySelector("button[data-action=create]")`), open("volumes/db"), noButtons)
	look("origin", signIn("alice"), open("volumes/test"), browser.Shows("#detail a[href$=db]", "db"), browser.Shows("#detail", "Origindb@monday"))

	// Alice may not cancel the admin's jobs. No agent takes the first job, and the second is slow.
	client := c.Show().Client()
	for _, r := range []openapi.JobRequest{
		{Kind: openapi.JobCreate, Volume: "odd", SizeBytes: 1 << 30, Store: filepath.Join(t.TempDir(), "<b>x</b>")},
		{Kind: openapi.JobFlatten, Volume: "test", BytesPerSecond: 1 << 20},
	} {
		if _, err := apiclient.NewJobs(client.API()).Start(t.Context(), r, ""); err != nil {
			t.Fatal(err)
		}
	}
	look("running", open("volumes"), browser.Holds(`document.querySelector("[data-job] progress")?.position > 0`), browser.Shows("[data-job]", "<b>x</b>"), noMarkup,
		browser.Holds(`!document.querySelector("button[data-action=cancel]")`))
	onBothScreens(ctx, t, "jobs", signIn("root"), open("jobs"), browser.Holds(`document.querySelectorAll("button[data-action=cancel]").length === 2`))
	cancelled := func(n string) step {
		return browser.Holds(`[...document.querySelectorAll("[data-job] .tag")].filter(e => e.textContent.includes("cancelled")).length === ` + n)
	}
	look("cancelled", press("cancel"), cancelled("1"), press("cancel"), cancelled("2"), signIn("alice"))

	look("second-snapshot", open("volumes/db"), browser.Shows("#detail h2", "db"), press("snapshot"), asks("Take a snapshot"), send, closed,
		browser.Holds(`document.querySelectorAll("[data-snapshot]").length === 2`))
	look("keep-snapshot", press("delete-snapshot"), asks("permanently"), browser.Holds(`document.activeElement.id === "ask-cancel"`), chromedp.Click("#ask-cancel"), closed)
	look("keep-volume", press("delete"), asks("and 2 snapshots will be deleted permanently"), fill("confirm", "test"), send, browser.Shows("#ask-error", "name is db"))
	onBothScreens(ctx, t, "delete", asks("1 clone will stay"))
	jobs := e2e.Must(t, append([]string{"job", "ls", "--volume", "db", "-o", "json"}, admin...)...)
	if !strings.Contains(jobs, `"grow"`) || strings.Contains(jobs, `"`+string(openapi.JobDelete)) {
		t.Errorf("a question that was not confirmed has created a job: %s", jobs)
	}
	look("delete-snapshot", chromedp.Click("#ask-cancel"), closed, press("delete-snapshot"), asks("permanently"), send, closed,
		browser.Holds(`document.querySelectorAll("[data-snapshot]").length === 1`), reports("Deleted snapshot"))
	look("deleted", press("delete"), asks("Delete db"), fill("confirm", "db"), send, closed, reports("Deleted volume db"),
		browser.Holds(`document.querySelector("[data-volume=test]") && !document.querySelector("[data-volume=db]")`))
	if left := volumes(); !regexp.MustCompile(`(?m)^test `).MatchString(left) || regexp.MustCompile(`(?m)^db `).MatchString(left) {
		t.Errorf("the volumes after the deletion:\n%s", left)
	}
	look("deleted-origin", open("volumes/test"), browser.Shows("#detail", "the origin was deleted"))
}

func TestDashboardCreatesEncryptedVolume(t *testing.T) {
	e2e.Long(t)
	ctx, c := browser.Start(t), e2e.StartDev(t, t.TempDir(), "--pool-size", "2GiB")
	e2e.Must(t, "master-key", "create", "blue", "--dir", filepath.Join(c.Data, "master-keys"), "--api", c.API)
	send := chromedp.Click("#ask-submit")
	browser.Look(ctx, t, "encrypt-ask", chromedp.Navigate(c.API+"/#/volumes"), press("create"), asks("Create a volume"),
		chromedp.SetValue("#ask-encrypt", "yes"))
	onBothScreens(ctx, t, "encrypt", fill("name", "db"), fill("master-key", "red"))
	browser.Look(ctx, t, "encrypt-no-key", send, browser.Shows("#ask-error", "master key red is missing"))
	browser.Look(ctx, t, "encrypted", fill("master-key", "blue"), send, reports("Created volume db"),
		chromedp.Navigate(c.API+"/#/volumes/db"), browser.Shows("main", "master key blue"))
}

// The next user must neither see the job's end, nor have the page repeat the job with their token.
func TestDashboardFollowsNoJobAfterASignOut(t *testing.T) {
	e2e.Long(t)
	ctx := browser.Start(t, chromedp.IgnoreCertErrors)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", "2GiB")
	out := e2e.Must(t, "token", "new", "alice", "--role", "client", "--file", filepath.Join(c.Data, "tls", "tokens"))
	browser.Look(ctx, t, "signed-in", chromedp.Navigate(c.API), browser.Shows("#link", "not signed in"),
		signInWith(regexp.MustCompile(`graven_\S+`).FindString(out)), browser.Shows("#user", "alice"))

	// The former job ends at the first poll of the later job, and that job two polls afterwards.
	stub := browser.Holds(`window.polls = 0, window.ends = [], window.trueFetch = fetch,
		window.fetch = (url, init) => (String(url).includes("v1/jobs/")
			? Promise.resolve(Response.json({
				job_id: String(url).split("/").pop(),
				state: (String(url).endsWith("later") ? ++polls >= 3 : polls > 0) ? "done" : "running",
			})) : trueFetch(url, init)), true`)
	follow := func(id string) step {
		return browser.Holds(`(id => (window[id] ??= import("./ui/requests.js").then((m) => {
			m.ended({ job_id: id, state: "running" }).then(() => ends.push(id));
			window.follows = id;
		}), window.follows === id))("` + id + `")`)
	}
	browser.Look(ctx, t, "signed-out", stub, follow("former"), chromedp.Click("#sign-out"),
		browser.Shows("#link", "not signed in"), follow("later"), browser.Holds(`ends.includes("later")`))
	ends, err := chromedp.Run(ctx, chromedp.Evaluate[string](`ends.join()`))
	if err != nil || ends != "later" {
		t.Errorf("the page has seen the ends of %q, %v; want none of the former job", ends, err)
	}
}

// Whatever the page still does for a user ends with the sign-out. The same steps without one are the control.
func TestDashboardSendsNoRequestForAFormerUser(t *testing.T) {
	o := newOperator(t, "--tls")
	token := func(name string) string {
		out := e2e.Must(t, "token", "new", name, "--role", "admin", "--file", filepath.Join(o.Data, "tls", "tokens"))
		return regexp.MustCompile(`graven_\S+`).FindString(out)
	}
	alice, bob := token("alice"), token("bob")
	for _, name := range strings.Fields("a b c d e") {
		e2e.Must(t, append([]string{"volume", "create", name, "--size=1MiB", "--capacity=64MiB"}, o.As("admin")...)...)
	}

	// The page sends three requests at a time, and the stub holds their answers back.
	hold := browser.Holds(`window.sent = 0, window.trueFetch ??= fetch, window.gate = Promise.withResolvers(),
		window.fetch = async (url, init) => {
			const answer = await trueFetch(url, init);
			if (init.method === "PATCH") await (sent++, gate.promise);
			return answer;
		}, true`)
	begin := []step{
		hold, press("limits"), asks("Limit 5 volumes"), fill("iops", "2k"), browser.Press("#ask-submit"),
		browser.Holds("sent === 3"), browser.Press("#ask-cancel"),
	}
	release := browser.Holds("gate.resolve(), true")
	o.look("alice", browser.Shows("#link", "not signed in"), signInWith(alice), browser.Press("#select-all"))
	o.look("control", append(begin, release, reports("Set the limits of 5 volumes"), browser.Holds("sent === 5"))...)

	o.look("bob", append(begin, browser.Press("#sign-out"), browser.Shows("#link", "not signed in"), signInWith(bob),
		browser.Shows("#user", "bob"), release)...)
	o.answer("later", "Took snapshot", pick("a"), press("snapshot"))
	got, err := chromedp.Run(o.ctx, chromedp.Evaluate[string](`sent + document.getElementById("reports").textContent +
		(dispatchEvent(new Event("beforeunload", { cancelable: true })) ? "" : ", and the page asks to stay")`))
	if err != nil || got != "3" {
		t.Errorf("the number of requests and the notices are %q, %v; want only the 3 requests of alice", got, err)
	}
}

// A page whose token is revoked has no button Sign out, and its notices may have the key of a mapping.
func TestDashboardShowsNoNoticeOfARevokedUser(t *testing.T) {
	o := newOperator(t, "--tls")
	file := filepath.Join(o.Data, "tls", "tokens")
	signIn := func(name string) step {
		out := e2e.Must(t, "token", "new", name, "--role", "admin", "--file", file)
		return signInWith(regexp.MustCompile(`graven_\S+`).FindString(out))
	}
	asAlice, asBob := signIn("alice"), signIn("bob")
	e2e.Must(t, append([]string{"volume", "create", "db", "--size=1MiB", "--capacity=64MiB"}, o.As("admin")...)...)
	o.look("alice", browser.Shows("#link", "not signed in"), asAlice, o.open("volumes/db"), press("backup"),
		browser.Has("#reports .bad"))
	e2e.Must(t, "token", "rm", "alice", "--file", file)
	o.look("bob", browser.Shows("#link", "not signed in"), browser.Has("#reports .bad"), asBob,
		browser.Shows("#user", "bob"), browser.Lacks("#reports .bad"), browser.Has("#detail"))
}

// No later answer has the key of a mapping.
func TestDashboardKeepsTheKeyOfAMappingBesideOtherNotices(t *testing.T) {
	o := newOperator(t)
	e2e.Must(t, "volume", "create", "db", "--size=1MiB", "--capacity=64MiB", "--api", o.API)
	o.look("failures", o.open("volumes/db"), press("backup"), browser.Has("#reports .bad"),
		press("backup"), browser.Has("#reports .bad + .bad"))
	o.look("mapped", press("map"), fill("host", "kvm"), fill("nqn", "nqn.1"), browser.Press("#ask-submit"),
		reports("Mapped volume db"))
	restorer{o}.wantNotice("-S ")
}

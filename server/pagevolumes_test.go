package server_test

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/browser"
)

// volumesBegin waits until the page's first volumes have these names.
func volumesBegin(names string) chromedp.Action[chromedp.Void] {
	return browser.Holds(`[...document.querySelectorAll("[data-volume]")].map(r => r.dataset.volume).join(" ")
		.startsWith(` + strconv.Quote(names) + `)`)
}

// busy creates a volume whose gateway keeps reporting a guest. report has members of its report about the volume.
func (c *cluster) busy(t *testing.T, name, size, host, report string, reads int, latency time.Duration) {
	t.Helper()
	c.tell("/v1/volumes", volumeBody(name, size))
	id := get[openapi.Volume](c, "/v1/volumes/"+name).Log.LogID
	o := c.open(id, `{"writer":{"name":"volume serve","host":"`+host+`","pid":1},"volume":true}`)
	ref := strings.TrimSuffix(writerRef(o), "}")
	c.tell("/v1/volumes/"+name+"/report", ref+`,"stored_bytes":0,"unstored_bytes":0,`+report+`}`)
	repeat(t, c.url+"/v1/logs/"+id+"/renew", ref+fmt.Sprintf(
		`,"guest":{"reads":%d,"read_bytes":%d,"read_seconds":%g,"seconds":1}}`,
		reads, reads*4096, float64(reads)*latency.Seconds()))
}

func TestPageOfBusyVolumes(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{store: store.Options{HistoryStep: time.Second}})
	c.three()
	c.busy(t, "a", "8192", "h2", `"used_bytes":8192`, 100, 2*time.Millisecond)
	c.busy(t, "b", "16384", "h1", `"used_bytes":0`, 9000, time.Millisecond)
	c.busy(t, "c", "12288", "<b>h/?#", `"used_bytes":4096,"writes_fail":true,"waiting_seconds":5`, 10, time.Second)
	browser.Look(ctx, t, "troubled-volume", c.page("volumes"), volumesBegin("c a b"),
		browser.Shows("[data-volume=c]", "writes fail"), browser.Shows("[data-volume=a] [data-title=Latency]", "2 ms"))
	for _, s := range [][2]string{
		{"name", "a b c"},
		{"name", "c b a"},
		{"size", "b c a"},
		{"used", "a c b"},
		{"iops", "b a c"},
		{"latency", "c a b"},
		{"bandwidth", "b a c"},
		{"host", "c b a"},
		{"health", "c a b"},
	} {
		browser.Look(ctx, t, "sorted", chromedp.Focus("#sort-"+s[0]), chromedp.KeyEvent(kb.Enter), volumesBegin(s[1]),
			browser.Has("[aria-sort] #sort-"+s[0]+":focus"))
	}
	browser.Look(ctx, t, "odd-host", browser.Press("[data-volume=c] [data-title=Host] a"),
		browser.Shows("h2", "Host <b>h/?#"), volumesBegin("c"), browser.Lacks("[data-volume=a], main b"))

	for _, name := range []string{"d", "e", "f", "g"} {
		c.busy(t, name, "4096", "h1", `"used_bytes":0`, 50, time.Millisecond)
	}
	browser.Look(ctx, t, "overview", chromedp.EmulateViewport(1366, 768), c.page(""), volumesBegin("b a"),
		browser.Has("#busiest tr:nth-child(6)"), browser.Shows("#chart-space", "12 KiB"),
		browser.Holds(`/read \d+,\d{3}write 0/.test(document.querySelector("#chart-iops").textContent)`),
		browser.Holds("document.documentElement.scrollHeight <= innerHeight"))
	browser.Accessible(ctx, t, "..", "overview")

	browser.Look(ctx, t, "manual", browser.Press(`#alarm-list a[href^="#/manual"]`),
		browser.Holds(`document.activeElement.parentElement.nextSibling?.textContent === "The store is full"`),
		browser.Holds(`[...document.querySelectorAll("#manual a")].every(a =>
			document.getElementById("entry-" + a.hash.split("=")[1]))`),
		browser.Holds("!/\\]\\(|\\*\\*|`|<a |\\| ---|## /.test(document.querySelector('#manual').textContent)"))
	browser.Look(ctx, t, "manual-dark", browser.Dark)
	browser.Accessible(ctx, t, "..", "manual")
}

// createVolumes creates the volumes v0000 and so on, each larger than the one before.
func (c *cluster) createVolumes(n int) {
	c.t.Helper()
	for i := range 1 + n/100 {
		c.register(daemonSpec{id: fmt.Sprint("d", i), n: i, ttl: 3600, capacity: 1 << 40})
	}
	for i := range n {
		c.tell("/v1/volumes", volumeBody(fmt.Sprintf("v%04d", i), fmt.Sprint((1+i)<<20)))
	}
}

// Without a mouse, a user finds volumes on several pages, and limits them together.
func TestPageByKeyboard(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	c.createVolumes(120)
	keys, search := chromedp.KeyEvent, browser.Shortcut("/")
	browser.Look(ctx, t, "second-page", c.page("volumes?sort=size"), volumesBegin("v0119"),
		browser.Shows("h2", "Volumes (120)"), chromedp.Focus(".pages a"), keys(kb.Enter), volumesBegin("v0069"),
		search, keys(kb.ArrowDown+" "), browser.Shows("#selection", "1 selected"))
	browser.Look(ctx, t, "selected", search, keys("v011"), volumesBegin("v0119"), browser.Shows("h2", "Volumes (10)"),
		keys(kb.ArrowDown+" "+kb.ArrowDown+kb.ArrowDown+" "), browser.Shows("#selection", "3 selected"))
	c.tell("/v1/volumes", volumeBody("v011-new", "1073741824"))
	browser.Look(ctx, t, "row-moved", volumesBegin("v011-new"), browser.Has("[data-volume=v0117] :checked:focus"))
	browser.Look(ctx, t, "no-limit-of-zero", keys("a\t\t"+kb.Enter), browser.Shows("#ask[open]", "v0069, v0117, v0119"),
		keys("0"+kb.Enter), browser.Shows("#ask-error", `or none for no limit; it is "0"`),
		chromedp.Focus("#ask-iops"), keys(kb.End))

	// The request for v0069 is lost once.
	lose := `(real => { self.sent = 0; self.fetch = (url, o) => o.method === "PATCH" && ++sent === 1
		? Promise.reject(new Error("lost")) : real(url, o) })(fetch), true`
	browser.Look(ctx, t, "one-failed", browser.Holds(lose), keys(kb.Backspace+"500\t1.5M"+kb.Enter),
		browser.Shows("#ask-error", "1 of 3 requests failed:v0069"), browser.Shows("#reports", "limits of 2 volumes"))
	browser.Look(ctx, t, "limited", keys("\t"+kb.Enter), browser.Shows("#reports", "limits of volume v0069"),
		browser.Holds("sent === 4"), browser.Shows("[data-volume=v0117]", "limited"), browser.Has("#selection :focus"))
	limited := openapi.VolumeLimits{IOPS: 500, BytesPerSecond: 3 << 19}
	for name, want := range map[string]openapi.VolumeLimits{"v0069": limited, "v0117": limited, "v0118": {}} {
		if got := get[openapi.VolumeLimits](c, "/v1/volumes/"+name+"/limits"); got != want {
			t.Errorf("%s has the limits %+v", name, got)
		}
	}
	browser.Look(ctx, t, "unlimited", keys(kb.Enter), browser.Fill("#ask-iops[value='500']", ""),
		browser.Fill("#ask-bandwidth", ""), keys(kb.Enter), browser.Shows("#reports", "Removed the limits of 3"),
		browser.Lacks("[data-title=Volume] .tag"), browser.Dark)
	browser.Accessible(ctx, t, "..", "selection")
	browser.Look(ctx, t, "range", browser.Press("#select-none"), browser.Press("[data-volume=v0115] input"),
		browser.Holds(`document.querySelector("[data-volume=v0111] input")
			.dispatchEvent(new MouseEvent("click", {shiftKey: true, bubbles: true}))`),
		browser.Shows("#selection", "5 selected"))
}

func TestPageOfQuotas(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	c.createVolumes(2)
	const owner = "team@example.org"
	for _, v := range get[openapi.VolumeList](c, "/v1/volumes").Items {
		a := c.do(http.MethodPut, "/v1/logs/"+v.Log.LogID+"/owner", `{"owner":"`+owner+`"}`)
		if a.status != http.StatusNoContent {
			t.Fatalf("%d %s", a.status, a.body)
		}
	}
	send := browser.Press("#ask-submit")
	browser.Look(ctx, t, "quota-exceeded", c.page("quotas"), browser.Press("[data-action=quota]"),
		browser.Fill("#ask-name", owner), browser.Fill("#ask-size", "0.5"), browser.Fill("#ask-volumes", "1"), send,
		browser.Shows("[data-quota]", "exceeded3 MiB of 512 MiB2 of 1"), browser.Lacks("#ask[open]"))
	browser.Accessible(ctx, t, "..", "quotas")
	browser.Look(ctx, t, "quota-changed", browser.Press("td [data-action=quota]"), browser.Fill("#ask-volumes", "5"),
		send, browser.Shows("[data-quota]", "ok3 MiB of 512 MiB2 of 5"), browser.Lacks("#ask[open]"))
	browser.Look(ctx, t, "quota-removed", browser.Press("[data-action=delete-quota]"), send,
		browser.Shows("#quota-body", "No owner"), browser.Lacks("#ask[open]"))
	browser.Look(ctx, t, "quota-markup", browser.Press("[data-action=quota]"), browser.Fill("#ask-name", "<b>a #?"),
		browser.Fill("#ask-volumes", "1"), send, browser.Shows("#ask-error", "<b>a #?"), browser.Lacks("main b"))
}

// A user may mean bits, or two thousand, and would otherwise not learn of the mistake.
func TestPageSaysHowLimitsWereRead(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	c.createVolumes(1)
	for _, step := range [][2]string{
		{"2.000MiB", "Set the limits of volume v0000: 2 MiB/s."}, {"none", "Removed the limits of volume v0000."},
	} {
		browser.Look(ctx, t, "sent", c.page("volumes/v0000"), browser.Press("[data-action=limits]"),
			browser.Fill("#ask-bandwidth", step[0]), browser.Press("#ask-submit"), browser.Has("#reports .good"))
		got, err := chromedp.Run(ctx, chromedp.Evaluate[string](`document.querySelector("#reports p").textContent`))
		if err != nil || got != step[1] {
			t.Errorf("%s: the notice is %q, %v; want %q", step[0], got, err, step[1])
		}
		browser.Look(ctx, t, "dismissed", browser.Holds(`document.getElementById("reports").replaceChildren(), true`))
	}
}

func TestPageShowsABurstExactly(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	c.createVolumes(1)
	for typed, want := range map[string]string{"10s": "bursts of 10 s.", "1m30s": "bursts of 90 s."} {
		browser.Look(ctx, t, "sent", c.page("volumes/v0000"), browser.Press("[data-action=limits]"),
			browser.Fill("#ask-iops", "2k"), browser.Fill("#ask-burst", typed), browser.Press("#ask-submit"),
			browser.Has("#reports .good"))
		got, err := chromedp.Run(ctx, chromedp.Evaluate[string](`document.querySelector("#reports p").textContent`))
		if err != nil || !strings.HasSuffix(got, want) {
			t.Errorf("%s: the notice is %q, %v; want %q", typed, got, err, want)
		}
		browser.Look(ctx, t, "dismissed", browser.Holds(`document.getElementById("reports").replaceChildren(), true`))
	}
}

func TestPageDropsNoBurstAndNoLock(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	c.createVolumes(1)
	open, send := browser.Press("[data-action=limits]"), browser.Press("#ask-submit")
	for field, typed := range map[string]string{"#ask-burst": "10s", "#ask-lock": "yes"} {
		browser.Look(ctx, t, "refused", c.page("volumes/v0000"), open, browser.Fill(field, typed), send,
			browser.Shows("#ask-error", "needs a limit"), browser.Press("#ask-cancel"))
	}
	browser.Look(ctx, t, "set", open, browser.Fill("#ask-iops", "2k"), browser.Fill("#ask-burst", "10s"), send,
		browser.Shows("#reports", "bursts of 10 s"))
	browser.Look(ctx, t, "removed", open, browser.Fill("#ask-iops", "none"), send, browser.Shows("#reports", "Removed"))
}

// The keys are pressed, because a field for numbers would drop the comma.
func TestPageRefusesADecimalComma(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	c.createVolumes(1)
	for _, step := range [][3]string{
		{"volumes/v0000", "grow", "#ask-size"}, {"quotas", "quota", "#ask-size"}, {"policies", "policy", "#ask-daily"},
	} {
		browser.Look(ctx, t, "refused", c.page(step[0]), browser.Press("[data-action="+step[1]+"]"),
			browser.Fill(step[2], ""), browser.Holds(`(document.getElementById("ask-name") ?? {}).value = "new"`),
			chromedp.SendKeys(step[2], "1,5"), browser.Press("#ask-submit"), browser.Shows("#ask-error", "is 1,5"),
			browser.Press("#ask-cancel"))
	}
}

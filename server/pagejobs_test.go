package server_test

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/google/uuid"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/test/browser"
)

// repeat posts a report every second until it is stopped, so that a claim outlasts a slow browser.
func repeat(t *testing.T, url, report string) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(time.Second):
			}
			r, _ := http.NewRequestWithContext(context.WithoutCancel(ctx), http.MethodPost, url, strings.NewReader(report))
			r.Header.Set("Content-Type", "application/json")
			r.Close = true
			if a, err := http.DefaultClient.Do(r); err == nil {
				_ = a.Body.Close()
			}
		}
	})
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

// The test is the owner of the jobs that the page shows and creates. All its texts stay text.
func TestPageShowsJobs(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{server: server.Options{LoopbackOnly: true, Version: "test"}})
	post := func(path, body string, header ...string) []byte {
		t.Helper()
		a := c.do(http.MethodPost, path, body, header...)
		if a.status >= http.StatusMultipleChoices {
			t.Fatalf("POST %s: %d %s", path, a.status, a.body)
		}
		return a.body
	}
	// claim claims the only unfinished job, and returns a function that reports on it.
	claim := func() func(members string) {
		t.Helper()
		id, secret := get[openapi.JobList](c, "/v1/jobs?unfinished=true").Items[0].JobID, uuid.NewString()
		var claimed openapi.JobClaim
		body := post("/v1/job-claims", `{"claim_id":"`+secret+`","job_id":"`+id+`","owner":"<b>owner</b>","kinds":["check","grow"],"wait_seconds":30}`)
		if err := json.Unmarshal(body, &claimed); err != nil || claimed.Job == nil {
			t.Fatalf("claim: %s, %v", body, err)
		}
		stop := func() {}
		return func(members string) {
			stop()
			path, report := "/v1/jobs/"+id+"/report", `{"claim_id":"`+secret+`",`+members+`}`
			if post(path, report); strings.Contains(members, `"running"`) {
				stop = repeat(t, c.url+path, report)
			}
		}
	}
	press := func(action string) chromedp.Action[chromedp.Void] {
		return browser.Press("button[data-action=" + action + "]")
	}
	noMarkup := browser.Holds(`!document.querySelector("main b")`)
	c.three()
	post("/v1/volumes", volumeBody("disk", "1073741824"))

	post("/v1/jobs", `{"kind":"check","volume":"disk"}`, "Prefer", "wait=0")
	browser.Look(ctx, t, "job-waits", c.page(""), browser.Shows("#tiles", "1 unfinished"),
		c.page("volumes"), browser.Shows("[data-job]", "waiting"))
	report := claim()
	report(`"state":"running","progress":{"step":"check","text":"<b>reading</b>","done":268435456,"total":1073741824,"unit":"bytes"}`)
	browser.Look(ctx, t, "job-runs", browser.Holds(`document.querySelector("[data-job] progress")?.position === 0.25`),
		browser.Shows("[data-job]", "256 MiB of 1 GiB<b>reading</b>"), browser.Shows("[data-job]", "<b>owner</b>"), noMarkup)
	report(`"state":"done","result":{"warnings":["<b>careful</b>"]}`)
	browser.Look(ctx, t, "job-done", browser.Holds(`!document.querySelector("[data-job]")`), chromedp.Navigate(c.url+"/#/jobs"),
		browser.Shows("[data-job]", "warning <b>careful</b>"), noMarkup)

	grow := []chromedp.Action[chromedp.Void]{
		press("grow"), browser.Shows("#ask[open]", "Grow disk"), chromedp.Click("#ask-submit"),
		browser.Holds(`!document.getElementById("ask").open`), browser.Shows("[data-job] .tag", "waiting"),
		browser.Shows("#reports", "Grow: waiting for 1 job"),
	}
	browser.Look(ctx, t, "volume-jobs", chromedp.Navigate(c.url+"/#/volumes/disk"))
	browser.Look(ctx, t, "grow-waits", grow...)
	browser.Look(ctx, t, "grow-cancelled", press("cancel"), browser.Shows("#reports", "was cancelled"), browser.Shows("[data-job] .tag", "cancelled"))
	browser.Look(ctx, t, "grow-waits-again", grow...)
	claim()(`"state":"failed","detail":"<b>no room</b>"`)
	browser.Look(ctx, t, "grow-failed", browser.Shows("#reports .bad", "<b>no room</b>"), browser.Shows("[data-job]", "<b>no room</b>"), noMarkup)

	// The question was about another state of the volume, so its answer deletes nothing.
	browser.Look(ctx, t, "delete-asked", press("delete"), browser.Shows("#ask[open]", "Delete disk"))
	if a := c.do(http.MethodPut, "/v1/volumes/disk/name", `{"name":"precious"}`); a.status >= http.StatusMultipleChoices {
		t.Fatalf("rename: %d %s", a.status, a.body)
	}
	browser.Look(ctx, t, "delete-refused", chromedp.SendKeys("#ask-confirm", "disk"), chromedp.Click("#ask-submit"), browser.Shows("#ask-error", "The volume has changed"))

	post("/v1/jobs", `{"kind":"check","volume":"precious"}`, "Prefer", "wait=0")
	browser.Look(ctx, t, "jobs", chromedp.Click("#ask-cancel"), browser.Dark, chromedp.Navigate(c.url+"/#/jobs"), browser.Shows("[data-job]", "precious"))
	claim()(`"state":"running","progress":{"step":"open"}`)
	browser.Look(ctx, t, "jobs-dark", browser.Holds(`document.querySelector("[data-job] progress")?.position === -1`),
		browser.Holds(`new Set([...document.querySelector("[data-job]").cells].map(c => c.offsetWidth)).size === 1`))
	browser.Accessible(ctx, t, "..", "jobs-dark")
}

// The cluster forgets finished jobs, and a restore of etcd forgets the newest ones.
func TestPageFollowsTheOtherJobsIfOneIsGone(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	c.createVolumes(2)
	forgetOne := browser.Holds(`(real => { self.fetch = (url, init) => (String(url).includes("v1/jobs/") &&
		!init.method && (window.gone ??= String(url)) === String(url)
		? Promise.resolve(Response.json({ detail: "no such job" }, { status: 404 }))
		: real(url, init)) })(fetch), true`)
	browser.Look(ctx, t, "sent", c.page("volumes"), browser.Press("#select-all"), forgetOne,
		browser.Press("#view [data-action=snapshot]"), browser.Press("#ask-submit"), browser.Holds("window.gone"))
	for _, job := range get[openapi.JobList](c, "/v1/jobs?unfinished=true").Items {
		c.do(http.MethodDelete, "/v1/jobs/"+job.JobID, "")
	}

	browser.Look(ctx, t, "ended", browser.Shows("#reports", "no such job"))
	got, err := chromedp.Run(ctx, chromedp.Evaluate[string](`document.getElementById("reports").textContent`))
	if err != nil || !strings.Contains(got, "was cancelled") || !strings.Contains(got, "has an unknown outcome") {
		t.Errorf("the notices are %q, %v; want the ends of both jobs", got, err)
	}
}

package server_test

import (
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/browser"
)

func TestPageOfPolicies(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	c.createVolumes(1)
	v := get[openapi.VolumeList](c, "/v1/volumes").Items[0]
	send, closed := browser.Press("#ask-submit"), browser.Lacks("#ask[open]")
	browser.Look(ctx, t, "policy-means-none", c.page("policies"), browser.Press("[data-action=policy]"),
		browser.Fill("#ask-name", "off"), send, browser.Shows("#ask-error", "means no policy"))
	browser.Look(ctx, t, "policy-refused", browser.Fill("#ask-name", "nightly"),
		browser.Fill("#ask-zone", "<b>Mars"), send, browser.Shows("#ask-error", "<b>Mars"), browser.Lacks("#ask b"))
	browser.Look(ctx, t, "policy-created", browser.Fill("#ask-zone", "Europe/Berlin"), send,
		browser.Shows("[data-policy]", "1dfrom 02:00 Europe/Berlin7 daily, 4 weekly"), closed)
	browser.Accessible(ctx, t, "..", "policies")
	browser.Look(ctx, t, "interval-refused", browser.Press("td [data-action=policy]"), browser.Has("#ask[open]"),
		browser.Fill("#ask-every", "1 month"), send, browser.Shows("#ask-error", "1 month is no interval"),
		browser.Fill("#ask-every", "1d"), send, closed)
	for typed, shown := range map[string]string{
		"12 h": "12h", "1w": "7d", "Hourly": "1h", "15 minutes": "15m", "1h30m": "90m", "2.5h": "150m",
	} {
		browser.Look(ctx, t, "policy-changed", browser.Press("td [data-action=policy]"), browser.Has("#ask[open]"),
			browser.Fill("#ask-every", typed), browser.Fill("#ask-verify", "none"), send,
			browser.Shows("[data-policy]", shown+"from 02:00 Europe/Berlin7 daily, 4 weekly"), closed)
	}

	browser.Look(ctx, t, "policy-ticked", c.page("volumes/"+v.Name), browser.Press("[data-action=policies]"),
		browser.Press("#ask [value=nightly]"), browser.Fill("#ask-together", "vm1"))
	browser.Accessible(ctx, t, "..", "the policies of a volume")
	browser.Look(ctx, t, "policy-given", send, browser.Shows("#detail", "nightlyin the group vm1"), closed)
	browser.Look(ctx, t, "group-removed", browser.Press("[data-action=policies]"), browser.Has("#ask[open]"),
		browser.Fill("#ask-together", "none"), send, closed)
	if p := get[openapi.Volume](c, "/v1/volumes/"+v.Name).Protection; p.Together != "" || len(p.Policies) != 1 {
		t.Errorf("after the group none: got %+v, want the policy and no group", p)
	}
	browser.Look(ctx, t, "policy-in-use", c.page("policies"), browser.Press("[data-action=delete-policy]"), send,
		browser.Shows("#ask-error", "protects "+v.Name))
	if a := c.do(http.MethodPatch, "/v1/volumes/"+v.Name+"/protection", `{"policies":[]}`); a.status != http.StatusOK {
		t.Fatalf("%d %s", a.status, a.body)
	}
	browser.Look(ctx, t, "policy-removed", send, browser.Shows("#policy-body", "No policy"), closed)
}

// The dialog is higher than a laptop's window, and its errors stand at its end. The server's refusal is the control.
func TestPageShowsARefusalInALongDialog(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	browser.Look(ctx, t, "dialog", chromedp.EmulateViewport(1280, 720), c.page("policies"),
		browser.Press("[data-action=policy]"), browser.Fill("#ask-name", "nightly"))
	for _, typed := range [][2]string{{"#ask-zone", "Mars"}, {"#ask-every", "1 month"}} {
		browser.Look(ctx, t, "refused", browser.Fill(typed[0], typed[1]), chromedp.Click("#ask-submit"),
			browser.Shows("#ask-error", typed[1]))
		isSeen, err := chromedp.Run(ctx, chromedp.Evaluate[bool](`(r => r.top > 0 && r.bottom < innerHeight)(
			document.getElementById("ask-error").getBoundingClientRect())`))
		if err != nil || !isSeen {
			t.Errorf("%s: the error is outside the window (%v)", typed[1], err)
		}
	}
}

// A dialog sends whole objects, and a policy's former counts would delete snapshots at once.
func TestPageUndoesNoChangeOfOthers(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	c.createVolumes(1)
	must := func(method, path, body string) {
		t.Helper()
		if a := c.do(method, path, body); a.status != http.StatusOK {
			t.Fatalf("%s: %d %s", path, a.status, a.body)
		}
	}
	const put, patch, raised = http.MethodPut, http.MethodPatch, `{"every_seconds":86400,"keep_daily":30}`
	must(put, "/v1/policies/nightly", `{"every_seconds":86400,"keep_daily":7}`)
	must(put, "/v1/quotas/owner/ann", `{"volumes":1}`)
	for _, step := range []struct{ page, button, method, path, change, want string }{
		{"policies", "td [data-action=policy]", put, "/v1/policies/nightly", raised, "has changed"},
		{"policies", "[data-action=policy]:not(td *)", put, "/v1/policies/new", raised, "exists already"},
		{"quotas", "td [data-action=quota]", put, "/v1/quotas/owner/ann", `{"volumes":9}`, "has changed"},
		{"volumes/v0000", "[data-action=limits]", patch, "/v1/volumes/v0000", `{"limits":{"iops":9}}`, "has changed"},
		{"volumes/v0000", "[data-action=policies]", patch, "/v1/volumes/v0000", `{"policies":["new"]}`, "has changed"},
	} {
		browser.Look(ctx, t, "asked", c.page(step.page), browser.Press(step.button), browser.Has("#ask[open]"),
			browser.Holds(`(document.getElementById("ask-name") ?? {}).value = "new"`))
		must(step.method, step.path, step.change)
		browser.Look(ctx, t, "refused", browser.Press("#ask-submit"), browser.Shows("#ask-error", step.want),
			browser.Press("#ask-cancel"))
	}
	if p := get[openapi.Policy](c, "/v1/policies/nightly"); p.KeepDaily != 30 {
		t.Errorf("the policy keeps %d days, want 30", p.KeepDaily)
	}
}

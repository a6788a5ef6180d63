package server_test

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/browser"
)

func TestPageGaugeHasTheClustersThresholds(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{store: store.Options{FullPercent: 50}})
	limits := get[openapi.OperatorSettings](c, "/v1/operators/settings").Limits
	limits.MaxFillPercent = 60
	body, _ := json.Marshal(limits)
	if a := c.do(http.MethodPut, "/v1/operators/settings", string(body)); a.status != http.StatusOK {
		t.Fatalf("%d %s", a.status, a.body)
	}

	browser.Look(ctx, t, "module", c.page(""), browser.Holds(`Promise.all([
		import("./ui/status.js"), fetch("v1/space").then((r) => r.json()),
	]).then(([{ tiles }, sums]) => {
		const status = { daemons: {}, logs: {}, bytes: {}, store_bytes: { size: 1 } };
		window.gauge = tiles(status, { items: [] }, sums).querySelector("meter");
	}), window.gauge`))
	got, err := chromedp.Run(ctx, chromedp.Evaluate[string](`gauge.low + " " + gauge.high`))
	if err != nil || got != "0.5 0.6" {
		t.Errorf("the gauge changes its colour at %q, %v; want 0.5 and 0.6", got, err)
	}
}

package server_test

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/gravenio/graven/test/browser"
)

// The page redraws its charts with each event, and at least every ten seconds.
func TestPageKeepsTheChosenPointOfAChart(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	// The history has ten points from the number first on, and each point has its number as its rate.
	history := browser.Holds(`window.first = 100, (real => { self.fetch = async (url, init) => {
		const point = (n) => ({ at: new Date(n * 15000), guest: { reads_per_second: n } });
		const points = Array.from({ length: 10 }, (_, i) => point(first + i));
		return String(url).includes("v1/history") ? Response.json({ points }) : real(url, init);
	} })(fetch), true`)
	refresh := browser.Holds(`document.dispatchEvent(new Event("visibilitychange"))`)
	left := chromedp.KeyEvent(kb.ArrowLeft)
	browser.Look(ctx, t, "chosen", c.page(""), browser.Has("#chart-iops"), history, refresh,
		browser.Shows("#chart-iops", "read 109"), chromedp.Focus("#chart-iops"), left, left, left,
		browser.Shows("#chart-iops", "read 107"))

	browser.Look(ctx, t, "redrawn", browser.Holds("first += 1"), refresh,
		browser.Has(`#chart-iops[aria-label$="110"]:focus`), left)
	legend := chromedp.Evaluate[string](`document.querySelector("#chart-iops .s0 strong").textContent`)
	if got, err := chromedp.Run(ctx, legend); err != nil || got != "106" {
		t.Errorf("after a redraw, the point before 107 is %s, %v", got, err)
	}
}

func TestPageLabelsAnAxisExactly(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	browser.Look(ctx, t, "module", c.page(""),
		browser.Holds(`import("./ui/history.js").then((m) => { window.charts = m.logCharts; }), window.charts`))
	for lag, want := range map[string]string{"25": "30 s, 15 s, 0", "90": "100 s, 50 s, 0", "190": "200 s, 100 s, 0"} {
		scale := `charts([{ store_lag_seconds: ` + lag + ` }]).at(-1).querySelector(".scale")`
		labels := `[...` + scale + `.children].map((label) => label.textContent).join(", ")`
		if got, err := chromedp.Run(ctx, chromedp.Evaluate[string](labels)); err != nil || got != want {
			t.Errorf("a lag of %s s has the axis %q, %v; want %q", lag, got, err, want)
		}
	}
}

package server_test

import (
	"context"
	"flag"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/gravenio/graven/test/browser"
)

var pageSpeed = flag.Bool("pagespeed", false, "measure the dashboard with 500 daemons and 10,000 logs, and 4,000 volumes")

// TestPageSpeed logs when the page is drawn, and what an open one costs the server, which shares this process with etcd.
func TestPageSpeed(t *testing.T) {
	if !*pageSpeed {
		t.Skip("a measurement: run it with -pagespeed -v")
	}
	ctx := browser.Start(t)
	c := start(t, setup{})
	c.populate(500, 10_000)
	if _, err := c.store.PauseOperators(t.Context(), true); err != nil { // no scrubs
		t.Fatal(err)
	}
	share := func() float64 {
		const span = 30 * time.Second
		var before, after syscall.Rusage
		time.Sleep(5 * time.Second)
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &before)
		time.Sleep(span)
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &after)
		return 100 * float64(after.Utime.Nano()+after.Stime.Nano()-before.Utime.Nano()-before.Stime.Nano()) / float64(span)
	}
	drawn := func(what string) { logDrawn(ctx, t, what, c.page("")) }
	without := share()
	drawn("healthy")
	t.Logf("CPU: %.2f%% of a core without a page, %.2f%% with one", without, share())
	var rack []string
	all, _ := c.store.View().Daemons()
	for _, d := range all[:100] {
		rack = append(rack, d.DaemonID)
	}
	c.leave(rack...)
	time.Sleep(10 * time.Second)
	drawn("100 daemons down")
}

func logDrawn(ctx context.Context, t *testing.T, what string, open chromedp.Action[chromedp.Void]) {
	t.Helper()
	const mark = `performance.getEntriesByName("drawn")[0]`
	var times []float64
	for range 9 {
		browser.Look(ctx, t, "speed", chromedp.Navigate("about:blank"), open, browser.Holds(mark))
		ms, err := chromedp.Run(ctx, chromedp.Evaluate[float64](mark+".startTime"))
		if err != nil {
			t.Fatal(err)
		}
		times = append(times, ms)
	}
	median := slices.Sorted(slices.Values(times))[len(times)/2]
	t.Logf("%s: drawn after %.0f ms the first time, median %.0f ms", what, times[0], median)
}

func TestPageSpeedWithVolumes(t *testing.T) {
	if !*pageSpeed {
		t.Skip("a measurement: run it with -pagespeed -v")
	}
	ctx := browser.Start(t)
	c := start(t, setup{})
	c.createVolumes(4000)
	logDrawn(ctx, t, "overview", c.page(""))
	logDrawn(ctx, t, "volumes by size", c.page("volumes?sort=size"))
	browser.Look(ctx, t, "4000-volumes", volumesBegin("v3999"), browser.Shows("h2", "Volumes (4,000)"))
	logDrawn(ctx, t, "backups", c.page("backups"))
	browser.Look(ctx, t, "4000-backups", browser.Shows("#view", "Volumes without a backup (4,000)"))
}

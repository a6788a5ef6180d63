package clients

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/gravenio/graven/test/browser"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// onBothScreens looks at the page on a phone and on a desktop.
func onBothScreens(ctx context.Context, t *testing.T, name string, steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	for _, size := range [][2]int64{{390, 844}, {1440, 900}} {
		picture := fmt.Sprintf("%s-%d", name, size[0])
		browser.Look(ctx, t, picture, append([]chromedp.Action[chromedp.Void]{chromedp.EmulateViewport(size[0], size[1])}, steps...)...)
		browser.Accessible(ctx, t, e2e.Path("."), picture)
	}
}

// An operator signs in, looks at each page, and sees two daemons and a gateway fail under a guest, and return.
func TestDashboard(t *testing.T) {
	e2e.Long(t)
	disk.Tool(t, "qemu-io")
	ctx := browser.Start(t, chromedp.IgnoreCertErrors)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", "512MiB", "--ttl", e2e.ShortLease.String())
	admin := c.As("admin")
	do := func(args ...string) string { return e2e.Must(t, append(args, admin...)...) }
	token := regexp.MustCompile(`graven_\S+`).FindString(e2e.Must(t, "token", "new", "night", "--role", "viewer", "--file", filepath.Join(c.Data, "tls", "tokens")))
	for _, name := range []string{"db", "web"} {
		do("volume", "create", name, "--size", "10GiB", "--capacity", "64MiB")
	}
	do("log", "create", "l1", "--replicas", "3", "--ack", "2", "--capacity", "1MiB")
	db, web := c.ServeVolume(t, "db", admin...), c.ServeVolume(t, "web", admin...)
	if said := db.Process.Stderr(); strings.Contains(said, "session established") {
		t.Errorf("the gateway begins with: %s", said)
	}
	db.Must("write -P 1 0 32M")

	open := func(hash string) chromedp.Action[chromedp.Void] { return chromedp.Navigate(c.API + "/#/" + hash) }
	onBothScreens(ctx, t, "sign-in", open(""), browser.Shows("#link", "not signed in"))
	browser.Look(ctx, t, "signed-in", chromedp.SendKeys("#token", token), chromedp.Click("#sign-in button"))
	onBothScreens(ctx, t, "well", browser.Shows("#summary", "All is well: 3 hosts are up, 2 of 2 volumes are served"))
	for hash, shows := range map[string][2]string{
		"volumes": {"#volume-body", "web"}, "daemons": {"#daemon-body", "d3"}, "logs": {"#log-body", "volume db"}, "events": {"#event-body", "volume-created"},
		"daemons/d1": {"#log-body", "l1"}, "logs/l1": {"#detail", "2 of 3"}, "space": {"#detail", "can be rebuilt elsewhere"},
	} {
		onBothScreens(ctx, t, strings.ReplaceAll(hash, "/", "-"), open(hash), browser.Shows(shows[0], shows[1]))
	}

	c.Kill("d2")
	c.Kill("d3")
	write := exec.CommandContext(t.Context(), "qemu-io", "-f", "raw", "-c", "write -P 2 0 4k", db.URI)
	if err := write.Start(); err != nil {
		t.Fatal(err)
	}
	db.Process.Await(t, `writes wait for replicas of the log \(on d2, d3\)`)
	browser.Look(ctx, t, "story", open("events"),
		browser.Shows("[data-event=daemon-down]", "2 daemons (d2, d3) are down"), browser.Shows("[data-event=quorum-lost]", "2 volumes (db, web) and log l1"))
	onBothScreens(ctx, t, "two-hosts-down", open(""), browser.Shows("#summary", "2 of 3 hosts are down since"), browser.Shows("#summary", "(d2, d3): 2 volumes wait, log l1 can't be opened"),
		browser.Has("#overview"), browser.Holds(`document.querySelectorAll('#alarm-list li').length === 1`))
	browser.Look(ctx, t, "waiting", open("volumes"), browser.Shows("[data-volume=db]", "writes wait"))
	for _, id := range []string{"d2", "d3"} {
		_, command := c.Agent(id)
		e2e.Start(t, nil, command...)
	}
	if err := write.Wait(); err != nil {
		t.Fatal(err)
	}
	db.Process.Await(t, `writes go on`)
	onBothScreens(ctx, t, "back", browser.Shows("#summary", "All is well"), open("events"), browser.Shows("[data-event=daemon-up]", "back after"), browser.Shows("[data-event=quorum-back]", "can be written again"))

	web.Process.Send(t, syscall.SIGKILL)
	onBothScreens(ctx, t, "gateway-lost", open("volumes"), browser.Shows("#summary", "volume web has had no gateway since"), browser.Holds(`document.querySelector('[data-volume]')?.dataset.volume === 'web'`))
	do("volume", "release", "web")
	onBothScreens(ctx, t, "volume", open("volumes/db"), browser.Shows("#history", "Store lag"), browser.Holds(`/at most [\d.]+ [KM]iB/.test(document.querySelector('#chart-throughput').ariaLabel)`),
		browser.Holds(`!document.querySelector('#state').textContent.includes('no gateway since')`))
}

func TestDashboardShowsClientsAndParts(t *testing.T) {
	e2e.Long(t)
	ctx := browser.Start(t)
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", "512MiB", "--part-size", "8MiB")
	e2e.Must(t, "volume", "create", "db", "--size", "10GiB", "--capacity", "64MiB", "--shared", "--api", c.API)
	e2e.Must(t, "volume", "evict", "db", "<b>h2</b>", "--force", "--api", c.API)
	uri := e2e.Decoded[struct{ URI string }](t, e2e.Must(t, "volume", "publish", "db", "-o", "json", "--api", c.API)).URI
	e2e.StartProgram(t, nil, disk.Tool(t, "qemu-io"), "-f", "raw", "-c", "write -P 1 0 100M", "-c", "sleep 600000", uri)
	onBothScreens(ctx, t, "published", chromedp.Navigate(c.API+"/#/volumes/db"), browser.Shows("#detail", "shared, 1 client"),
		browser.Shows("#detail", "<b>h2</b> evicted"), browser.Shows("#detail", uri), browser.Shows("#detail", "parts on"))
}

// Without the end, the newest event would say that the daemon gets no replicas.
func TestDashboardOverviewShowsTheEndOfADrain(t *testing.T) {
	o := restorer{newOperator(t)}
	o.do("daemon drain d3")
	o.look("drained", o.open(""), browser.Shows("#recent li:first-child", "daemon-draining"))
	o.do("daemon undrain d3")
	o.look("undrained", browser.Shows("#recent li:first-child", "daemon-undrained"))
}

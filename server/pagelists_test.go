package server_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/browser"
)

// populate registers the daemons d000 and so on, and creates the logs l00000 and so on, each on three neighbours.
func (c *cluster) populate(daemons, logs int) {
	c.t.Helper()
	for n := range daemons {
		c.register(daemonSpec{id: fmt.Sprintf("d%03d", n), n: n, ttl: 3600, labels: map[string]string{"host": fmt.Sprintf("Host%03d", n)}})
	}
	var all errgroup.Group
	all.SetLimit(max(1, daemons/30))
	for n := range logs {
		all.Go(func() error {
			r := store.CreateLogRequest{Name: fmt.Sprintf("l%05d", n), AckQuorum: 2, CapacityBytes: 1 << 20}
			for i := range 3 {
				r.Daemons = append(r.Daemons, fmt.Sprintf("d%03d", (3*n+i)%daemons))
			}
			_, err := c.store.CreateLog(c.t.Context(), r)
			return err
		})
	}
	if err := all.Wait(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) createVolume(name string) openapi.Volume {
	c.t.Helper()
	c.do(http.MethodPost, "/v1/volumes", strings.Replace(volumeBody(name, "4096"), `"replicas":1`, `"replicas":3`, 1))
	return get[openapi.Volume](c, "/v1/volumes/"+name)
}

// tell posts a writer's report.
func (c *cluster) tell(path, body string) {
	c.t.Helper()
	if a := c.do(http.MethodPost, path, body); a.status >= http.StatusMultipleChoices {
		c.t.Fatalf("POST %s: %d %s", path, a.status, a.body)
	}
}

func (c *cluster) leave(ids ...string) {
	c.t.Helper()
	for _, id := range ids {
		if err := c.store.Leave(c.t.Context(), id, 1); err != nil {
			c.t.Fatal(err)
		}
	}
}

func TestSearchAndTroubled(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.populate(6, 4)
	for _, name := range []string{"db-1", "web"} {
		c.createVolume(name)
	}
	var o openapi.OpenedLog
	a := c.do(http.MethodPost, "/v1/logs/"+get[openapi.Volume](c, "/v1/volumes/web").Log.LogID+"/open", `{"writer":{"host":"h","pid":1},"volume":true}`)
	if err := json.Unmarshal(a.body, &o); err != nil {
		t.Fatal(err)
	}
	c.tell("/v1/volumes/web/report", strings.TrimSuffix(writerRef(o), "}")+`,"used_bytes":0,"stored_bytes":0,"unstored_bytes":0,"writes_fail":true,"waiting_seconds":5}`)
	want := func(query, names string) {
		t.Helper()
		var got []string
		for _, item := range get[struct{ Items []map[string]any }](c, "/v1/"+query).Items {
			for _, key := range []string{"volume", "name", "daemon_id"} {
				if name, ok := item[key].(string); ok {
					got = append(got, name)
					break
				}
			}
		}
		if strings.Join(got, " ") != names {
			t.Errorf("%s: %v", query, got)
		}
	}
	want("volumes?troubled=true", "web")
	want("volumes?troubled=false", "db-1")
	want("volumes?search=%20DB", "db-1")
	want("logs?search=-", "db-1")
	want("logs?search=%E7%A3%81%3Cb%3E", "")
	want("daemons?search=host004", "d004")
	c.leave("d004", "d005")
	want("daemons?troubled=true", "d004 d005")
	want("logs?troubled=true&search=l0", "l00001 l00003")
	want("logs?troubled=false&search=l0&limit=1", "l00000")
}

func TestHistory(t *testing.T) {
	t.Parallel()
	c := start(t, setup{store: store.Options{HistoryStep: 100 * time.Millisecond}})
	c.three()
	c.createLog("idle")
	v := c.createVolume("v1")
	ref := strings.TrimSuffix(writerRef(c.open(v.Log.LogID, `{"writer":{"host":"h","pid":1},"volume":true}`)), "}")
	c.tell("/v1/volumes/v1/report", ref+`,"used_bytes":0,"stored_bytes":0,"unstored_bytes":1,"unstored_seconds":7}`)
	c.tell("/v1/logs/"+v.Log.LogID+"/renew", ref+`,"activity":{"appends":1000,"bytes":4096000,"append_seconds":0.5,"seconds":0.001}}`)
	for _, query := range []string{"", "?volume=v1", "?log=" + v.Log.LogID, "?daemon=d2"} {
		await.Until(t, "the appends in the history"+query, func() bool {
			h, appends, seen := get[openapi.History](c, "/v1/history"+query), 0.0, false
			for _, p := range h.Points {
				appends += p.AppendsPerSecond * h.StepSeconds
				seen = seen || p.AppendSeconds > 0.00049 && p.AppendSeconds < 0.00051 && p.BytesPerSecond > 4095*p.AppendsPerSecond
			}
			n := len(h.Points)
			return appends > 999 && seen && h.Points[n-1].StoreLagSeconds != nil && *h.Points[n-1].StoreLagSeconds >= 7
		})
	}
	for _, p := range get[openapi.History](c, "/v1/history?log=idle").Points {
		if p.AppendsPerSecond != 0 || p.StoreLagSeconds != nil {
			t.Errorf("an idle log: %+v", p)
		}
	}
	text := string(c.do(http.MethodGet, "/metrics", "").body)
	for _, line := range []string{`graven_volume_state{state="served",volume="v1"} 1`, `graven_volume_reported_unstored_bytes{volume="v1"} 1`, `graven_volumes{state="served"} 1`, `graven_hosts{state="up"} 3`} {
		if !strings.Contains(text, line+"\n") {
			t.Errorf("the metrics lack %s", line)
		}
	}
	for _, query := range []string{"log=none", "volume=idle", "daemon=d9"} {
		c.refuses(openapi.ProblemNotFound, http.MethodGet, "/v1/history?"+query, "")
	}
	c.refuses(openapi.ProblemInvalidRequest, http.MethodGet, "/v1/history?log=idle&daemon=d1", "")
}

// listed waits until the page's table of logs has these rows.
func listed(first, last string, n int) chromedp.Action[chromedp.Void] {
	return browser.Holds(fmt.Sprintf(`(r => r.length === %d && r[0].dataset.log === %q && r.at(-1).dataset.log === %q)([...document.querySelectorAll('[data-log]')])`, n, first, last))
}

func TestPageOfManyLogs(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	c.populate(6, 120)
	c.leave("d004", "d005") // the odd logs are unavailable
	next := chromedp.Click(".pages a:last-child")
	browser.Look(ctx, t, "troubled-first", chromedp.Navigate(c.url+"/"), chromedp.Click(`nav a[href="#/logs"]`), listed("l00001", "l00099", 50))
	browser.Look(ctx, t, "next-pages", next, listed("l00101", "l00078", 50), next, listed("l00080", "l00118", 20), browser.Holds(`document.querySelectorAll('.pages a').length === 1`))
	browser.Look(ctx, t, "search", chromedp.SendKeys("#search", "L0011"), listed("l00111", "l00118", 10), chromedp.Reload(), listed("l00111", "l00118", 10))
	browser.Look(ctx, t, "no-match", chromedp.SendKeys("#search", "<b>"), browser.Shows("#log-body", "No log matches"), browser.Holds(`!document.querySelector('main b')`))
	for hash, text := range map[string]string{"logs/none": "There is no log none", "volumes/%3Cb%3E": "There is no volume <b>", "daemons/%": "There is no daemon %", "logs?from=u.x": "can't be shown"} {
		browser.Look(ctx, t, "not-found", chromedp.Navigate(c.url+"/#/"+hash), browser.Shows("#not-found", text))
	}
}

// Long names in any script fit on a phone, and a wrong clock is named.
func TestPageWithOddInput(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{})
	long := strings.Repeat("w", 63)
	c.three()
	c.register(daemonSpec{id: long, n: 4, labels: map[string]string{"host": long}})
	c.leave(long)
	c.createLog(long)
	c.open(long, `{"writer":{"name":"`+strings.Repeat("磁", 63)+`","host":"<img src=x>`+strings.Repeat("קר", 25)+`","pid":1}}`)
	late := func(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
		_, err := chromedp.Evaluate[bool](`(now => { Date.now = () => now() - 3 * 3600e3 })(Date.now); true`)(ctx, tab)
		return chromedp.Void{}, err
	}
	browser.Look(ctx, t, "odd", chromedp.EmulateViewport(390, 844), c.page("logs"), browser.Shows("[data-log]", "<img src=x>"), browser.Holds(`!document.querySelector('img')`))
	browser.Accessible(ctx, t, "..", "logs")
	browser.Look(ctx, t, "odd-detail", late, chromedp.Click("[data-log] a"), browser.Shows("#detail", "磁"), browser.Shows("#clock", "3 h behind the server's"),
		browser.Holds(`!/\d+ h ago/.test(document.body.textContent)`))
	browser.Accessible(ctx, t, "..", "detail")
	browser.Look(ctx, t, "odd-events", c.page("events"), browser.Shows("#event-body", "<img src=x>"),
		browser.Lacks("img"))
	browser.Look(ctx, t, "odd-overview", c.page(""), browser.Shows("#recent", long), browser.Lacks("img"),
		browser.Holds(`!document.getElementById("recent").textContent.includes("log-opened")`))
	browser.Accessible(ctx, t, "..", "overview")
}

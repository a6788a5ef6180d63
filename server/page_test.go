package server_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/google/uuid"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server"
)

// browser starts a headless Chromium, or says why not.
func browser(t *testing.T, more ...chromedp.ExecAllocatorOption) context.Context {
	t.Helper()
	var path string
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome", "chrome"} {
		if p, err := exec.LookPath(name); err == nil {
			path = p
			break
		}
	}
	if path == "" {
		if os.Getenv("GRAVEN_REQUIRE") == "all" {
			t.Fatal("no Chromium on the PATH, and GRAVEN_REQUIRE=all wants every test")
		}
		t.Skip("no Chromium on the PATH: the page is not looked at (apt-get install chromium)")
	}
	opts := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.DisableGPU, chromedp.WindowSize(1280, 900),
		chromedp.Flag("disable-dev-shm-usage", true), chromedp.UserDataDir(t.TempDir()))
	ctx, cancelAll := chromedp.NewExecAllocator(t.Context(), append(opts, more...)...)
	ctx, cancelTab := chromedp.NewContext(ctx)
	t.Cleanup(func() {
		cancelTab()
		cancelAll()
	})
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("start %s: %v", path, err)
	}
	return ctx
}

// look runs actions and keeps a picture for people if GRAVEN_SCREENSHOTS names
// a folder.
func look(ctx context.Context, t *testing.T, picture string, steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		t.Fatalf("%s: %v", picture, err)
	}
	dir := os.Getenv("GRAVEN_SCREENSHOTS")
	if dir == "" {
		return
	}
	png, err := chromedp.Run(ctx, chromedp.FullScreenshot(100))
	if err != nil {
		t.Fatalf("%s: %v", picture, err)
	}
	if err := os.WriteFile(filepath.Join(dir, picture+".png"), png, 0o644); err != nil {
		t.Fatal(err)
	}
}

// holds waits for a JavaScript expression to be true.
func holds(expression string) chromedp.Action[chromedp.Void] {
	return func(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
		_, err := chromedp.PollFunction[bool]("() => !!("+expression+")",
			chromedp.WithPollingInterval(50*time.Millisecond))(ctx, tab)
		if err != nil {
			err = fmt.Errorf("%s: %w", expression, err)
		}
		return chromedp.Void{}, err
	}
}

// shows waits until an element's text contains a word.
func shows(selector, word string) chromedp.Action[chromedp.Void] {
	return holds("[...document.querySelectorAll(" + quote(selector) + ")].some(n => n.textContent.includes(" + quote(word) + "))")
}

func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `\'`) + "'" }

// dark and narrow is how somebody on call sees it.
func dark(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
	_, err := cdp.Call(ctx, tab, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}},
	})
	if err != nil {
		return chromedp.Void{}, err
	}
	return chromedp.EmulateViewport(480, 900)(ctx, tab)
}

// The page shows an empty cluster, then daemons and a log, then a daemon that
// goes down though nobody reloads, and says when the server itself is lost.
func TestPage(t *testing.T) {
	ctx := browser(t)
	c := start(t, setup{server: server.Options{LoopbackOnly: true, Version: "test"}})
	look(ctx, t, "empty", chromedp.Navigate(c.url+"/"),
		shows("#link", "live"), shows("#daemon-body", "No daemon has registered yet"), shows("#log-body", "graven log create"))

	c.three()
	c.createLog("l1")
	c.register(daemonSpec{id: "d4", n: 4, ttl: 2, labels: map[string]string{"host": "d4"}})
	c.register(daemonSpec{id: "v1", n: 5, media: openapi.MediaVolatile})
	o := c.open("l1", `{"writer":{"name":"<b>bold</b>","host":"h1","pid":4711}}`)
	c.makePresent(o)
	look(ctx, t, "cluster",
		shows(`[data-daemon=d4]`, "up"), shows(`[data-log=l1]`, "present"), shows(`[data-log=l1]`, "<b>bold</b> on h1, pid 4711"),
		shows(`#alarm-list`, "volatile pools lose all data"), shows(`[data-daemon=v1]`, "volatile"))
	look(ctx, t, "down", shows(`[data-daemon=d4]`, "went down"), shows(`#alarm-list`, "daemon d4 is down"))

	if a := c.do(http.MethodDelete, "/v1/daemons/d4", ""); a.status != http.StatusNoContent {
		t.Fatalf("delete: %d %s", a.status, a.body)
	}
	look(ctx, t, "removed", holds(`!document.querySelector('[data-daemon=d4]')`))

	if a := c.do(http.MethodPost, "/v1/volumes", volumeBody("disk", "1073741824")); a.status != http.StatusCreated {
		t.Fatalf("create a volume: %d %s", a.status, a.body)
	}
	look(ctx, t, "volume", shows(`[data-volume=disk]`, "idle"), shows(`[data-volume=disk]`, "file:///srv/volumes"), shows(`#log-body`, "volume disk"))

	serve := func(volume string) {
		t.Helper()
		a := c.do(http.MethodPost, "/v1/logs/"+get[openapi.Volume](c, "/v1/volumes/"+volume).Log.LogID+"/open", `{"writer":{"host":"h","pid":1},"volume":true}`)
		if err := json.Unmarshal(a.body, &o); err != nil || a.status != http.StatusOK {
			t.Fatalf("open volume %s: %d %s", volume, a.status, a.body)
		}
	}
	serve("disk")
	list := `,"list_number":1,"snapshots":[{"snapshot_id":"` + storeID + `","name":"monday","age_seconds":0,"size_bytes":4096,"alone_bytes":0}]}`
	if a := c.do(http.MethodPost, "/v1/volumes/disk/snapshot-tasks", strings.TrimSuffix(writerRef(o), "}")+list); a.status != http.StatusOK {
		t.Fatalf("report a snapshot: %d %s", a.status, a.body)
	}
	if a := c.do(http.MethodPost, "/v1/volumes/disk/hosts", `{"action":"takeover","entry_id":"`+storeID+`","host":"<b>far</b>"}`); a.status != http.StatusOK {
		t.Fatalf("take the volume over: %d %s", a.status, a.body)
	}
	look(ctx, t, "host", shows(`[data-volume=disk]`, "on <b>far</b>"))
	look(ctx, t, "snapshot", shows(`[data-volume=disk]`, "1 snapshot"))
	if a := c.do(http.MethodPost, "/v1/volumes", cloneBody("copy", "disk")); a.status != http.StatusCreated {
		t.Fatalf("clone it: %d %s", a.status, a.body)
	}
	look(ctx, t, "clone", shows(`[data-volume=copy]`, "clone of disk@monday"), shows(`[data-volume=disk]`, "1 snapshot, 1 clone"))

	for _, id := range []string{"d1", "d2"} {
		if a := c.do(http.MethodPut, "/v1/daemons/"+id+"/store", storeReport(uuid.NewString(), "")); a.status != http.StatusOK {
			t.Fatalf("report a disk: %d %s", a.status, a.body)
		}
	}
	if a := c.do(http.MethodPost, "/v1/volumes", strings.Replace(volumeBody("mirrored", "4096"), "file:///srv/volumes", "cluster://", 1)); a.status != http.StatusCreated {
		t.Fatalf("create a volume on the disks: %d %s", a.status, a.body)
	}
	look(ctx, t, "copies", shows(`[data-daemon=d1]`, "volumes: 976 KiB of 976 KiB free, 0 copies"),
		shows(`[data-volume=mirrored]`, "d1"), holds(`!document.querySelector('[data-volume=mirrored]').textContent.includes('incomplete')`))
	serve("mirrored")
	report := `,"used_bytes":0,"stored_bytes":0,"unstored_bytes":0,"uncopied_bytes":4096,"uncopied_seconds":150}`
	if a := c.do(http.MethodPost, "/v1/volumes/mirrored/report", strings.TrimSuffix(writerRef(o), "}")+report); a.status != http.StatusNoContent {
		t.Fatalf("report what is copied: %d %s", a.status, a.body)
	}
	look(ctx, t, "copying", shows(`[data-volume=mirrored] li`, "d1 incomplete"), shows(`[data-volume=mirrored] li`, "d2 incomplete"),
		shows(`[data-volume=mirrored]`, "4 KiB left to copy, for about 3 min more"))

	look(ctx, t, "dark", dark, shows("#link", "live"),
		holds(`document.querySelector('[data-log=l1] ul').offsetWidth > 250`)) // the table scrolls; its lines don't break at each word
	c.stop()
	look(ctx, t, "lost", shows("#link", "connection lost"), shows("#lost", "No connection to the server"))
	c.restart()
	c.register(daemonSpec{id: "d6", n: 6})
	look(ctx, t, "back", shows("#link", "live"), shows(`[data-daemon=d6]`, "up"), holds(`document.getElementById('lost').hidden`))
}

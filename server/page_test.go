package server_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/google/uuid"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/test/browser"
)

// page opens a page of the dashboard.
func (c *cluster) page(hash string) chromedp.Action[chromedp.Void] {
	return chromedp.Navigate(c.url + "/#/" + hash)
}

// The page shows an empty cluster, then daemons and a log, then a daemon that
// goes down though nobody reloads, and says when the server itself is lost.
func TestPage(t *testing.T) {
	ctx := browser.Start(t)
	c := start(t, setup{server: server.Options{LoopbackOnly: true, Version: "test"}})
	browser.Look(ctx, t, "empty", chromedp.Navigate(c.url+"/"),
		browser.Shows("#link", "live"), browser.Shows("#busiest", "No guest"),
		c.page("daemons"), browser.Shows("#daemon-body", "No daemon has registered yet"),
		c.page("logs"), browser.Shows("#log-body", "graven log create"))

	c.three()
	c.createLog("l1")
	c.register(daemonSpec{id: "d4", n: 4, labels: map[string]string{"host": "d4"}})
	c.register(daemonSpec{id: "v1", n: 5, media: openapi.MediaVolatile})
	o := c.open("l1", `{"writer":{"name":"<b>bold</b>","host":"h1","pid":4711}}`)
	c.makePresent(o)
	browser.Look(ctx, t, "cluster",
		browser.Shows(`[data-log=l1]`, "present"), browser.Shows(`[data-log=l1]`, "<b>bold</b> on h1, pid 4711"),
		c.page("daemons"), browser.Shows(`[data-daemon=d4]`, "up"),
		browser.Shows(`#alarm-list`, "volatile pools lose all data"), browser.Shows(`[data-daemon=v1]`, "volatile"))
	c.plane.Expire(t, "d4")
	browser.Look(ctx, t, "down", browser.Shows(`[data-daemon=d4]`, "went down"), browser.Shows(`#alarm-list`, "1 of 5 hosts is down since"))

	if a := c.do(http.MethodDelete, "/v1/daemons/d4", ""); a.status != http.StatusNoContent {
		t.Fatalf("delete: %d %s", a.status, a.body)
	}
	browser.Look(ctx, t, "removed", browser.Holds(`!document.querySelector('[data-daemon=d4]')`))

	if a := c.do(http.MethodPost, "/v1/volumes", volumeBody("disk", "1073741824")); a.status != http.StatusCreated {
		t.Fatalf("create a volume: %d %s", a.status, a.body)
	}
	browser.Look(ctx, t, "volume", c.page("logs"), browser.Shows(`#log-body`, "volume disk"),
		c.page("volumes"), browser.Shows(`[data-volume=disk]`, "idle"),
		c.page("volumes/disk"), browser.Shows("#detail", "file:///srv/volumes"))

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
	browser.Look(ctx, t, "host", browser.Shows("#detail", "on <b>far</b>"))
	browser.Look(ctx, t, "snapshot", browser.Shows("#detail", "1 snapshot"))
	if a := c.step(http.MethodPost, "/v1/volumes", cloneBody("copy", "disk")); a.status != http.StatusCreated {
		t.Fatalf("clone it: %d %s", a.status, a.body)
	}
	browser.Look(ctx, t, "clone", browser.Shows("#detail", "1 snapshot, 1 clone"),
		c.page("volumes/copy"), browser.Shows("#detail", "clone of disk@monday"))
	browser.Look(ctx, t, "origin", chromedp.Navigate(c.url+"/#/volumes/copy"), browser.Shows("#detail", "Origindisk@monday"),
		browser.Shows("#detail a[href$=disk]", "disk"), browser.Shows("#snapshot-body", "no snapshots"))
	browser.Look(ctx, t, "snapshots", chromedp.Navigate(c.url+"/#/volumes/disk"), browser.Shows("[data-snapshot=monday] a", "copy"))
	browser.Look(ctx, t, "daemons", c.page("daemons"))
	if caller := get[openapi.Status](c, "/v1/status").Caller; caller == nil || strings.Join(caller.Roles, ",") != "admin" {
		t.Errorf("a server without identities names the caller %+v, want an admin", caller)
	}

	for _, id := range []string{"d1", "d2"} {
		if a := c.do(http.MethodPut, "/v1/daemons/"+id+"/store", storeReport(uuid.NewString(), "")); a.status != http.StatusOK {
			t.Fatalf("report a disk: %d %s", a.status, a.body)
		}
	}
	if a := c.do(http.MethodPost, "/v1/volumes", strings.Replace(volumeBody("mirrored", "4096"), "file:///srv/volumes", "cluster://", 1)); a.status != http.StatusCreated {
		t.Fatalf("create a volume on the disks: %d %s", a.status, a.body)
	}
	browser.Look(ctx, t, "copies", browser.Shows(`[data-daemon=d1]`, "volumes: 976 KiB of 976 KiB free, 0 copies"),
		c.page("volumes/mirrored"), browser.Shows("#detail", "cluster://d"),
		browser.Holds(`!document.querySelector('#detail').textContent.includes('incomplete')`))
	serve("mirrored")
	report := `,"used_bytes":0,"stored_bytes":0,"unstored_bytes":0,"uncopied_bytes":4096,"uncopied_seconds":150}`
	if a := c.do(http.MethodPost, "/v1/volumes/mirrored/report", strings.TrimSuffix(writerRef(o), "}")+report); a.status != http.StatusNoContent {
		t.Fatalf("report what is copied: %d %s", a.status, a.body)
	}
	browser.Look(ctx, t, "copying", browser.Shows(`#detail li`, "d1 incomplete"), browser.Shows(`#detail li`, "d2 incomplete"),
		browser.Shows(`#detail`, "4 KiB left to copy, for about 3 min more"))

	browser.Look(ctx, t, "dark", browser.Dark, c.page("daemons"), browser.Has("[data-daemon]"), browser.Shows("#link", "live"))
	browser.Accessible(ctx, t, "..", "dark")
	c.plane.StopServer()
	browser.Look(ctx, t, "lost", browser.Shows("#link", "connection lost"), browser.Shows("#lost", "No connection to the server"))
	c.restart()
	c.register(daemonSpec{id: "d6", n: 6})
	browser.Look(ctx, t, "back", browser.Shows("#link", "live"), browser.Shows(`[data-daemon=d6]`, "up"), browser.Holds(`document.getElementById('lost').hidden`))
}

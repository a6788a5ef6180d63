package server_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/openapi"
)

// withDisks starts a server with daemons d0, d1 and so on, each with a disk on a host of its own.
func withDisks(t *testing.T, n int) *cluster {
	t.Helper()
	c := start(t, setup{})
	for i := range n {
		id := fmt.Sprint("d", i)
		c.do(http.MethodPut, "/v1/daemons/"+id, body("tcp_port", fmt.Sprint(7000+i), "pool_id", `"`+uuid.NewString()+`"`, "labels", fmt.Sprintf(`{"host":"h%d"}`, i)))
		c.do(http.MethodPut, "/v1/daemons/"+id+"/store", storeReport(uuid.NewString(), ""))
	}
	return c
}

// created creates a volume.
func (c *cluster) created(name, body string) openapi.Volume {
	c.t.Helper()
	if a := c.step(http.MethodPost, "/v1/volumes", body); a.status != http.StatusCreated {
		c.t.Fatalf("create %s: %d %s", name, a.status, a.body)
	}
	return get[openapi.Volume](c, "/v1/volumes/"+name)
}

// onDisks creates a volume with copies on d0 and d1.
func (c *cluster) onDisks(name string) openapi.Volume {
	c.t.Helper()
	return c.created(name, strings.NewReplacer("file:///srv/volumes", "cluster://", `"replicas"`, `"placement":{"exclude":["d2","d3"]},"replicas"`).Replace(volumeBody(name, "4096")))
}

// serveCopies opens a volume as its gateway, and calls its copies complete.
func (c *cluster) serveCopies(v openapi.Volume) (w openapi.OpenedLog) {
	c.t.Helper()
	a := c.do(http.MethodPost, "/v1/logs/"+v.Log.LogID+"/open", `{"writer":{"host":"h","pid":1,"name":"volume serve"},"volume":true,"clone":true}`)
	if err := json.Unmarshal(a.body, &w); err != nil || a.status != http.StatusOK {
		c.t.Fatalf("open: %d %s", a.status, a.body)
	}
	change := fmt.Sprintf(`%s,"number":1,"complete":[%q,%q]}`, strings.TrimSuffix(writerRef(w), "}"), v.Copies[0].CopyID, v.Copies[1].CopyID)
	if a := c.do(http.MethodPost, "/v1/volumes/"+v.Name+"/copies", change); a.status != http.StatusOK {
		c.t.Fatalf("complete: %d %s", a.status, a.body)
	}
	return w
}

// The disks of a template fail, and its clones, whose own copies are elsewhere, can't be read.
func TestClonesHaveTheAlarmsOfTheirOrigins(t *testing.T) {
	t.Parallel()
	c := withDisks(t, 4)
	template := c.onDisks("template")
	c.serveSnapshots("template", c.serveCopies(template))
	for _, pair := range [][2]string{{"template", "c1"}, {"c1", "c2"}} {
		a := c.step(http.MethodPost, "/v1/volumes/"+pair[0]+"/snapshots", `{"name":"monday"}`)
		if a.status != http.StatusCreated {
			t.Fatalf("%d %s", a.status, a.body)
		}
		clone := c.created(pair[1], strings.Replace(cloneBody(pair[1], pair[0]), `"failure_domain":"daemon"`, `"exclude":["d0","d1"]`, 1))
		c.serveSnapshots(pair[1], c.serveCopies(clone))
	}
	for i, want := range []struct {
		kind   openapi.AlarmKind
		effect string
	}{{openapi.AlarmVolumeCopies, "3 volumes are degraded"}, {openapi.AlarmVolumeUnavailable, "3 volumes wait"}} {
		at := template.Copies[i]
		c.do(http.MethodPut, "/v1/daemons/"+at.DaemonID+"/store", storeReport(at.DiskID, `,"error":"input/output error"`))
		status := get[openapi.Status](c, "/v1/status")
		for _, clone := range []string{"c1", "c2"} {
			if !slices.ContainsFunc(status.Alarms, func(a openapi.Alarm) bool {
				return a.Kind == want.kind && a.Volume == clone && strings.Contains(a.Detail, "volume template") && strings.Contains(a.Detail, at.DaemonID)
			}) {
				t.Errorf("%s has no alarm %s: %+v", clone, want.kind, status.Alarms)
			}
		}
		if len(status.Incidents) == 0 || status.Incidents[0].Effect != want.effect {
			t.Errorf("want the effect %q: %+v", want.effect, status.Incidents)
		}
	}
	if a := c.do(http.MethodGet, "/v1/volumes/c2", ""); !strings.Contains(string(a.body), `"origins"`) || strings.Count(string(a.body), `"state":"failed"`) != 2 {
		t.Errorf("the clone does not show its origins' copies: %s", a.body)
	}
}

// A daemon that reports a slow disk is named.
func TestSlowDiskHasAnAlarm(t *testing.T) {
	t.Parallel()
	c := withDisks(t, 2)
	disk := get[openapi.Daemon](c, "/v1/daemons/d1").Store.DiskID
	for _, slow := range []string{`,"dir":"/srv/graven","slow_bytes_per_second":1000000`, ""} {
		c.do(http.MethodPut, "/v1/daemons/d1/store", storeReport(disk, slow))
		all := get[openapi.Status](c, "/v1/status").Alarms
		if got := slices.ContainsFunc(all, func(a openapi.Alarm) bool {
			return a.Kind == openapi.AlarmStoreDisk && strings.Contains(a.Detail, "daemon d1 (/srv/graven) is slow: 1.0 MB/s")
		}); got != (slow != "") {
			t.Errorf("after a report with %q: %+v", slow, all)
		}
	}
}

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
	"github.com/gravenio/graven/server"
)

func storeReport(diskID, more string) string {
	return fmt.Sprintf(`{"incarnation":1,"disk_id":%q,"address":"127.0.0.1:7072","size_bytes":1000000,"used_bytes":0,"free_bytes":1000000,"copies":[]%s}`, diskID, more)
}

// A volume on the cluster's own disks, over HTTP: agents report disks, the volume is created on them, and its gateway changes the copies.
func TestVolumeOnDisks(t *testing.T) {
	t.Parallel()
	c := start(t, setup{server: server.Options{}})
	create := strings.Replace(volumeBody("v1", "1073741824"), "file:///srv/volumes", "cluster://", 1)
	for i := range 2 {
		if a := c.do(http.MethodPost, "/v1/volumes", create); i == 1 && (a.status != http.StatusConflict || !strings.Contains(string(a.body), string(openapi.ProblemNoPlacement))) {
			t.Errorf("with one disk: %d %s", a.status, a.body)
		}
		id := fmt.Sprint("d", i)
		c.do(http.MethodPut, "/v1/daemons/"+id, body("tcp_port", fmt.Sprint(7000+i), "pool_id", `"`+uuid.NewString()+`"`, "labels", fmt.Sprintf(`{"host":"h%d"}`, i)))
		a := c.do(http.MethodPut, "/v1/daemons/"+id+"/store", storeReport(uuid.NewString(), ""))
		if a.status != http.StatusOK || !strings.Contains(string(a.body), `"report_every_seconds":30`) {
			t.Fatalf("report: %d %s", a.status, a.body)
		}
	}
	if d := get[openapi.Daemon](c, "/v1/daemons/d0"); d.Store == nil || d.Store.FreeBytes != 1000000 {
		t.Errorf("daemon: %+v", d.Store)
	}
	if l := get[openapi.VolumeList](c, "/v1/volumes"); l.DefaultStore != "cluster://" {
		t.Errorf("default store %q", l.DefaultStore)
	}
	if a := c.do(http.MethodPost, "/v1/volumes", strings.Replace(create, `"replicas"`, `"placement":{"exclude":["d0"]},"replicas"`, 1)); a.status != http.StatusConflict || !strings.Contains(string(a.body), "exclude excludes 1") {
		t.Errorf("without d0: %d %s", a.status, a.body)
	}
	if a := c.do(http.MethodPost, "/v1/volumes", create); a.status != http.StatusCreated {
		t.Fatalf("create: %d %s", a.status, a.body)
	}
	v := get[openapi.Volume](c, "/v1/volumes/v1")
	if len(v.Copies) != 2 || v.Copies[0].State != openapi.CopyOK {
		t.Fatalf("copies: %+v", v.Copies)
	}
	a := c.do(http.MethodPost, "/v1/logs/"+v.Log.LogID+"/open", `{"writer":{"host":"h","pid":1},"volume":true}`)
	var w openapi.OpenedLog
	if err := json.Unmarshal(a.body, &w); err != nil {
		t.Fatal(err)
	}
	on1 := slices.IndexFunc(v.Copies, func(c openapi.VolumeCopy) bool { return c.DaemonID == "d1" }) // d0 reports later that it has no copy
	a = c.do(http.MethodPost, "/v1/volumes/v1/copies", fmt.Sprintf(`{"writer_id":%q,"epoch":%d,"nonce":%q,"number":1,"complete":[%q]}`, w.WriterID, w.Epoch, w.Nonce, v.Copies[on1].CopyID))
	var set openapi.CopySet
	if err := json.Unmarshal(a.body, &set); err != nil || set.Number != 2 || !set.Copies[on1].Complete || set.Copies[1-on1].Complete || set.Grant == "" {
		t.Errorf("complete: %d %s", a.status, a.body)
	}

	diskOf := func(daemon string) string { return get[openapi.Daemon](c, "/v1/daemons/"+daemon).Store.DiskID }
	alarm := func(kind openapi.AlarmKind, text string) {
		t.Helper()
		all := get[openapi.Status](c, "/v1/status").Alarms
		if !slices.ContainsFunc(all, func(a openapi.Alarm) bool { return a.Kind == kind && strings.Contains(a.Detail, text) }) {
			t.Errorf("no alarm %s with %q: %+v", kind, text, all)
		}
	}
	get[openapi.Status](c, "/v1/status") // the next one shows what has changed since
	c.do(http.MethodPut, "/v1/daemons/d0/store", storeReport(diskOf("d0"), `,"unreachable":[{"daemon_id":"d1","address":"127.0.0.1:7072","error":"i/o timeout"}]`))
	alarm(openapi.AlarmStoreDisk, "can't be reached by all hosts: d0 can't connect to 127.0.0.1:7072: i/o timeout")
	alarm(openapi.AlarmVolumeCopies, "volume v1 has only one complete copy, on d1")
	stray := uuid.NewString()
	c.do(http.MethodPut, "/v1/daemons/d0/store", strings.Replace(storeReport(diskOf("d0"), ""), `"copies":[]`, fmt.Sprintf(`"copies":[{"copy_id":%q,"volume_id":%q,"bytes":7}]`, stray, uuid.NewString()), 1))
	alarm(openapi.AlarmStoreDisk, "has copies that no volume lists: 1, with 7 bytes")
	if d := get[openapi.Daemon](c, "/v1/daemons/d0").Store; d.UnlistedCount != 1 || d.UnlistedBytes != 7 || len(d.Unlisted) != 1 || d.Unlisted[0].CopyID != stray {
		t.Errorf("shown as %+v", d)
	}
	if a := c.do(http.MethodDelete, "/v1/daemons/d0/store/copies/"+stray, ""); a.status != http.StatusNoContent {
		t.Errorf("remove it: %d %s", a.status, a.body)
	}
	if all := get[openapi.Status](c, "/v1/status").Alarms; slices.ContainsFunc(all, func(a openapi.Alarm) bool { return a.Kind == openapi.AlarmStoreDisk }) {
		t.Errorf("when it is being removed: %+v", all)
	}
	for _, cp := range set.Copies {
		c.do(http.MethodPut, "/v1/daemons/"+cp.DaemonID+"/store", storeReport(cp.DiskID, `,"error":"input/output error"`))
	}
	alarm(openapi.AlarmVolumeUnavailable, "volume v1: no complete copy can be read")
	alarm(openapi.AlarmVolumeUnavailable, "): mount or repair each failed disk")
	alarm(openapi.AlarmStoreDisk, "can't be used: input/output error")
	if a := c.do(http.MethodGet, "/metrics", ""); !strings.Contains(string(a.body), `graven_volume_copies{complete="true",state="failed"} 1`) {
		t.Errorf("metrics: %s", a.body)
	}
}

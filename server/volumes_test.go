package server_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server"
)

const storeID = "5d3c2f4e-8f5a-4b7e-9a55-0d7f5b0c9a11"

func volumeBody(name, size string) string {
	return `{"name":"` + name + `","size_bytes":` + size + `,"replicas":1,"log_capacity_bytes":67108864,` +
		`"stores":[{"store_id":"` + storeID + `","url":"file:///srv/volumes"}]}`
}

// A volume's life over HTTP: created, opened by its gateway, in trouble, deleted in two steps.
func TestVolumes(t *testing.T) {
	t.Parallel()
	c := start(t, setup{server: server.Options{VolumeStore: "file:///srv/default"}})
	c.do(http.MethodPut, "/v1/daemons/d1", body("transports", ""))
	events := c.follow(c.store.View().Revision())
	a := c.do(http.MethodPost, "/v1/volumes", volumeBody("v1", "1073741824"))
	if a.status != http.StatusCreated {
		t.Fatalf("create: %d %s", a.status, a.body)
	}
	v := get[openapi.Volume](c, "/v1/volumes/v1")
	if v.State != openapi.VolumeIdle || v.SizeBytes != 1<<30 || v.Log.Volume != "v1" || v.Stores[0].StoreID != storeID || v.Report != nil {
		t.Errorf("created %+v", v)
	}
	until(t, events, "the volume's event", func(e openapi.Event) bool { return e.Volume != nil && e.Volume.Name == "v1" })
	list := get[openapi.VolumeList](c, "/v1/volumes?limit=1")
	if len(list.Items) != 1 || list.Items[0].VolumeID != v.VolumeID || list.DefaultStore != "file:///srv/default" {
		t.Errorf("list %+v", list)
	}
	refused := func(method, path, body string, status int, problem openapi.ProblemType) {
		t.Helper()
		if a := c.do(method, path, body); a.status != status || !strings.Contains(string(a.body), string(problem)) {
			t.Errorf("%s %s: %d %s, want %d %s", method, path, a.status, a.body, status, problem)
		}
	}
	refused(http.MethodPost, "/v1/volumes", volumeBody("v1", "4096"), http.StatusConflict, openapi.ProblemNameTaken)
	refused(http.MethodPost, "/v1/volumes", volumeBody("v2", "0"), http.StatusBadRequest, openapi.ProblemInvalidRequest)
	refused(http.MethodPost, "/v1/volumes", volumeBody("v2", "4097"), http.StatusBadRequest, openapi.ProblemInvalidRequest)
	refused(http.MethodPost, "/v1/volumes", volumeBody("v2", "17592186048512"), http.StatusBadRequest, openapi.ProblemInvalidRequest)
	refused(http.MethodGet, "/v1/volumes/v2", "", http.StatusNotFound, openapi.ProblemNotFound)
	refused(http.MethodDelete, "/v1/logs/"+v.Log.Name, "", http.StatusConflict, openapi.ProblemLogOfVolume)
	refused(http.MethodDelete, "/v1/volumes/v1?emptied=true", "", http.StatusConflict, openapi.ProblemConflict)
	open := func(more string) string { return `{"writer":{"host":"h","pid":1}` + more + `}` }
	refused(http.MethodPost, "/v1/logs/"+v.Log.LogID+"/open", open(""), http.StatusConflict, openapi.ProblemLogOfVolume)

	a = c.do(http.MethodPost, "/v1/logs/"+v.Log.LogID+"/open", open(`,"volume":true`))
	var opened openapi.OpenedLog
	if err := json.Unmarshal(a.body, &opened); err != nil || a.status != http.StatusOK {
		t.Fatalf("open: %d %s", a.status, a.body)
	}
	refused(http.MethodDelete, "/v1/volumes/v1", "", http.StatusConflict, openapi.ProblemLogInUse)
	refused(http.MethodPost, "/v1/logs/"+v.Log.LogID+"/open", open(`,"volume":true,"takeover_from":"`+storeID+`"`), http.StatusConflict, openapi.ProblemLogInUse)
	report := func(more string) string {
		return `{"writer_id":"` + opened.WriterID + `","epoch":1,"nonce":"` + opened.Nonce + `","used_bytes":1,"stored_bytes":2,"unstored_bytes":3,"unstored_seconds":60` + more + `}`
	}
	if a := c.do(http.MethodPost, "/v1/volumes/v1/report", report(`,"store_error":"connection refused","damage":"object x","freeing_bytes":1,"checkpoint":"0a-1","format_version":2,"uncopied_bytes":4,"uncopied_seconds":5`)); a.status != http.StatusNoContent {
		t.Errorf("report: %d %s", a.status, a.body)
	}
	alarms := func() string {
		text := ""
		for _, alarm := range get[openapi.Status](c, "/v1/status").Alarms {
			if alarm.VolumeID == v.VolumeID {
				text += string(alarm.Kind) + ": " + alarm.Detail + "\n"
			}
		}
		return text
	}
	if got := alarms(); !strings.HasPrefix(got, "volume-damaged: ") || !strings.Contains(got, "object x") || !strings.Contains(got, "\nvolume-store: ") {
		t.Errorf("alarms: %s", got)
	}
	if v := get[openapi.Volume](c, "/v1/volumes/v1"); v.State != openapi.VolumeServed || v.Report.UnstoredBytes != 3 || v.Report.UnstoredSince == nil || v.Report.Damage != "object x" ||
		v.Report.FreeingBytes != 1 || v.Report.Checkpoint != "0a-1" || v.Report.FormatVersion != 2 || v.Report.UncopiedBytes != 4 || v.Report.UncopiedSeconds != 5 {
		t.Errorf("served: %+v", v)
	}
	if a := c.do(http.MethodPost, "/v1/volumes/v1/report", report(`,"checkpoint":"`+strings.Repeat("a", 65)+`"`)); a.status != http.StatusBadRequest {
		t.Errorf("a report with a long name: %d %s", a.status, a.body)
	}
	c.do(http.MethodPost, "/v1/logs/"+v.Log.LogID+"/close", `{"writer_id":"`+opened.WriterID+`","epoch":1,"nonce":"`+opened.Nonce+`"}`)
	// Nobody serves the volume: its blocks still can't be read, and nobody writes to the store.
	if got := alarms(); strings.Count(got, "\n") != 2 || !strings.HasPrefix(got, "volume-damaged: ") || !strings.Contains(got, "backup") || !strings.Contains(got, "\nvolume-unstored: ") {
		t.Errorf("alarms of a volume without a gateway: %s", got)
	}
	for _, path := range []string{"/v1/volumes/v1", "/v1/volumes/v1?emptied=true"} {
		if a := c.step(http.MethodDelete, path, ""); a.status != http.StatusNoContent {
			t.Errorf("delete %s: %d %s", path, a.status, a.body)
		}
	}
	refused(http.MethodGet, "/v1/volumes/v1", "", http.StatusNotFound, openapi.ProblemNotFound)
	until(t, events, "the deletion", func(e openapi.Event) bool { return e.Kind == openapi.EventVolume && e.ID == v.VolumeID && e.Deleted })
}

// A volume is of use to its owner only.
func TestForeignVolumeIsRefused(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := p.secured()
	c.as(p, "d1", identity.RoleDaemon).register(daemonSpec{id: "d1", n: 1, ttl: 3600})
	alice, eve := c.as(p, "alice", identity.RoleClient), c.as(p, "eve", identity.RoleClient)
	if a := alice.do(http.MethodPost, "/v1/volumes", volumeBody("v1", "4096")); a.status != http.StatusCreated {
		t.Fatalf("create: %d %s", a.status, a.body)
	}
	log := get[openapi.Volume](alice, "/v1/volumes/v1").Log.LogID
	a := alice.do(http.MethodPost, "/v1/logs/"+log+"/open", `{"writer":{"host":"h","pid":1},"volume":true}`)
	var w openapi.OpenedLog
	if err := json.Unmarshal(a.body, &w); err != nil || a.status != http.StatusOK {
		t.Fatalf("open: %d %s", a.status, a.body)
	}
	report := strings.TrimSuffix(writerRef(w), "}") + `,"used_bytes":0,"stored_bytes":0,"unstored_bytes":0}`
	for _, call := range []struct{ what, method, path, body string }{
		{"report", http.MethodPost, "/v1/volumes/v1/report", report},
		{"close", http.MethodPost, "/v1/logs/" + log + "/close", writerRef(w)},
		{"new log", http.MethodPost, "/v1/volumes/v1/log", `{"log_id":"` + log + `"}`},
		{"deletion", http.MethodDelete, "/v1/volumes/v1", ""},
		{"second deletion", http.MethodDelete, "/v1/volumes/v1?emptied=true", ""},
	} {
		eve.refusedAs(openapi.ProblemForeignLog, call.what+" by another client", call.method, call.path, call.body)
		a := alice.step(call.method, call.path, call.body)
		if a.status != http.StatusNoContent && a.status != http.StatusCreated {
			t.Errorf("%s by the owner: %d %s", call.what, a.status, a.body)
		}
	}
}

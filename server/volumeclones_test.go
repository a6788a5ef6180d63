package server_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
)

func cloneBody(name, of string) string {
	return `{"name":"` + name + `","from":{"volume":"` + of + `","snapshot":"monday"},"replicas":1,"placement":{"failure_domain":"daemon"}}`
}

// A clone is created once, held by the gateway of the first volume, which may be connected to another server, and deleted before that volume.
func TestClones(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	w := c.servedVolume("v1")
	events := c.follow(c.store.View().Revision())
	c.serveSnapshots("v1", w)
	if a := c.step(http.MethodPost, "/v1/volumes/v1/snapshots", `{"name":"monday"}`); a.status != http.StatusCreated {
		t.Fatalf("%d %s", a.status, a.body)
	}
	first := c.step(http.MethodPost, "/v1/volumes", cloneBody("v2", "v1"), "Idempotency-Key", "one")
	var made openapi.Volume
	if err := json.Unmarshal(first.body, &made); err != nil || first.status != http.StatusCreated || made.ClonedFrom == nil || made.ClonedFrom.Snapshot != "monday" || made.SizeBytes != 1<<30 {
		t.Fatalf("%d %s", first.status, first.body)
	}
	again := get[openapi.Volume](c, "/v1/volumes/v2")
	a := c.step(http.MethodPost, "/v1/volumes", cloneBody("v2", "v1"), "Idempotency-Key", "one")
	if a.status != http.StatusCreated || !strings.Contains(string(a.body), again.VolumeID) {
		t.Errorf("repeated: %d %s", a.status, a.body)
	}
	until(t, events, "a gateway that holds the snapshot", func(e openapi.Event) bool {
		return e.Volume != nil && e.Volume.Name == "v1" && get[openapi.Volume](c, "/v1/volumes/v2").ClonedFrom.Held
	})
	if v := get[openapi.Volume](c, "/v1/volumes/v1"); v.CloneCount != 1 {
		t.Errorf("v1 has %d clones", v.CloneCount)
	}
	for what, body := range map[string]string{
		"a size":     strings.Replace(cloneBody("v3", "v1"), "{", `{"size_bytes":4096,`, 1),
		"no volume":  strings.Replace(cloneBody("v3", "v1"), `"volume":"v1",`, "", 1),
		"no source":  `{"name":"v3"}`,
		"more words": strings.Replace(cloneBody("v3", "v1"), `"volume"`, `"colour":"red","volume"`, 1),
	} {
		if a := c.step(http.MethodPost, "/v1/volumes", body); a.problem(t).Type != openapi.ProblemInvalidRequest {
			t.Errorf("%s: %d %s", what, a.status, a.body)
		}
	}
	a = c.step(http.MethodPost, "/v1/volumes", cloneBody("v3", "v9"))
	if a.problem(t).Type != openapi.ProblemNotFound {
		t.Errorf("of no volume: %d %s", a.status, a.body)
	}
	c.do(http.MethodPost, "/v1/logs/"+w.LogID+"/close", writerRef(w))
	a = c.step(http.MethodDelete, "/v1/volumes/v1", "")
	if a.status != http.StatusConflict || !strings.Contains(string(a.body), "v2") {
		t.Errorf("deleted before its clone: %d %s", a.status, a.body)
	}
	if v := get[openapi.Volume](c, "/v1/volumes/v1"); len(v.Clones) != 1 || v.Clones[0].Name != "v2" || !v.Clones[0].Held {
		t.Errorf("the clones of v1 are %+v", v.Clones)
	}
	v1 := made.ClonedFrom.VolumeID
	a = c.do(http.MethodPost, "/v1/volumes/v1/retire", "")
	if a.status != http.StatusOK || !strings.Contains(string(a.body), made.VolumeID) {
		t.Fatalf("retire v1: %d %s", a.status, a.body)
	}
	if from := get[openapi.Volume](c, "/v1/volumes/v2").ClonedFrom; from.Retired == nil || !from.Held || from.VolumeID != v1 {
		t.Errorf("v2 is from %+v", from)
	}
	for _, step := range []struct {
		path   string
		status int
	}{
		{"v2", http.StatusNoContent},
		{"v2?emptied=true", http.StatusConflict}, // the objects of v1 have to go first
		{"v2?emptied_origin=" + v1 + "&emptied=true", http.StatusBadRequest},
		{"v2?emptied_origin=v1", http.StatusBadRequest},
		{"v2?emptied_origin=" + v1, http.StatusNoContent},
		{"v2?emptied=true", http.StatusNoContent},
	} {
		if a := c.step(http.MethodDelete, "/v1/volumes/"+step.path, ""); a.status != step.status {
			t.Errorf("delete %s: %d %s", step.path, a.status, a.body)
		}
	}
}

func TestForeignVolumesAreNotCloned(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := p.secured()
	c.as(p, "d1", identity.RoleDaemon).register(daemonSpec{id: "d1", n: 1, ttl: 3600})
	c.as(p, "alice", identity.RoleClient).servedVolume("v1")
	c.as(p, "eve", identity.RoleClient).refusedAs(openapi.ProblemForeignLog, "a clone", http.MethodPost, "/v1/volumes", cloneBody("v2", "v1"))
}

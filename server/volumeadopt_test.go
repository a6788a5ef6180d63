package server_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/openapi"
)

func adoptBody(name, id, more string) string {
	return strings.Replace(volumeBody(name, "4096"), "{", fmt.Sprintf(`{"adopt":{"volume_id":%q,"epoch":41,"initial_format":2%s},`, id, more), 1)
}

// Only an admin may read and adopt what the cluster does not know, and never a volume that it knows.
func TestAdoptionNeedsAnAdmin(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := p.secured()
	d1, admin, alice := c.as(p, "d1", identity.RoleDaemon), c.as(p, "root", identity.RoleAdmin), c.as(p, "alice", identity.RoleClient)
	d1.register(daemonSpec{id: "d1", n: 1, ttl: 3600})
	id := uuid.NewString()
	d1.do(http.MethodPut, "/v1/daemons/d1/store", strings.Replace(storeReport(uuid.NewString(), ""), `"copies":[]`, fmt.Sprintf(`"copies":[{"copy_id":%q,"volume_id":%q,"bytes":7}]`, uuid.NewString(), id), 1))
	if l := get[openapi.VolumeList](admin, "/v1/volumes?unlisted=true"); !slices.Equal(l.Unlisted, []string{id}) {
		t.Errorf("unlisted: %v", l.Unlisted)
	}
	adopt := strings.Replace(adoptBody("v1", id, `,"owner":"alice"`), "file:///srv/volumes", "cluster://", 1)
	alice.refusedAs(openapi.ProblemForeignLog, "a client reads", http.MethodPost, "/v1/volumes/"+id+"/copies", `{"unlisted":true}`)
	d1.refusedAs(openapi.ProblemForeignLog, "a daemon reads", http.MethodPost, "/v1/volumes/"+id+"/copies", `{"unlisted":true}`)
	alice.refusedAs(openapi.ProblemForeignLog, "a client adopts", http.MethodPost, "/v1/volumes", adopt)
	if a := admin.do(http.MethodPost, "/v1/volumes/"+id+"/copies", `{"unlisted":true}`); a.status != http.StatusOK || !strings.Contains(string(a.body), `"grant"`) {
		t.Errorf("an admin reads: %d %s", a.status, a.body)
	}
	origin := fmt.Sprintf(`,"origins":[{"volume_id":%q,"snapshot_id":%q,"volume":"base","snapshot":"s"}]`, uuid.NewString(), uuid.NewString())
	if a := admin.do(http.MethodPost, "/v1/volumes", adoptBody("v2", uuid.NewString(), origin)); a.status != http.StatusConflict || !strings.Contains(string(a.body), "adopt the origin first") {
		t.Errorf("a clone before its origin: %d %s", a.status, a.body)
	}
	if a := admin.do(http.MethodPost, "/v1/volumes", adopt); a.status != http.StatusCreated {
		t.Fatalf("an admin adopts: %d %s", a.status, a.body)
	}
	if a := admin.do(http.MethodPost, "/v1/volumes", adoptBody("v2", id, "")); a.status != http.StatusConflict || !strings.Contains(string(a.body), "the cluster knows") {
		t.Errorf("again: %d %s", a.status, a.body)
	}
	v := get[openapi.Volume](admin, "/v1/volumes/v1")
	if v.VolumeID != id || !v.Adopting || v.Log.Owner != "alice" || len(v.Copies) != 1 || v.Copies[0].Complete {
		t.Errorf("the volume: %+v", v)
	}
	var w openapi.OpenedLog
	if a := alice.do(http.MethodPost, "/v1/logs/"+v.Log.LogID+"/open", `{"writer":{"host":"h","pid":1},"volume":true}`); json.Unmarshal(a.body, &w) != nil || w.Epoch != 42 {
		t.Errorf("its first epoch: %d %s", a.status, a.body)
	}
}

// A daemon gets the description of a copy until it reports that it has it, and again after a change.
func TestCopiesAreDescribed(t *testing.T) {
	t.Parallel()
	c := withDisks(t, 2)
	v := c.onDisks("v1")
	describe := func(more string, sum uint32) []openapi.CopyDescription {
		at := v.Copies[0]
		body := strings.Replace(storeReport(at.DiskID, more), `"copies":[]`, fmt.Sprintf(`"copies":[{"copy_id":%q,"volume_id":%q,"bytes":7,"described":%d}]`, at.CopyID, v.VolumeID, sum), 1)
		var tasks openapi.StoreTasks
		if a := c.do(http.MethodPut, "/v1/daemons/"+at.DaemonID+"/store", body); json.Unmarshal(a.body, &tasks) != nil || a.status != http.StatusOK {
			t.Fatalf("%d %s", a.status, a.body)
		}
		return tasks.Describe
	}
	const able = `,"describes":true`
	first := describe(able, 0)
	if len(first) != 1 || !strings.Contains(first[0].Text, `"name":"v1"`) || len(describe("", 0)) > 0 {
		t.Fatalf("at first: %v", first)
	}
	sum := description.Sum([]byte(first[0].Text))
	if again := describe(able, sum); len(again) > 0 {
		t.Errorf("unchanged: %v", again)
	}
	c.do(http.MethodPut, "/v1/volumes/v1/name", `{"name":"db"}`)
	if next := describe(able, sum); len(next) != 1 || !strings.Contains(next[0].Text, `"name":"db"`) {
		t.Errorf("after a rename: %v", next)
	}
}

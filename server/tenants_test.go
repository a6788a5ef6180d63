package server_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
)

// tenants returns an admin and the client ann of a cluster with one daemon.
func tenants(t *testing.T) (admin, ann *cluster) {
	t.Helper()
	p := newPassport(t)
	c := p.secured()
	admin, ann = c.as(p, "root", identity.RoleAdmin), c.as(p, "ann", identity.RoleClient)
	admin.register(daemonSpec{id: "d1", n: 1, ttl: 3600})
	return admin, ann
}

// answers expects a status, and that a refusal changes nothing.
func (c *cluster) answers(status int, request, body string, headers ...string) answer {
	c.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	before := c.contents()
	a := c.do(method, "/v1"+path, body, headers...)
	if a.status != status {
		c.t.Errorf("%s %s: %d %s, want %d", request, body, a.status, a.body, status)
	} else if status >= http.StatusBadRequest {
		c.unchanged(before)
	}
	return a
}

func TestHostsServeAnAdminsVolumes(t *testing.T) {
	t.Parallel()
	admin, ann := tenants(t)
	admin.answers(201, "POST /volumes", volumeBody("web", "4096"))
	ann.answers(201, "POST /volumes", volumeBody("own", "4096"))
	for name, want := range map[string][]string{"web": {"gateways"}, "own": nil} {
		if got := get[openapi.Volume](admin, "/v1/volumes/"+name).Log.Groups; !slices.Equal(got, want) {
			t.Errorf("%s has the groups %q, want %q", name, got, want)
		}
	}
	for _, query := range []string{"owner=ann", "owner=ann&sort=size"} {
		if got := get[openapi.VolumeList](admin, "/v1/volumes?"+query).Items; len(got) != 1 || got[0].Name != "own" {
			t.Errorf("%s: %+v, want only the volume own", query, got)
		}
	}
}

func TestRestoredVolumeInheritsItsParties(t *testing.T) {
	t.Parallel()
	admin, ann := tenants(t)
	const former = `"inherited":{"owner":"ann","groups":["dba","gateways"],"together":"db"}`
	for name, c := range map[string]struct {
		caller        *cluster
		parties, want string
	}{
		"none":     {admin, `,"inherited_parties":[]`, "&[]"},
		"hosts":    {admin, `,"inherited_parties":["gateways"]`, "&[gateways]"},
		"renamed":  {admin, `,"inherited_parties":["dba"],"groups":["team"]`, "&[dba]"},
		"unknown":  {admin, "", "&[dba]"},
		"intruder": {ann, `,"inherited_parties":["gateways"]`, "&[]"},
	} {
		c.caller.answers(201, "POST /volumes", volumeWith(name, former+c.parties))
		if got := fmt.Sprint(get[openapi.Volume](admin, "/v1/volumes/"+name).Protection.Parties); got != c.want {
			t.Errorf("volume %s has the parties %s, want %s", name, got, c.want)
		}
	}
}

func TestAddedGroupOfClientsBecomesAParty(t *testing.T) {
	t.Parallel()
	admin, ann := tenants(t)
	for name, c := range map[string]struct {
		caller        *cluster
		changes, want string
	}{
		"once":     {admin, `{"together":"vm","groups":["shop"]}`, "&[shop]"},
		"later":    {admin, `{"together":"vm"} {"groups":["shop"]}`, "&[shop]"},
		"intruder": {ann, `{"together":"vm"} {"groups":["shop"]}`, "&[]"},
		"beside":   {admin, `{"together":"vm"} {"groups":["shop"],"claim":"a/b:ext4"}`, "&[shop]"},
		"by-log":   {admin, `{"together":"vm"} log{"groups":["shop"]}`, "&[shop]"},
		"hosts":    {admin, `{"together":"vm"} {"groups":["gateways"]}`, "&[]"},
	} {
		ann.answers(201, "POST /volumes", volumeBody(name, "4096"))
		for change := range strings.FieldsSeq(c.changes) {
			route, status := "PATCH /volumes/"+name, 200
			change, isOfLog := strings.CutPrefix(change, "log")
			if isOfLog {
				route, status = "PUT /logs/"+get[openapi.Volume](admin, "/v1/volumes/"+name).Log.LogID+"/owner", 204
			}
			c.caller.answers(status, route, change)
		}
		groups, _ := json.Marshal(get[openapi.Volume](admin, "/v1/volumes/"+name).Log.Groups)
		admin.answers(200, "PATCH /volumes/"+name, fmt.Sprintf(`{"policies":[],"groups":%s}`, groups)) // it adds none
		got := get[openapi.Volume](admin, "/v1/volumes/"+name)
		if fmt.Sprint(got.Protection.Parties) != c.want || (got.Spec.Claim != "") != (name == "beside") {
			t.Errorf("volume %s has the parties %v and the claim %q, want %s", name, got.Protection.Parties,
				got.Spec.Claim, c.want)
		}
	}
}

func TestTenantFillsNoOtherQuota(t *testing.T) {
	t.Parallel()
	admin, ann := tenants(t)
	admin.answers(200, "PUT /quotas/group/team-b", `{"volumes":1}`)
	admin.answers(200, "PUT /quotas/owner/bob", `{"volumes":1}`)
	ann.answers(201, "POST /volumes", volumeBody("v1", "4096"))
	ann.answers(403, "PATCH /volumes/v1", `{"groups":["team-b"]}`)
	ann.answers(403, "PATCH /volumes/v1", `{"owner":"bob"}`)
	ann.answers(200, "PATCH /volumes/v1", `{"groups":["gateways"]}`)
	admin.answers(200, "PATCH /volumes/v1", `{"groups":["team-b"]}`)
}

func TestTenantDoesNotFillThePools(t *testing.T) {
	t.Parallel()
	admin, ann := tenants(t)
	huge := strings.Replace(volumeBody("huge", "4096"), "67108864", "536870912", 1)
	admin.answers(200, "PUT /quotas/owner/ann", `{"size_bytes":1048576}`)
	if got := ann.answers(409, "POST /volumes", huge).problem(t).Type; got != openapi.ProblemQuotaExceeded {
		t.Errorf("a huge log: %s, want quota-exceeded", got)
	}
	admin.answers(200, "PUT /quotas/owner/ann", `{"size_bytes":1048576,"log_bytes":536870912}`)
	ann.answers(201, "POST /volumes", huge)
	ann.answers(409, "POST /volumes", volumeBody("v1", "4096"))
	ann.answers(409, "POST /logs", `{"name":"l1","replicas":1,"capacity_bytes":1048576}`)
}

func TestTenantCannotLiftLockedLimits(t *testing.T) {
	t.Parallel()
	admin, ann := tenants(t)
	ann.answers(201, "POST /volumes", volumeBody("v1", "4096"))
	ann.answers(403, "PATCH /volumes/v1", `{"limits":{"iops":9,"locked":true}}`)
	admin.answers(200, "PATCH /volumes/v1", `{"limits":{"iops":100,"locked":true}}`)
	ann.answers(403, "PUT /volumes/v1/limits", `{}`)
	ann.answers(403, "PATCH /volumes/v1", `{"limits":{"iops":101}}`)
	ann.answers(403, "PATCH /volumes/v1", `{"limits":{"locked":null}}`)
	ann.answers(200, "PATCH /volumes/v1", `{"limits":{"iops":100}}`)
	admin.answers(200, "PATCH /volumes/v1", `{"limits":{"iops":null}}`)
	ann.answers(200, "PUT /volumes/v1/limits", `{"iops":101}`)
}

func TestUpdateChangesAllOrNothing(t *testing.T) {
	t.Parallel()
	admin, _ := tenants(t)
	admin.answers(201, "POST /volumes", volumeBody("v1", "4096"))
	const changes = `"limits":{"iops":5},"name":"v2","block_size_bytes":4096`
	admin.answers(400, "PATCH /volumes/v1", `{`+changes+`,"groups":["no name"]}`)
	admin.answers(400, "PATCH /volumes/v1", `{`+changes+`,"size_bytes":8192,"policies":["missing"]}`)
	admin.answers(200, "PATCH /volumes/v1", `{`+changes+`,"groups":["g"],"together":"vm1"}`)
	v := get[openapi.Volume](admin, "/v1/volumes/v2")
	if v.Limits.IOPS != 5 || v.BlockSizeBytes != 4096 || v.Log.Groups[0] != "g" || v.Protection == nil {
		t.Errorf("got %+v, want all changes", v)
	}
}

func TestUpdateRefusesAnOutdatedETag(t *testing.T) {
	t.Parallel()
	admin, _ := tenants(t)
	admin.answers(201, "POST /volumes", volumeBody("v1", "4096"))
	for _, c := range [][2]string{
		{"PATCH /volumes/v1", `{"limits":{"iops":%d}}`},
		{"PATCH /volumes/v1", `{"groups":["g%d"]}`},
		{"PUT /volumes/v1/limits", `{"iops":1%d}`},
		{"PATCH /volumes/v1/protection", `{"together":"vm%d"}`},
	} {
		etag := admin.answers(200, "GET /volumes/v1", "").header.Get("ETag")
		admin.answers(200, c[0], fmt.Sprintf(c[1], 1), "If-Match", etag)
		admin.answers(412, c[0], fmt.Sprintf(c[1], 2), "If-Match", etag)
	}
}

func volumeWith(name, members string) string {
	return "{" + members + "," + volumeBody(name, "4096")[1:]
}

func TestRefusedCreationLeavesNothing(t *testing.T) {
	t.Parallel()
	admin, ann := tenants(t)
	admin.answers(200, "PUT /quotas/group/team-b", `{"volumes":1}`)
	for members, status := range map[string]int{
		`"policies":["missing"]`: 400, `"together":"No Name"`: 400, `"limits":{"locked":true}`: 400,
		`"groups":["no name"]`: 400, `"groups":["team-b"]`: 403, `"owner":"bob"`: 403,
	} {
		ann.answers(status, "POST /volumes", volumeWith("v1", members))
	}
}

// The cluster has one daemon, without labels and without a store disk.
func TestSmallerClusterKeepsWhatItCan(t *testing.T) {
	t.Parallel()
	admin, ann := tenants(t)
	admin.answers(200, "PUT /quotas/group/team-b", `{"volumes":1}`)
	const rules = `"placement":{"labels":{"site":"a"},"failure_domain":"daemon","transport":"verbs"}`
	ann.answers(409, "POST /volumes", volumeWith("v1", rules))
	ann.answers(201, "POST /volumes", volumeWith("v1", `"inherited":{`+rules+`,"replicas":5,"ack_quorum":5,"copies":3,`+
		`"min_copies":2,"owner":"bob","groups":["team-b"],"policies":["missing"],"limits":{"iops":7},"together":"a"}`))
	want := openapi.VolumeSpec{
		Replicas: 1, AckQuorum: 1, LogCapacityBytes: 64 << 20, BlockSizeBytes: 512, Owner: "ann", Together: "a",
		Placement: openapi.PlacementRules{FailureDomain: "daemon"}, Limits: openapi.SetVolumeLimitsRequest{IOPS: 7},
	}
	if got := get[openapi.Volume](ann, "/v1/volumes/v1").Spec; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

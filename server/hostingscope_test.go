package server_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
)

// An agent has the owner's rights only on the volume that is assigned to it, and only those that a gateway needs.
func TestRightsOfAHostedGateway(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := p.secured()
	alice, bob := c.as(p, "alice", identity.RoleClient), c.as(p, "bob", identity.RoleClient)
	d1, d2 := c.as(p, "d1", identity.RoleDaemon), c.as(p, "d2", identity.RoleDaemon)
	d1.register(daemonSpec{id: "d1", n: 1})
	v1 := decode[openapi.Volume](t, alice.do(http.MethodPost, "/v1/volumes", volumeBody("v1", "4096")), http.StatusCreated)
	v2 := decode[openapi.Volume](t, alice.do(http.MethodPost, "/v1/volumes", volumeBody("v2", "4096")), http.StatusCreated)
	proxy := fmt.Sprintf(`{"proxy":{"address":"127.0.0.1:10809"},"gateways":1,"stores":[%q]}`, v1.Stores[0].URL)
	d1.do(http.MethodPut, "/v1/daemons/d1/proxy", proxy)
	d2.refusedAs(openapi.ProblemForeignDaemon, "another agent's routes", http.MethodPut, "/v1/daemons/d1/proxy", proxy)
	bob.refusedAs(openapi.ProblemForeignLog, "publish", http.MethodPut, "/v1/volumes/v1/publication", `{}`)
	decode[openapi.Publication](t, alice.do(http.MethodPut, "/v1/volumes/v1/publication", `{}`), http.StatusOK)
	if a := alice.do(http.MethodPut, "/v1/volumes/v2/publication", `{}`); a.status != http.StatusConflict {
		t.Errorf("more gateways than the agent runs: %s", a.body)
	}
	bob.refusedAs(openapi.ProblemForeignLog, "unpublish", http.MethodDelete, "/v1/volumes/v1/publication", "")
	bob.refusedAs(openapi.ProblemForeignLog, "evict", http.MethodPost, "/v1/volumes/v1/clients", `{"action":"evict","client":"alice"}`)

	entry := decode[openapi.ProxyRoutes](t, d1.do(http.MethodPut, "/v1/daemons/d1/proxy", proxy), http.StatusOK).Items[0].EntryID
	try := func(who *cluster, entry, method, path, body string, want openapi.ProblemType) {
		t.Helper()
		a := who.do(method, path, body, "Graven-Publication", v1.VolumeID+"."+entry)
		if want == "" && a.status >= http.StatusBadRequest || want != "" && a.problem(t).Type != want {
			t.Errorf("%s %s: %d %s, want %q", method, path, a.status, a.body, want)
		}
	}
	own, opens := "/v1/logs/"+v1.Log.LogID, fmt.Sprintf(`{"writer":{"host":"h","pid":1},"volume":true,"takeover":true,"host_entry":%q}`, entry)
	try(d1, entry, http.MethodPost, own+"/open", opens, "")
	try(d1, v2.VolumeID, http.MethodPost, own+"/open", opens, openapi.ProblemForeignLog)
	try(d2, entry, http.MethodPost, own+"/open", opens, openapi.ProblemForeignLog)
	try(c.as(p, "d1", identity.RoleClient), entry, http.MethodPost, own+"/open", opens, openapi.ProblemForeignLog)
	try(d1, entry, http.MethodPost, "/v1/logs/"+v2.Log.LogID+"/open", opens, openapi.ProblemForeignLog)
	try(d1, entry, http.MethodDelete, "/v1/volumes/v1", "", openapi.ProblemForbidden)
	try(d1, entry, http.MethodPut, own+"/owner", `{"owner":"d1"}`, openapi.ProblemForbidden)
	job := alice.postJob(`{"kind":"upgrade","volume":"v2"}`)
	try(d1, entry, http.MethodPost, "/v1/job-claims", fmt.Sprintf(`{"claim_id":%q,"owner":"o","kinds":["upgrade"],"job_id":%q}`, entry, job.JobID), openapi.ProblemInvalidRequest)
}

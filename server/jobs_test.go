package server_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
)

func decode[T any](t *testing.T, a answer, status int) (v T) {
	t.Helper()
	if err := json.Unmarshal(a.body, &v); err != nil || a.status != status {
		t.Fatalf("%d %s, want %d: %v", a.status, a.body, status, err)
	}
	return v
}

func (c *cluster) postJob(body string) openapi.Job {
	c.t.Helper()
	a := c.do(http.MethodPost, "/v1/jobs", body, "Prefer", "respond-async")
	job := decode[openapi.Job](c.t, a, http.StatusAccepted)
	if a.header.Get("Location") != "/v1/jobs/"+job.JobID || a.header.Get("Preference-Applied") != "wait=0" {
		c.t.Errorf("the headers are %v", a.header)
	}
	return job
}

// claimAs waits for a job as the agent of a daemon. It returns the job and the claim's ID.
func (c *cluster) claimAs(daemon string) (job openapi.Job, claim string) {
	c.t.Helper()
	claim = uuid.NewString()
	a := c.do(http.MethodPost, "/v1/job-claims", fmt.Sprintf(
		`{"claim_id":%q,"owner":"agent","daemon_id":%q,"kinds":["create","grow","upgrade"],"stores":["file:///srv"],"wait_seconds":30}`, claim, daemon))
	return *decode[openapi.JobClaim](c.t, a, http.StatusOK).Job, claim
}

func (c *cluster) reportJob(job openapi.Job, claim, members string) answer {
	c.t.Helper()
	return c.do(http.MethodPost, "/v1/jobs/"+job.JobID+"/report", fmt.Sprintf(`{"claim_id":%q,%s}`, claim, members))
}

func TestJobOverHTTP(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.three()
	c.do(http.MethodPost, "/v1/volumes", volumeBody("v1", "4096"))
	events := c.follow(c.store.View().Revision())
	const grow = `{"kind":"grow","volume":"v1","size_bytes":8192}`

	job := c.postJob(grow)
	if job.State != openapi.JobWaiting || !job.NeedsOwner || !strings.Contains(job.WaitsFor, "--job-store") {
		t.Errorf("without an agent: %+v", job)
	}
	if metrics := c.do(http.MethodGet, "/metrics", ""); !strings.Contains(string(metrics.body), `graven_jobs{state="needs_owner"} 1`) {
		t.Error("the metrics don't count the job")
	}
	if p := c.do(http.MethodPost, "/v1/jobs", `{"kind":"upgrade","volume":"v1"}`).problem(t); p.Type != openapi.ProblemJobConflict || p.JobID != job.JobID {
		t.Errorf("an exclusive job beside it: %+v", p)
	}
	_, claim := c.claimAs("d1")
	c.reportJob(job, claim, `"state":"running","progress":{"step":"open","done":1,"total":2}`)
	until(t, events, "the progress", func(e openapi.Event) bool { return e.Job != nil && e.Job.Progress != nil && e.Job.Progress.Total == 2 })
	c.reportJob(job, claim, `"state":"done","result":{"size_bytes":8192}`)
	if list := get[openapi.JobList](c, "/v1/jobs?volume=v1"); len(list.Items) != 1 || list.Items[0].Result.SizeBytes != 8192 || list.Items[0].Request.SizeBytes != 8192 {
		t.Errorf("the list is %+v", list)
	}

	// A request that waits gets the job's problem. An owner can't choose a type that would be retried.
	for reported, want := range map[openapi.ProblemType]openapi.ProblemType{openapi.ProblemStoreFull: openapi.ProblemStoreFull, openapi.ProblemUnavailable: openapi.ProblemJobFailed} {
		answered := make(chan answer, 1)
		go func() {
			a, _ := c.try(http.MethodPost, "/v1/jobs", grow, "Prefer", `handling=lenient, WAIT="30"`)
			answered <- a
		}()
		job, claim = c.claimAs("d1")
		c.reportJob(job, claim, fmt.Sprintf(`"state":"failed","problem_type":%q,"detail":"why"`, reported))
		if p := (<-answered).problem(t); p.Type != want || p.JobID != job.JobID || p.Detail != "why" {
			t.Errorf("a job that fails with %s: %+v", reported, p)
		}
	}
}

func TestBadJobsAreRefused(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.three()
	c.do(http.MethodPost, "/v1/volumes", volumeBody("v1", "8192"))
	before := c.contents()
	for body, want := range map[string]string{
		`"kind":"mend","volume":"v1"`:                                                   "invalid-request kind:",
		`"kind":"import","volume":"v1"`:                                                 "invalid-request kind: must not be import",
		`"kind":"check"`:                                                                "invalid-request volume: is required",
		`"kind":"grow","volume":"v1"`:                                                   "invalid-request size_bytes: is required",
		`"kind":"check","volume":"v1","size_bytes":4096`:                                "invalid-request size_bytes: is not for the kind check",
		`"kind":"create","volume":"v2","size_bytes":4096`:                               "invalid-request store: is required",
		`"kind":"move","volume":"v1","store":"volumes"`:                                 "invalid-request store: must be cluster://",
		`"kind":"move","volume":"v1","store":"s3://key:secret@bucket"`:                  "invalid-request store: must not contain credentials",
		`"kind":"recover","volume":"v1","new_log":true`:                                 "invalid-request new_log: needs confirms",
		`"kind":"shrink","volume":"v1","size_bytes":12288`:                              "invalid-request size_bytes: must be at most 8192",
		`"kind":"grow","volume":"v1","size_bytes":4096`:                                 "loses-data volume v1 has 8192 bytes",
		`"kind":"create","volume":"v1","size_bytes":4096,"store":"/srv"`:                "name-taken volume v1",
		`"kind":"check","volume":"v2"`:                                                  "not-found volume v2",
		`"kind":"rollback","volume":"v1","snapshot":"a"`:                                "not-found snapshot a",
		`"kind":"clone","volume":"v2","from":{"volume":"v1","snapshot":"a"}`:            "not-found snapshot a",
		`"kind":"flatten","volume":"v1"`:                                                "conflict volume v1 is no clone",
		`"kind":"create","volume":"v2","size_bytes":4096,"store":"/srv","ack_quorum":1`: "invalid-request ack_quorum: must be between 2",
	} {
		a := c.do(http.MethodPost, "/v1/jobs", "{"+body+"}")
		p := a.problem(t)
		if got := strings.TrimPrefix(string(p.Type), openapi.ProblemPrefix) + " " + p.Detail; !strings.HasPrefix(got, want) || a.header.Get("Preference-Applied") == "" {
			t.Errorf("%s: %s, with the headers %v; want %s", body, got, a.header, want)
		}
	}
	c.unchanged(before)
}

// An agent has the creator's rights only while it holds the claim, and only on the job's volume.
func TestRightsOfAJobsOwner(t *testing.T) {
	t.Parallel()
	p := newPassport(t)
	c := p.secured()
	alice, bob := c.as(p, "alice", identity.RoleClient), c.as(p, "bob", identity.RoleClient)
	d1, d2 := c.as(p, "d1", identity.RoleDaemon), c.as(p, "d2", identity.RoleDaemon)
	d1.register(daemonSpec{id: "d1", n: 1})
	v1 := decode[openapi.Volume](t, alice.do(http.MethodPost, "/v1/volumes", volumeBody("v1", "4096")), http.StatusCreated)
	v2 := decode[openapi.Volume](t, alice.do(http.MethodPost, "/v1/volumes", volumeBody("v2", "4096")), http.StatusCreated)
	const upgrade, opens = `{"kind":"upgrade","volume":"v1"}`, `{"writer":{"host":"h","pid":1},"volume":true,"takeover":true}`
	bob.refusedAs(openapi.ProblemForeignLog, "another client's volume", http.MethodPost, "/v1/jobs", upgrade)

	job := alice.postJob(upgrade)
	asks := func(members string) string {
		return fmt.Sprintf(`{"claim_id":%q,"owner":"o","kinds":["upgrade"],%s}`, uuid.NewString(), members)
	}
	bob.refusedAs(openapi.ProblemForeignLog, "another client's job", http.MethodDelete, "/v1/jobs/"+job.JobID, "")
	bob.refusedAs(openapi.ProblemForeignLog, "a claim as a command", http.MethodPost, "/v1/job-claims", asks(`"job_id":"`+job.JobID+`"`))
	bob.refusedAs(openapi.ProblemForeignLog, "a claim as a gateway", http.MethodPost, "/v1/job-claims", asks(`"volume_id":"`+v1.VolumeID+`"`))
	bob.refusedAs(openapi.ProblemForeignDaemon, "a claim as an agent", http.MethodPost, "/v1/job-claims", asks(`"daemon_id":"d1"`))
	d2.refusedAs(openapi.ProblemForeignDaemon, "a claim as another agent", http.MethodPost, "/v1/job-claims", asks(`"daemon_id":"d1"`))

	_, claim := d1.claimAs("d1")
	try := func(who *cluster, claim, method, path, body string, want openapi.ProblemType) {
		t.Helper()
		a := who.do(method, path, body, "Graven-Job", job.JobID+"."+claim)
		if want == "" && a.status >= http.StatusBadRequest || want != "" && a.problem(t).Type != want {
			t.Errorf("%s %s: %d %s, want %q", method, path, a.status, a.body, want)
		}
	}
	own := "/v1/logs/" + v1.Log.LogID
	try(d1, claim, http.MethodPost, own+"/open", opens, "")
	try(d1, claim, http.MethodPost, "/v1/logs/"+v2.Log.LogID+"/open", opens, openapi.ProblemForeignLog)
	try(d1, claim, http.MethodDelete, "/v1/volumes/v2", "", openapi.ProblemForbidden)
	try(d1, claim, http.MethodDelete, "/v1/volumes/v1", "", openapi.ProblemForbidden) // an upgrade needs no deletion
	try(d1, claim, http.MethodPut, own+"/owner", `{"owner":"d1"}`, openapi.ProblemForbidden)
	try(d1, claim, http.MethodPost, "/v1/volumes", volumeBody("v3", "4096"), openapi.ProblemForbidden)
	try(d1, uuid.NewString(), http.MethodPost, own+"/open", opens, openapi.ProblemJobLost)
	try(d2, claim, http.MethodPost, own+"/open", opens, openapi.ProblemJobLost)
	if p := alice.do(http.MethodPost, own+"/open", opens).problem(t); p.Type != openapi.ProblemLogInUse || p.JobID != job.JobID || p.Writer == nil {
		t.Errorf("a gateway under the lock: %+v", p)
	}
	d1.reportJob(job, claim, `"state":"done"`)
	try(d1, claim, http.MethodPost, own+"/open", opens, openapi.ProblemJobLost)

	// A client that claims an admin's job keeps its own rights.
	job = c.as(p, "root", identity.RoleAdmin).postJob(`{"kind":"check","volume":"v2"}`)
	claim = uuid.NewString()
	alice.do(http.MethodPost, "/v1/job-claims", fmt.Sprintf(`{"claim_id":%q,"owner":"o","kinds":["check"],"job_id":%q}`, claim, job.JobID))
	try(alice, claim, http.MethodPut, "/v1/logs/"+v2.Log.LogID+"/owner", `{"owner":"bob"}`, "")
	try(alice, claim, http.MethodPost, "/v1/logs/"+v2.Log.LogID+"/open", opens, openapi.ProblemForeignLog)

	// A volume that an agent creates belongs to the job's creator.
	bob.postJob(`{"kind":"create","volume":"v3","size_bytes":4096,"store":"/srv/volumes"}`)
	job, claim = d1.claimAs("d1")
	try(d1, claim, http.MethodPost, "/v1/volumes", volumeBody("v3", "4096"), "")
	if v := get[openapi.Volume](bob, "/v1/volumes/v3"); v.Log.Owner != "bob" || v.VolumeID != job.Volumes[0].VolumeID {
		t.Errorf("the job %+v has created %+v", job, v)
	}
}

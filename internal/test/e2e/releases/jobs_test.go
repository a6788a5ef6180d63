package releases

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/test/e2e"
	"github.com/gravenio/graven/openapi"
)

// Older gateways get their work from agents and obey a job's lock. Older servers stop jobs, and a lock stops older servers.
func TestJobsBesideAReleaseWithout(t *testing.T) {
	e2e.Long(t)
	old, folder, socket := e2e.ReleasedProgram(t, e2e.BeforeJobs), t.TempDir(), filepath.Join(t.TempDir(), "s")
	today, err := exec.LookPath("graven")
	s := e2e.NewSite(t, e2e.LongLease, 0)
	s.OK(err)
	for _, id := range []string{"d1", "d2", "d3"} {
		a, err := s.AddAgent(id, 256<<20, true)
		s.OK(err)
		if id == "d1" {
			a.Use(old)
		}
		s.OK(a.Start())
	}
	s.Up()
	first, second := s.Servers()[0], s.Servers()[1]
	api := e2e.Observer{T: t, API: first.URL}.Client().API()
	jobs := apiclient.NewJobs(api)
	start := func(r openapi.JobRequest) (job *openapi.Job, err error) {
		r.Volume = "v1"
		return jobs.Start(s.Ctx(), r, "")
	}
	serve := func() *e2e.Process {
		return e2e.StartProgram(t, nil, old, "volume", "serve", "v1", "--socket", socket, "--api", first.URL)
	}
	guest := func(command string) { s.Tool("qemu-io", "-f", "raw", "-c", command, "nbd+unix:///?socket="+socket) }
	s.Graven("volume", "create", "v1", "--size", "1MiB", "--capacity", "64MiB", "--store", folder)

	gateway := serve()
	gateway.Await(t, "is ready at")
	guest("write -P 1 0 1M")
	for _, r := range []openapi.JobRequest{{Kind: openapi.JobSnapshot, Snapshot: "a"}, {Kind: openapi.JobGrow, SizeBytes: 2 << 20}} {
		job, err := start(r)
		s.OK(err)
		if job, err = jobs.Wait(s.Ctx(), job.JobID, nil); err != nil || !strings.HasPrefix(job.Owner, "agent") || !job.Result.Served {
			t.Fatalf("%s under an older gateway: %+v, %v", r.Kind, job, err)
		}
	}
	guest("write -P 2 0 1M")
	gateway.Send(t, syscall.SIGTERM)
	gateway.Exit(t)

	s.Serves(second, old)
	rollback := openapi.JobRequest{Kind: openapi.JobRollback, Snapshot: "a"}
	s.Until("the older server is known", func() bool {
		_, err := start(openapi.JobRequest{Kind: openapi.JobDeleteSnapshot, Snapshot: "none"})
		return errors.Is(err, apiclient.ErrNoJobs)
	})
	s.Serves(second, today)
	var job *openapi.Job
	s.Until("the older server is gone", func() bool { job, err = start(rollback); return !errors.Is(err, apiclient.ErrNoJobs) })
	s.OK(err)

	// No agent reaches the folder. The first owner claims the job, and dies.
	rsp, err := api.ClaimJobWithResponse(s.Ctx(), openapi.ClaimJobRequest{
		ClaimID: uuid.NewString(), Owner: "test",
		Kinds: []string{"rollback"}, JobID: job.JobID,
	})
	if err != nil || rsp.JSON200 == nil || rsp.JSON200.Job == nil {
		t.Fatalf("claim the job: %+v, %v", rsp, err)
	}
	s.OK(second.Stop())
	second.Use(old)
	s.OK(second.Start())
	s.Until("the older server refuses the records", func() bool {
		text, err := os.ReadFile(second.Log())
		return err == nil && bytes.Contains(text, []byte("/graven/cluster has schema version 3"))
	})
	if gateway = serve(); gateway.Exit(t) == e2e.ExitOK || !strings.Contains(gateway.Stderr(), "job "+job.JobID+" (rollback) has locked") {
		t.Fatalf("an older gateway under the lock says %s", gateway.Stderr())
	}
	gateway = e2e.StartProgram(t, nil, today, "volume", "serve", "v1", "--socket", socket, "--api", first.URL)
	gateway.Await(t, "waiting until the job has ended")
	e2e.Output(t, today, "job", "wait", job.JobID, "--api", first.URL)
	gateway.Await(t, "is ready at")
	guest("read -P 1 0 1M")
	s.OK(second.Ready(s.Ctx()))
}

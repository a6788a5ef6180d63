package copies

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/fleet"
)

// The log keeps its quorum, so an agent could open it, and would then wait for the store.
func TestJobsOfVolumesWithoutDisksBlockNobody(t *testing.T) {
	e2e.Long(t)
	h := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.LongLease, 0)}}
	folder := t.TempDir()
	for range 3 {
		h.StartAgent(false, "--job-store", folder, "--jobs", "1")
	}
	h.Up()
	// As many volumes as the agents have slots, before the disks' agents can get replicas.
	const volumes = 3
	for i := range volumes {
		h.Graven("volume", "create", fmt.Sprint("v", i), "--size", "1MiB", "--capacity", "64MiB", "--store", folder)
	}
	disks := []*fleet.Agent{h.StartAgent(true, "--jobs", "0"), h.StartAgent(true, "--jobs", "0")}
	h.StartAgent(false, "--jobs", "0") // the other pools are full
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 2 })
	for i := range volumes {
		h.Graven("volume", "snapshot", "create", fmt.Sprint("v", i, "@a"))
		h.Graven("volume", "move", fmt.Sprint("v", i), "--store", "cluster://")
	}
	for _, agent := range disks {
		h.OK(agent.Kill())
	}
	start := func(args ...string) string {
		return e2e.Shown[openapi.Job](h.Site, append(append([]string{"volume"}, args...), "--no-wait")...).JobID
	}
	var jobs []string
	for i := range volumes { // agents claim these jobs, since the leases of the killed agents still last
		jobs = append(jobs, start("resize", fmt.Sprint("v", i), "2MiB"))
	}
	for _, id := range jobs {
		h.Until("the job waits for the disks", func() bool {
			job := e2e.Shown[openapi.Job](h.Site, "job", "show", id)
			return job.State == openapi.JobWaiting && strings.Contains(job.WaitsFor, "store disk")
		})
	}
	h.Graven("job", "wait", start("create", "new", "--size=1MiB", "--capacity=64MiB", "--replicas=1", "--store", folder))
	h.Graven("job", "cancel", jobs[0])
	h.Graven("volume", "rm", "v1", "--snapshots", "--yes")
	for _, agent := range disks {
		h.OK(agent.Start())
	}
	h.Graven("job", "wait", jobs[2])
}

package figures

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
)

func BenchmarkJobs(b *testing.B) {
	const clone = `"kind": "clone", "from": {"volume": "template", "snapshot": "s"}`
	r, c := begin(b), newCluster(b, "--pool-size", "10GiB")
	c.template("template", "256MiB")
	jobs := apiclient.NewJobs(c.Show().Client().API())
	job := func(format string, args ...any) error {
		return runJob(b.Context(), jobs, fmt.Appendf(nil, format, args...))
	}
	for i := range rounds {
		r.time("create", func() {
			must(b, job(`{"kind": "create", "volume": "v%d", "size_bytes": %d}`, i, 256*mib))
		})
		r.time("snapshot", func() {
			must(b, job(`{"kind": "snapshot", "volume": "template", "snapshot": "s%d"}`, i))
		})
		r.time("clone", func() { must(b, job(`{%s, "volume": "c%d"}`, clone, i)) })
	}
	r.time("100 clones at once", func() {
		var all errgroup.Group
		for i := range 100 {
			all.Go(func() error {
				return job(`{%s, "volume": "m%d", "log_capacity_bytes": %d}`, clone, i, 64*mib)
			})
		}
		must(b, all.Wait())
	})
}

// runJob submits a job, and waits until it is done.
func runJob(ctx context.Context, jobs *apiclient.Jobs, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var request openapi.JobRequest
	if err := json.Unmarshal(body, &request); err != nil {
		return err
	}
	j, err := jobs.Start(ctx, request, "")
	if err == nil {
		j, err = jobs.Wait(ctx, j.JobID, nil)
	}
	if err == nil && j.State != openapi.JobDone {
		return fmt.Errorf("the job of %s is %s: %+v", j.Volume, j.State, j.Problem)
	}
	return err
}

package figures

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/openapi"
)

func BenchmarkJobs(b *testing.B) {
	const clone = `"kind": "clone", "from": {"volume": "template", "snapshot": "s"}`
	r, c := begin(b), newCluster(b, "--pool-size", "10GiB")
	c.template("template", "256MiB")
	for i := range rounds {
		r.time("create", func() { must(b, c.job(`{"kind": "create", "volume": "v%d", "size_bytes": %d}`, i, 256*mib)) })
		r.time("snapshot", func() { must(b, c.job(`{"kind": "snapshot", "volume": "template", "snapshot": "s%d"}`, i)) })
		r.time("clone", func() { must(b, c.job(`{%s, "volume": "c%d"}`, clone, i)) })
	}
	r.time("100 clones at once", func() {
		var all errgroup.Group
		for i := range 100 {
			all.Go(func() error { return c.job(`{%s, "volume": "m%d", "log_capacity_bytes": %d}`, clone, i, 64*mib) })
		}
		must(b, all.Wait())
	})
}

// job submits a job, and waits until it is done.
func (c cluster) job(format string, args ...any) error {
	ctx, cancel := context.WithTimeout(c.b.Context(), patience)
	defer cancel()
	j, err := askForJob(ctx, http.MethodPost, c.API+"/v1/jobs", fmt.Sprintf(format, args...))
	for err == nil && j.EndedAt == nil {
		j, err = askForJob(ctx, http.MethodGet, fmt.Sprint(c.API, "/v1/jobs/", j.JobID), "")
	}
	if err == nil && j.State != openapi.JobDone {
		return fmt.Errorf("the job of %s is %s: %+v", j.Volume, j.State, j.Problem)
	}
	return err
}

func askForJob(ctx context.Context, method, url, body string) (j openapi.Job, err error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return j, err
	}
	request.Header, request.Close = http.Header{"Content-Type": {"application/json"}, "Prefer": {"wait=25"}}, true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return j, err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		problem, _ := io.ReadAll(response.Body)
		return j, fmt.Errorf("%s %s: %s: %s", method, url, response.Status, problem)
	}
	err = json.NewDecoder(response.Body).Decode(&j)
	return j, err
}

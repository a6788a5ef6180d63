package logs

import (
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

func TestWriterMetrics(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", e2e.SmallLog, "--api", c.API)
	in, feed, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	p := e2e.Start(t, in, "log", "append", "l1", "-", "--metrics-listen", "127.0.0.1:0", "-v", "--api", c.API)
	at := p.Await(t, `http://\S+/metrics`)[0]
	await.Until(t, func() string { return "not all replicas have been reached" }, func() bool {
		r, err := http.Get(at)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		if err != nil || !strings.Contains(string(body), `graven_writer_commit_lsn{log="l1"} 0`) {
			t.Fatalf("%v:\n%s", err, body)
		}
		return strings.Count(string(body), "\ngraven_writer_replica_rdma{") == 3
	})
	_, _ = feed.Write(make([]byte, 10*e2e.TestBlock)) // its reader ends with the command
	await.Until(t, func() string { return "the appends have no phases" }, func() bool {
		r, err := http.Get(at)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		return err == nil && regexp.MustCompile(`graven_writer_append_phase_seconds_count\{log="l1",phase="quorum"\} [1-9]`).Match(body) &&
			strings.Contains(string(body), `graven_writer_slowest_append_seconds{log="l1",phase="persist",rank="1"}`)
	})
	_ = feed.Close()
	if status := p.Exit(t); status != 0 {
		t.Errorf("append: exit status %d\n%s", status, p.Stderr())
	}
	for _, want := range []string{"PHASE", "persist", "SLOWEST"} {
		if !strings.Contains(p.Stdout(), want) {
			t.Errorf("append -v does not show %s:\n%s", want, p.Stdout())
		}
	}
}

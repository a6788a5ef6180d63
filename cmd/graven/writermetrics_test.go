package main

import (
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/test/await"
)

func TestWriterMetrics(t *testing.T) {
	skipShort(t)
	c := startDev(t, t.TempDir(), "--pool-size", smallPool)
	must(t, "log", "create", "l1", "--capacity", smallLog, "--api", c.api)
	in, feed, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	p := start(t, in, "log", "append", "l1", "-", "--metrics-listen", "127.0.0.1:0", "-v", "--api", c.api)
	at := p.await(t, `http://\S+/metrics`)[0]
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
	_, _ = feed.Write(make([]byte, 10*testBlock)) // its reader ends with the command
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
	if status := p.exit(t); status != 0 {
		t.Errorf("append: exit status %d\n%s", status, p.stderr())
	}
	for _, want := range []string{"PHASE", "persist", "SLOWEST"} {
		if !strings.Contains(p.stdout(), want) {
			t.Errorf("append -v does not show %s:\n%s", want, p.stdout())
		}
	}
}

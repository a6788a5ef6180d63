package backups

import (
	"encoding/json"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// startJob runs a line of `graven volume` with --no-wait, and returns the job's ID.
func startJob(m *e2e.Imports, line string) string {
	m.T.Helper()
	var job openapi.Job
	succeeds(m, json.Unmarshal(m.Must(line+" --no-wait -o json"), &job))
	return job.JobID
}

// jobsOf returns what `graven job ls` lists, the newest job first.
func jobsOf(m *e2e.Imports, flags ...string) []openapi.Job {
	m.T.Helper()
	var list openapi.JobList
	succeeds(m, json.Unmarshal([]byte(e2e.Must(m.T, append([]string{"job", "ls", "-o", "json", "--api", m.API}, flags...)...)), &list))
	return list.Items
}

// The walk through --no-wait and `graven job`, on a store that no agent reaches.
func TestJobCommands(t *testing.T) {
	m := e2e.NewImports(t, e2e.LongLease)
	lines := []string{
		"create left --size 4MiB --store " + t.TempDir(), "snapshot create left@a", "create leftclone --from left@a", "rm leftclone --yes", "resize left 8MiB",
		"resize left 2MiB --shrink --yes", "snapshot rollback left@a --yes", "snapshot rm left@a", "check left", "upgrade left", "move left --store " + t.TempDir(),
	}
	for _, line := range lines {
		if out := squeezed(e2e.Must(t, "job", "wait", startJob(m, line), "--api", m.API)); !strings.Contains(out, "state done") {
			t.Errorf("%s: %s", line, out)
		}
	}
	if all := jobsOf(m); len(all) != len(lines) || len(jobsOf(m, "--volume", "leftclone")) != 2 || len(jobsOf(m, "--unfinished")) != 0 {
		t.Errorf("%d jobs are listed, want %d: %+v", len(all), len(lines), all)
	}

	id := startJob(m, "rm left --yes")
	gateway := e2e.Start(t, nil, m.Args("serve left")...)
	await.Until(t, gateway.Stderr, func() bool { return strings.Contains(gateway.Stderr(), "`graven job wait "+id+"`") })
	e2e.Must(t, "job", "cancel", id[:30], "--api", m.API)
	await.Until(t, gateway.Stderr, func() bool { return strings.Contains(gateway.Stdout(), "is ready") })
}

// An agent completes the rollback of a command that was killed.
func TestJobOutlivesItsCommand(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewIdleSite(t, e2e.ShortLease)
	want := h.Written("outlives", 4096)
	h.Graven("volume", "snapshot", "create", "outlives@a")
	h.Overwrite("outlives", 8192)
	for _, a := range h.Agents() {
		h.OK(a.Stop())
	}
	p := e2e.Start(t, nil, "volume", "snapshot", "rollback", "outlives@a", "--yes", "--api", h.API)
	await.Until(t, p.Stderr, func() bool { return strings.Contains(p.Stderr(), "waiting for them") })
	p.Send(t, syscall.SIGKILL)
	p.Exit(t)
	for _, a := range h.Agents() {
		h.OK(a.Start())
	}
	h.Until("an agent has done the rollback", func() bool {
		var list openapi.JobList
		h.OK(json.Unmarshal([]byte(e2e.Must(t, "job", "ls", "-o", "json", "--api", h.API)), &list))
		job := list.Items[0]
		return job.Kind == openapi.JobRollback && job.State == openapi.JobDone && strings.HasPrefix(job.Owner, "agent")
	})
	h.Has("outlives", want)
}

// squeezed replaces each run of spaces with one space, so that tests don't depend on column widths.
func squeezed(text string) string {
	return regexp.MustCompile(`(?m)^ +| +$|( ) +`).ReplaceAllString(strings.TrimSuffix(text, "\n"), "$1")
}

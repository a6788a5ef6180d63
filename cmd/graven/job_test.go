package main

import (
	"encoding/json"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/openapi"
)

// leave runs a line of `graven volume` with --no-wait, and returns the job's ID.
func (m *imports) leave(line string) string {
	m.t.Helper()
	var job openapi.Job
	m.ok(json.Unmarshal(m.must(line+" --no-wait -o json"), &job))
	return job.JobID
}

// jobs returns what `graven job ls` lists, the newest job first.
func (m *imports) jobs(flags ...string) []openapi.Job {
	m.t.Helper()
	var list openapi.JobList
	m.ok(json.Unmarshal([]byte(must(m.t, append([]string{"job", "ls", "-o", "json", "--api", m.api}, flags...)...)), &list))
	return list.Items
}

// The walk through --no-wait and `graven job`, on a store that no agent reaches.
func TestJobCommands(t *testing.T) {
	m := newImports(t)
	lines := []string{
		"create left --size 4MiB --store " + t.TempDir(), "snapshot create left@a", "create leftclone --from left@a", "rm leftclone --yes", "resize left 8MiB",
		"resize left 2MiB --shrink --yes", "snapshot rollback left@a --yes", "snapshot rm left@a", "check left", "upgrade left", "move left --store " + t.TempDir(),
	}
	for _, line := range lines {
		if out := squeezed(must(t, "job", "wait", m.leave(line), "--api", m.api)); !strings.Contains(out, "state done") {
			t.Errorf("%s: %s", line, out)
		}
	}
	if all := m.jobs(); len(all) != len(lines) || len(m.jobs("--volume", "leftclone")) != 2 || len(m.jobs("--unfinished")) != 0 {
		t.Errorf("%d jobs are listed, want %d: %+v", len(all), len(lines), all)
	}

	id := m.leave("rm left --yes")
	gateway := start(t, nil, m.args("serve left")...)
	await.Until(t, gateway.stderr, func() bool { return strings.Contains(gateway.stderr(), "`graven job wait "+id+"`") })
	must(t, "job", "cancel", id[:30], "--api", m.api)
	await.Until(t, gateway.stderr, func() bool { return strings.Contains(gateway.stdout(), "is ready") })
}

// An agent completes the rollback of a command that was killed.
func TestJobOutlivesItsCommand(t *testing.T) {
	skipShort(t)
	h := newIdleSite(t)
	want := h.written("outlives", 4096)
	h.graven("volume", "snapshot", "create", "outlives@a")
	h.overwrite("outlives", 8192)
	for _, a := range h.Agents() {
		h.ok(a.Stop())
	}
	p := start(t, nil, "volume", "snapshot", "rollback", "outlives@a", "--yes", "--api", h.api)
	await.Until(t, p.stderr, func() bool { return strings.Contains(p.stderr(), "waiting for them") })
	p.signal(t, syscall.SIGKILL)
	p.exit(t)
	for _, a := range h.Agents() {
		h.ok(a.Start())
	}
	h.until("an agent has done the rollback", func() bool {
		var list openapi.JobList
		h.ok(json.Unmarshal([]byte(must(t, "job", "ls", "-o", "json", "--api", h.api)), &list))
		job := list.Items[0]
		return job.Kind == openapi.JobRollback && job.State == openapi.JobDone && strings.HasPrefix(job.Owner, "agent")
	})
	h.has("outlives", want)
}

// squeezed replaces each run of spaces with one space, so that tests don't depend on column widths.
func squeezed(text string) string {
	return regexp.MustCompile(`(?m)^ +| +$|( ) +`).ReplaceAllString(strings.TrimSuffix(text, "\n"), "$1")
}

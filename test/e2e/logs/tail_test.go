package logs

import (
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

// The last records are shown, of a closed log and of one that goes on.
func TestLogTail(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a cluster of processes")
	}
	t.Parallel()
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", "16MiB")
	add := func(text string) {
		t.Helper()
		if _, errs, status := e2e.Run(t, strings.NewReader(text), "log", "append", "l1", "--block", "5", "--api", c.API); status != 0 {
			t.Fatalf("append: exit status %d\n%s", status, errs)
		}
	}
	e2e.Must(t, "log", "create", "l1", "--capacity", "1MiB", "--api", c.API)
	if got := e2e.Must(t, "log", "tail", "l1", "--api", c.API); got != "" {
		t.Errorf("an empty log ends with %q", got)
	}
	add("aaaa\nbbbb\ncccc\n")
	for n, want := range map[string]string{"1": "cccc\n", "2": "bbbb\ncccc\n", "10": "aaaa\nbbbb\ncccc\n"} {
		if got := e2e.Must(t, "log", "tail", "l1", "-n", n, "--api", c.API); got != want {
			t.Errorf("the last %s records are %q, want %q", n, got, want)
		}
	}
	if _, errs, status := e2e.Run(t, nil, "log", "tail", "l1", "-n", "0", "--api", c.API); status != e2e.ExitUsage || !strings.Contains(errs, "--records is 0") {
		t.Errorf("no records: exit status %d, %s", status, errs)
	}

	p := e2e.Start(t, nil, "log", "tail", "l1", "-n", "2", "--follow", "--api", c.API)
	p.Await(t, "cccc\n")
	add("dddd\neeee\n")
	p.Await(t, "eeee\n")
	more := strings.Repeat("ffff\n", 20)
	for line := range strings.Lines(more) {
		add(line) // a look while a writer opens the log fails, which is not worth a note
	}
	p.Await(t, more)
	p.Send(t, syscall.SIGINT)
	if status := p.Exit(t); status != 0 || p.Stdout() != "bbbb\ncccc\ndddd\neeee\n"+more || p.Stderr() != "" {
		t.Errorf("exit status %d, %q\n%s", status, p.Stdout(), p.Stderr())
	}
}

// A grant to read expires while a command follows a log. It gets another one, which is nothing to tell the user.
func TestFollowRenewsGrant(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--ttl", "3s", "--pool-size", "16MiB")
	run := func(args ...string) string {
		t.Helper()
		return e2e.Must(t, append(args, c.As("admin")...)...)
	}
	add := func(text string) {
		t.Helper()
		if _, errs, status := e2e.Run(t, strings.NewReader(text), append([]string{"log", "append", "l1"}, c.As("admin")...)...); status != 0 {
			t.Fatalf("append: exit status %d\n%s", status, errs)
		}
	}
	run("log", "create", "l1", "--capacity", "1MiB")
	add("one\n")
	p := e2e.Start(t, nil, append([]string{"log", "read", "l1", "--follow"}, c.As("admin")...)...)
	p.Await(t, "one\n")
	key := strings.Fields(strings.Split(run("key", "ls"), "\n")[1])[0]
	run("key", "rotate")
	run("key", "retire", key)
	run("key", "rotate") // waits until all daemons have this key, and know that the other one is retired
	add("two\n")
	p.Await(t, "two\n")
	p.Send(t, syscall.SIGINT)
	if status := p.Exit(t); status != 0 || strings.Contains(p.Stderr(), "grant") {
		t.Errorf("exit status %d\n%s", status, p.Stderr())
	}
}

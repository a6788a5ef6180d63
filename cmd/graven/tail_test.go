package main

import (
	"strings"
	"syscall"
	"testing"
)

// The last records are shown, of a closed log and of one that goes on.
func TestLogTail(t *testing.T) {
	t.Parallel()
	c := startDev(t, t.TempDir(), "--pool-size", "16MiB")
	add := func(text string) {
		t.Helper()
		if _, errs, status := graven(t, strings.NewReader(text), "log", "append", "l1", "--block", "5", "--api", c.api); status != 0 {
			t.Fatalf("append: exit status %d\n%s", status, errs)
		}
	}
	must(t, "log", "create", "l1", "--capacity", "1MiB", "--api", c.api)
	if got := must(t, "log", "tail", "l1", "--api", c.api); got != "" {
		t.Errorf("an empty log ends with %q", got)
	}
	add("aaaa\nbbbb\ncccc\n")
	for n, want := range map[string]string{"1": "cccc\n", "2": "bbbb\ncccc\n", "10": "aaaa\nbbbb\ncccc\n"} {
		if got := must(t, "log", "tail", "l1", "-n", n, "--api", c.api); got != want {
			t.Errorf("the last %s records are %q, want %q", n, got, want)
		}
	}
	if _, errs, status := graven(t, nil, "log", "tail", "l1", "-n", "0", "--api", c.api); status != exitUsage || !strings.Contains(errs, "--records is 0") {
		t.Errorf("no records: exit status %d, %s", status, errs)
	}

	p := start(t, nil, "log", "tail", "l1", "-n", "2", "--follow", "--api", c.api)
	p.await(t, "cccc\n")
	add("dddd\neeee\n")
	p.await(t, "eeee\n")
	more := strings.Repeat("ffff\n", 20)
	for line := range strings.Lines(more) {
		add(line) // a look while a writer opens the log fails, which is not worth a note
	}
	p.await(t, more)
	p.signal(t, syscall.SIGINT)
	if status := p.exit(t); status != 0 || p.stdout() != "bbbb\ncccc\ndddd\neeee\n"+more || p.stderr() != "" {
		t.Errorf("exit status %d, %q\n%s", status, p.stdout(), p.stderr())
	}
}

// A grant to read expires while a command follows a log. It gets another one, which is nothing to tell the user.
func TestFollowRenewsGrant(t *testing.T) {
	skipShort(t)
	c := startDev(t, t.TempDir(), "--tls", "--ttl", "3s", "--pool-size", "16MiB")
	run := func(args ...string) string {
		t.Helper()
		return must(t, append(args, c.as("admin")...)...)
	}
	add := func(text string) {
		t.Helper()
		if _, errs, status := graven(t, strings.NewReader(text), append([]string{"log", "append", "l1"}, c.as("admin")...)...); status != 0 {
			t.Fatalf("append: exit status %d\n%s", status, errs)
		}
	}
	run("log", "create", "l1", "--capacity", "1MiB")
	add("one\n")
	p := start(t, nil, append([]string{"log", "read", "l1", "--follow"}, c.as("admin")...)...)
	p.await(t, "one\n")
	key := strings.Fields(strings.Split(run("key", "ls"), "\n")[1])[0]
	run("key", "rotate")
	run("key", "retire", key)
	run("key", "rotate") // waits until all daemons have this key, and know that the other one is retired
	add("two\n")
	p.await(t, "two\n")
	p.signal(t, syscall.SIGINT)
	if status := p.exit(t); status != 0 || strings.Contains(p.stderr(), "grant") {
		t.Errorf("exit status %d\n%s", status, p.stderr())
	}
}

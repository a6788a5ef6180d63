package vmtest

import (
	"hash/maphash"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// lap is how many records fill the ring of a test's log.
const lap = 1 << 20 / blockSize

// roomy is how many records a trimming writer has under way that leaves a quarter of the ring free,
// for the next writer: nothing can be trimmed below them.
const roomy = "8"

// rest is how many records fit into the ring after a trimming writer has ended abruptly. It keeps
// a quarter free, but the replicas may lack its last trim, of an eighth, and records have headers.
const rest = lap / 16

// create makes a log on the first three daemons.
func (c *cluster) create(t *testing.T, log string) {
	t.Helper()
	c.graven(t, "log", "create", log, "--capacity", "1MiB", "--exclude", "d3")
}

// check has all replicas agree, and finds in the log what two writers, one after the
// other, have reported as committed.
func (c *cluster) check(t *testing.T, log string, a, b *writer) {
	t.Helper()
	all := spans(t, c.graven(t, "log", "read", log))
	c.graven(t, "log", "verify", log)
	if len(all) != 2 || all[0].writer != 'a' || all[0].end < a.records() || all[1] != (span{'b', 0, b.records()}) {
		t.Errorf("the log holds %v, want the last of at least a0..%d and b0..%d", all, a.records(), b.records())
	}
}

// replaced goes through a log's ring more than once, while a replica is replaced and
// another writer takes the log over.
func (c *cluster) replaced(t *testing.T, via string) {
	log := "replaced-" + via
	c.create(t, log)
	a := c.append(t, log, 'a', endless, "--trim", "--depth", roomy, "--via", via)
	a.more(t, lap+lap/2)
	c.graven(t, "log", "replace", log, "--from", "d0", "--to", "d3")
	a.more(t, lap)
	b := c.append(t, log, 'b', rest, "--takeover", "--via", via)
	a.fenced(t)
	b.close(t)
	c.check(t, log, a, b)
}

// fenced has a writer go on that hangs while another one takes its place. It must
// acknowledge nothing any more, and write nothing.
func (c *cluster) fenced(t *testing.T) {
	c.create(t, "fenced")
	a := c.append(t, "fenced", 'a', endless, "--trim", "--depth", roomy, "--via", "verbs")
	a.more(t, lap)
	m := memory{maphash.MakeSeed()}
	before := m.sums(t)
	a.more(t, 1)
	if m.sums(t) == before {
		t.Fatal("a writer at work can't be seen to write")
	}
	a.signal(t, syscall.SIGSTOP)
	b := c.append(t, "fenced", 'b', rest, "--takeover", "--via", "verbs")
	b.close(t)
	before = m.atRest(t)
	a.signal(t, syscall.SIGCONT)
	a.fenced(t)
	if after := m.sums(t); after != before {
		t.Errorf("the fenced writer goes on writing: sums of the modules are %x, were %x", after, before)
	}
	c.check(t, "fenced", a, b)
}

// agentsFail takes one agent after the other away from a writer, which needs two of
// three: it goes on only if the one before has come back to it.
func (c *cluster) agentsFail(t *testing.T) {
	c.create(t, "agents")
	a := c.append(t, "agents", 'a', endless, "--trim", "--via", "verbs")
	a.more(t, lap/2)
	d := c.Agents()
	must(t, d[0].Kill())
	a.more(t, lap/2)
	must(t, d[0].Start())
	must(t, d[1].Pause())
	a.more(t, lap/2)
	must(t, d[1].Resume())
	must(t, d[2].Stop())
	a.more(t, lap/2)
	must(t, d[2].Start())
	a.finish()
	a.close(t)
	b := c.append(t, "agents", 'b', rest, "--via", "verbs")
	b.close(t)
	c.check(t, "agents", a, b)
}

// linkFails sets the card's link down: the writer goes on by TCP, which needs no link
// within one machine. The next one has the card again.
func (c *cluster) linkFails(t *testing.T) {
	c.create(t, "link")
	a := c.append(t, "link", 'a', endless, "--trim")
	a.more(t, lap/2)
	run(t, "ip", "link", "set", "dummy0", "down")
	a.more(t, lap)
	run(t, "ip", "link", "set", "dummy0", "up")
	a.finish()
	a.close(t)
	byTCP(t, a, "because a lane failed")
	b := c.append(t, "link", 'b', rest, "--via", "verbs")
	b.close(t)
	c.check(t, "link", a, b)
}

// byTCP expects that a writer has ended with all replicas written by TCP, for a reason.
func byTCP(t *testing.T, w *writer, reason string) {
	t.Helper()
	ways := w.ways(t)
	if len(ways) != 3 || slices.ContainsFunc(ways, func(w way) bool { return w.By != "tcp" || !strings.Contains(w.Reason, reason) }) {
		t.Errorf("the replicas were written by %v, want tcp because of %q", ways, reason)
	}
}

// withoutLibrary takes libibverbs away: the same program then says that it is missing, and
// writes by TCP.
func (c *cluster) withoutLibrary(t *testing.T) {
	const missing = "libibverbs can't be used"
	check := []string{"agent", "--check-rdma", "--media", "pmem", "--pool", device(modules), "--listen", os.Getenv("GRAVEN_TEST_CARD") + ":0"}
	run(t, "graven", check...)
	c.create(t, "library")
	files, err := filepath.Glob("/lib/*/libibverbs.so.1")
	must(t, err)
	for _, file := range files {
		must(t, os.Rename(file, file+".away"))
	}
	restore := sync.OnceFunc(func() {
		for _, file := range files {
			must(t, os.Rename(file+".away", file))
		}
	})
	defer restore()
	if out, err := attempt(t, "graven", check...); err == nil || !strings.Contains(string(out), missing) {
		t.Errorf("--check-rdma without the library: %v\n%s", err, out)
	}
	a := c.append(t, "library", 'a', lap/8)
	a.close(t)
	byTCP(t, a, missing)
	restore()
	b := c.append(t, "library", 'b', rest, "--via", "verbs")
	b.close(t)
	c.check(t, "library", a, b)
}

package logs

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// restartAgents starts a killed agent again, with the command that dev printed, and
// returns once it has registered.
func restartAgents(c *e2e.Dev, ids ...string) {
	c.T.Helper()
	var again []*e2e.Process
	for _, id := range ids {
		_, command := c.Agent(id)
		again = append(again, e2e.Start(c.T, nil, command...))
	}
	for _, p := range again {
		p.Await(c.T, "msg=registered")
	}
}

// daemonsOf returns where the log's replicas are.
func daemonsOf(c *e2e.Dev, name string) []string {
	c.T.Helper()
	var ids []string
	for _, r := range c.Log(name).Replicas {
		ids = append(ids, r.DaemonID)
	}
	slices.Sort(ids)
	return ids
}

// revision is what a watch has to begin behind to see all that comes now.
func revision(c *e2e.Dev) string {
	c.T.Helper()
	return strconv.FormatInt(c.Show().Status().View.Revision, 10)
}

// A replica moves to another daemon while the log is written to: nothing fails,
// nothing is lost.
func TestReplaceDuringAppend(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--daemons", "5", "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", e2e.SmallLog, "--api", c.API)
	before := daemonsOf(c, "l1")
	from, to := before[1], ""
	for _, id := range []string{"d1", "d2", "d3", "d4", "d5"} {
		if !slices.Contains(before, id) {
			to = id
		}
	}
	data, step := e2e.RandomBytes(10, 6000*e2e.TestBlock), 100*e2e.TestBlock
	p, in := feed(t, c.API, "l1")
	sent := 0
	more := func() {
		if sent < len(data) {
			pour(t, p, in, data[sent:sent+step], sent)
			sent += step
		}
	}
	more()
	replace := e2e.Start(t, nil, "log", "replace", "l1", "--from", from, "--to", to, "--api", c.API)
	await.Until(t, func() string { return "the replacement is not done: " + replace.Stderr() }, func() bool {
		more()
		select {
		case <-replace.Done():
			return true
		default:
			return false
		}
	})
	if status := replace.Exit(t); status != 0 {
		t.Fatalf("replace: exit status %d\n%s", status, replace.Stderr())
	}
	more()
	_ = in.Close()
	if status := p.Exit(t); status != 0 {
		t.Fatalf("append: exit status %d\n%s", status, p.Stderr())
	}
	s := e2e.SummaryOf(t, p)
	if !s.Complete || s.Bytes != int64(sent) || s.MaxSeconds < s.P999Seconds || s.P999Seconds < s.P99Seconds || s.P50Seconds <= 0 {
		t.Errorf("summary %+v, want all of %d bytes", s, sent)
	}
	t.Logf("%d appends while the replica moved from %s to %s: max %.3f s", s.Records, from, to, s.MaxSeconds)

	after := daemonsOf(c, "l1")
	if slices.Contains(after, from) || !slices.Contains(after, to) || len(after) != 3 {
		t.Errorf("replicas on %v, want %s in place of %s", after, to, from)
	}
	if rep, status := e2e.Verify(t, c.API, "l1"); status != 0 || !rep.Agree || len(rep.Replicas) != 3 {
		t.Errorf("verify: exit status %d, %+v", status, rep)
	}
	e2e.Compare(t, []byte(e2e.Must(t, "log", "read", "l1", "--api", c.API)), data[:sent])
}

// A daemon that has lost its pool is not let in again; its replica is made anew
// elsewhere.
func TestLostPoolIsReplaced(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--ttl", e2e.ShortLease.String(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", "8MiB", "--api", c.API)
	c.Join("d4")
	data := e2e.RandomBytes(11, 900*e2e.TestBlock)
	first, second := 300*e2e.TestBlock, 600*e2e.TestBlock
	p, in := feed(t, c.API, "l1")
	pour(t, p, in, data[:first], 0)

	c.Wipe("d1")
	_, command := c.Agent("d1")
	out, errs, status := e2e.Run(t, nil, command...)
	if status == 0 || !strings.Contains(errs, "pool-wiped") || !strings.Contains(errs, "if that pool is lost") {
		t.Errorf("an agent without its pool: exit status %d\n%s%s", status, out, errs)
	}
	pour(t, p, in, data[first:second], first)
	_, errs, status = e2e.Run(t, nil, "log", "replace", "l1", "--from", "d1", "--api", c.API)
	if status != 0 {
		t.Fatalf("replace: exit status %d\n%s", status, errs)
	}
	pour(t, p, in, data[second:], second)
	_ = in.Close()
	if status := p.Exit(t); status != 0 {
		t.Fatalf("append: exit status %d\n%s", status, p.Stderr())
	}
	if got := daemonsOf(c, "l1"); !slices.Equal(got, []string{"d2", "d3", "d4"}) {
		t.Errorf("replicas on %v", got)
	}
	if rep, status := e2e.Verify(t, c.API, "l1"); status != 0 || !rep.Agree {
		t.Errorf("verify: exit status %d, %+v", status, rep)
	}
	e2e.Compare(t, []byte(e2e.Must(t, "log", "read", "l1", "--api", c.API)), data)
}

// Two processes take a log from each other again and again. What either has
// reported as committed is there, once.
func TestTwoWritersFight(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", e2e.SmallLog, "--api", c.API)
	const width, records, rounds = 32, 1500, 4
	told := map[string]bool{}
	var mu sync.Mutex
	var fighters sync.WaitGroup
	for _, name := range []string{"a", "b"} {
		fighters.Go(func() {
			for round := range rounds {
				var input bytes.Buffer
				for i := range records {
					fmt.Fprintf(&input, "%-*s\n", width-1, fmt.Sprintf("%s/%d/%d", name, round, i))
				}
				text := input.String()
				p := e2e.Start(t, &input, "log", "append", "l1", "--takeover", "--api", c.API, "-o", "json", "--block", strconv.Itoa(width), "--depth", "8")
				if status := p.Exit(t); status != 0 && !strings.Contains(p.Stderr(), "another writer") && !strings.Contains(p.Stderr(), "fenced") {
					t.Errorf("%s, round %d: exit status %d\n%s", name, round, status, p.Stderr())
				}
				if p.Stdout() == "" {
					continue // fenced before it had opened the log
				}
				n := e2e.SummaryOf(t, p).Records
				mu.Lock()
				for i := range n {
					told[text[i*width:(i+1)*width]] = true
				}
				mu.Unlock()
			}
		})
	}
	fighters.Wait()
	got := e2e.Must(t, "log", "read", "l1", "--api", c.API)
	found := map[string]int{}
	for len(got) >= width {
		found[got[:width]]++
		got = got[width:]
	}
	if len(got) > 0 || len(told) == 0 {
		t.Errorf("%d bytes at the end, %d records reported", len(got), len(told))
	}
	for r := range told {
		if found[r] != 1 {
			t.Errorf("%s was reported as committed, and is there %d times", strings.TrimSpace(r), found[r])
		}
	}
	t.Logf("%d of %d records were reported as committed, %d are in the log", len(told), 2*rounds*records, len(found))
}

// Without a quorum an append fails after --quorum-timeout and names the daemons;
// when they are back, the log is recovered with all that was reported.
func TestQuorumLost(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--ttl", e2e.ShortLease.String(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", "8MiB", "--api", c.API)
	data, first := e2e.RandomBytes(12, 500*e2e.TestBlock), 400*e2e.TestBlock
	p, in := feed(t, c.API, "l1", "--quorum-timeout", "2s")
	pour(t, p, in, data[:first], 0)
	c.Kill("d1")
	c.Kill("d2")
	go func() { _, _ = in.Write(data[first:]) }() // it ends with the pipe
	if status := p.Exit(t); status != 1 {
		t.Fatalf("append without a quorum: exit status %d\n%s", status, p.Stderr())
	}
	for _, want := range []string{"too few replicas work", " on d1:", " on d2:", "restart those daemons", "graven log recover l1"} {
		if !strings.Contains(p.Stderr(), want) {
			t.Errorf("the append does not say %q:\n%s", want, p.Stderr())
		}
	}
	told := e2e.SummaryOf(t, p)
	if told.Complete || told.Bytes < int64(first) {
		t.Errorf("the append reports %+v", told)
	}

	restartAgents(c, "d1", "d2")
	var res recoverResult
	if err := json.Unmarshal([]byte(e2e.Must(t, "log", "recover", "l1", "--api", c.API, "-o", "json")), &res); err != nil {
		t.Fatal(err)
	}
	if res.CommitLSN < told.CommitLSN || res.GivenUp != nil || len(res.Replicas) != 3 || res.Epoch == 0 {
		t.Errorf("recover reports %+v, the append ended at LSN %d", res, told.CommitLSN)
	}
	for _, r := range res.Replicas {
		if !r.TakesPart || r.DurableLSN != res.CommitLSN || r.DaemonID == r.ReplicaID {
			t.Errorf("after the recovery: %+v", r)
		}
	}
	got := []byte(e2e.Must(t, "log", "read", "l1", "--api", c.API))
	if int64(len(got)) < told.Bytes {
		t.Fatalf("%d bytes were reported as committed, %d are there", told.Bytes, len(got))
	}
	e2e.Compare(t, got, data[:len(got)])
}

// Two of three pools are gone for good. Somebody has to say that what only they
// held is given up; it is on record, and what is lost is replaced.
func TestAcceptDataLoss(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--ttl", e2e.ShortLease.String(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", "8MiB", "--api", c.API)
	data, half := e2e.RandomBytes(13, 400*e2e.TestBlock), 200*e2e.TestBlock
	p, in := feed(t, c.API, "l1")
	pour(t, p, in, data[:half], 0)
	await.Until(t, "d3 has the first half, for which two other replicas would do", func() bool {
		return slices.ContainsFunc(c.Log("l1").Replicas, func(r openapi.Replica) bool {
			return r.DaemonID == "d3" && r.Reported != nil && r.Reported.TailLSN >= int64(e2e.Committed(t, p).CommitLSN)
		})
	})
	c.Kill("d3")
	pour(t, p, in, data[half:], half)
	_ = in.Close()
	if status := p.Exit(t); status != 0 {
		t.Fatalf("append: exit status %d\n%s", status, p.Stderr())
	}
	restartAgents(c, "d3") // it lacks the second half
	c.Wipe("d1")
	c.Wipe("d2")
	c.Join("d4")
	c.Join("d5")
	since := revision(c)
	args := []string{"log", "recover", "l1", "--api", c.API}

	_, errs, status := e2e.Run(t, nil, append(args, "--timeout", "1s")...)
	if status != 1 || !strings.Contains(errs, " on d1:") || !strings.Contains(errs, " on d2:") || !strings.Contains(errs, "--accept-data-loss") {
		t.Errorf("recover: exit status %d\n%s", status, errs)
	}
	args = append(args, "--accept-data-loss")
	if _, errs, status = e2e.Run(t, nil, args...); status != 2 || !strings.Contains(errs, "confirm with --yes") {
		t.Errorf("without a terminal: exit status %d\n%s", status, errs)
	}
	unasked := c.Log("l1")
	if out, errs, status := answering(t, "no\n", args...); status != 1 || out != "" ||
		!strings.Contains(errs, "Type the log's name to give up this data permanently:") || !strings.Contains(errs, "nothing was changed") {
		t.Errorf("answering no: exit status %d\n%s%s", status, out, errs)
	}
	if l := c.Log("l1"); l.SetVersion != unasked.SetVersion || len(l.Replicas) != 3 || l.Writer != nil {
		t.Errorf("after a no the log is %+v", l)
	}

	out, errs, status := e2e.Run(t, nil, append(args, "--yes", "-o", "json")...)
	if status != 0 {
		t.Fatalf("recover: exit status %d\n%s", status, errs)
	}
	for _, want := range []string{"continue with the replica on d3", "  d1 (replica ", "  d2 (replica ", "the loss is recorded in the journal"} {
		if !strings.Contains(errs, want) {
			t.Errorf("recover does not say %q:\n%s", want, errs)
		}
	}
	var res recoverResult
	if err := json.Unmarshal([]byte(out), &res); err != nil {
		t.Fatal(err)
	}
	if g := res.GivenUp; g == nil || g.Chosen != "d3" || len(g.Unknown) != 2 || g.LSN != res.CommitLSN || slices.ContainsFunc(res.Replicas, recoveredReplica.isAway) {
		t.Errorf("recover reports %+v", res)
	}
	if got := daemonsOf(c, "l1"); !slices.Equal(got, []string{"d3", "d4", "d5"}) {
		t.Errorf("replicas on %v", got)
	}
	got := []byte(e2e.Must(t, "log", "read", "l1", "--api", c.API))
	if len(got) < half || len(got) == len(data) {
		t.Errorf("%d bytes are there, d3 was told of at least %d and not of all %d", len(got), half, len(data))
	}
	e2e.Compare(t, got, data[:len(got)])
	if rep, status := e2e.Verify(t, c.API, "l1"); status != 0 || !rep.Agree {
		t.Errorf("verify: exit status %d, %+v", status, rep)
	}

	watch := e2e.Start(t, nil, "watch", "--since", since, "--api", c.API)
	watch.Await(t, `journal log l1 data-loss-accepted: .*; gave up replica .*; gave up replica `)
	if n := strings.Count(watch.Stdout(), "data-loss-accepted"); n != 1 {
		t.Errorf("the journal has %d losses", n)
	}
}

// answering runs a command with a terminal as its standard input, on which
// somebody types an answer once there is a question.
func answering(t *testing.T, answer string, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	user, terminal := openTerminal(t)
	p := e2e.Start(t, terminal, args...)
	p.Await(t, "Type the log's name")
	if _, err := io.WriteString(user, answer); err != nil {
		t.Fatal(err)
	}
	status = p.Exit(t)
	return p.Stdout(), p.Stderr(), status
}

// openTerminal returns both ends of a pseudoterminal.
func openTerminal(t *testing.T) (user, terminal *os.File) {
	t.Helper()
	user, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatalf("open a pseudoterminal: %v", err)
	}
	t.Cleanup(func() { _ = user.Close() })
	n, err := unix.IoctlGetInt(int(user.Fd()), unix.TIOCGPTN)
	if err := errors.Join(err, unix.IoctlSetPointerInt(int(user.Fd()), unix.TIOCSPTLCK, 0)); err != nil {
		t.Fatalf("unlock a pseudoterminal: %v", err)
	}
	terminal, err = os.OpenFile("/dev/pts/"+strconv.Itoa(n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatalf("open a pseudoterminal: %v", err)
	}
	t.Cleanup(func() { _ = terminal.Close() })
	return user, terminal
}

// recoverResult is what `log recover -o json` prints.
type recoverResult struct {
	Epoch     uint64 `json:"epoch"`
	CommitLSN uint64 `json:"commit_lsn"`
	GivenUp   *struct {
		Chosen  string            `json:"daemon_id"`
		LSN     uint64            `json:"lsn"`
		Unknown []json.RawMessage `json:"unknown"`
	} `json:"given_up"`
	Replicas []recoveredReplica `json:"replicas"`
}

type recoveredReplica struct {
	DaemonID   string `json:"daemon_id"`
	ReplicaID  string `json:"replica_id"`
	Stage      string `json:"stage"`
	TakesPart  bool   `json:"takes_part"`
	DurableLSN uint64 `json:"durable_lsn"`
}

func (r recoveredReplica) isAway() bool { return r.Stage == "away" }

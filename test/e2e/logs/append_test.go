package logs

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/testport"
)

// feed starts an append that reads what is written into the returned pipe.
func feed(t *testing.T, api, log string, args ...string) (*e2e.Process, *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	t.Cleanup(func() { _ = w.Close() })
	args = append([]string{"log", "append", log, "--api", api, "--depth", "32", "--progress", "json", "-o", "json"}, args...)
	return e2e.Start(t, r, args...), w
}

// pour writes to an append's input and returns when all of it is committed. The
// last block is held back until the input ends, so it must not be part of one.
func pour(t *testing.T, p *e2e.Process, w *os.File, data []byte, before int) {
	t.Helper()
	if err := w.SetWriteDeadline(time.Now().Add(e2e.Patience)); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(data); err != nil {
		t.Fatalf("feed the append: %v\n%s", err, p.Stderr())
	}
	want := int64(before + len(data))
	await.Until(t, func() string {
		return fmt.Sprintf("committed %d of %d bytes: %s", e2e.Committed(t, p).Bytes, want, p.Stderr())
	},
		func() bool { return e2e.Committed(t, p).Bytes >= want })
}

// A daemon is killed during an append: nothing is lost, it is seen to be down,
// and it comes back with the printed command.
func TestDaemonKilledDuringAppend(t *testing.T) {
	t.Parallel()
	c := e2e.StartDev(t, t.TempDir(), "--ttl", e2e.ShortLease.String(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", e2e.SmallLog, "--api", c.API)
	data := e2e.RandomBytes(3, 2000*e2e.TestBlock)
	half := 1000 * e2e.TestBlock

	p, in := feed(t, c.API, "l1")
	pour(t, p, in, data[:half], 0)
	c.Kill("d2")
	pour(t, p, in, data[half:], half)
	c.AwaitState("d2", openapi.DaemonDown)
	_ = in.Close()
	if status := p.Exit(t); status != 0 {
		t.Fatalf("append: exit status %d\n%s", status, p.Stderr())
	}
	if s := e2e.SummaryOf(t, p); !s.Complete || s.Bytes != int64(len(data)) || s.Records != 2000 {
		t.Errorf("summary %+v, want all of %d bytes", s, len(data))
	}
	e2e.Compare(t, []byte(e2e.Must(t, "log", "read", "l1", "--api", c.API)), data)

	_, command := c.Agent("d2")
	c.Process.Await(t, `agent d2, pid \d+, ended \(signal: killed\)\nrestart it with: .*agent --id d2 `)
	e2e.Start(t, nil, command...)
	c.AwaitState("d2", openapi.DaemonUp)
	if out := e2e.Must(t, "log", "read", "l1", "--api", c.API); len(out) != len(data) {
		t.Errorf("read %d bytes, want %d", len(out), len(data))
	}
	// The read need not have waited for d2, and verify reports what it finds before it
	// recovers: what it leaves is what the next one finds.
	var rep replog.VerifyReport
	for range 2 {
		var status int
		if rep, status = e2e.Verify(t, c.API, "l1"); status != 0 || !rep.Agree || len(rep.Replicas) != 3 {
			t.Fatalf("verify: exit status %d, %+v", status, rep)
		}
	}
	for _, r := range rep.Replicas {
		if r.Records != 2000 {
			t.Errorf("replica on %s holds %d records after the daemon's return, want 2000", r.DaemonID, r.Records)
		}
	}
}

// A writer is killed while a replica is behind. The next open makes them agree, which
// is in the journal, once; an open that finds all as it should be is not.
func TestRecoveryIsInTheJournal(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--ttl", e2e.ShortLease.String(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "operator", "pause", "--api", c.API) // no agent shall be first
	e2e.Must(t, "log", "create", "l1", "--capacity", e2e.SmallLog, "--api", c.API)
	data := e2e.RandomBytes(6, 200*e2e.TestBlock)
	half := 100 * e2e.TestBlock
	p, in := feed(t, c.API, "l1")
	pour(t, p, in, data[:half], 0)
	c.Kill("d2")
	pour(t, p, in, data[half:], half)
	_ = p.Signal(syscall.SIGKILL)
	p.Exit(t)
	c.AwaitState("d2", openapi.DaemonDown)
	_, command := c.Agent("d2")
	e2e.Start(t, nil, command...)
	c.AwaitState("d2", openapi.DaemonUp)

	for range 2 {
		e2e.Must(t, "log", "recover", "l1", "--takeover", "--api", c.API)
		var l openapi.JournalList
		if err := json.Unmarshal([]byte(e2e.Must(t, "events", "ls", "--log", "l1", "--kind", "log-recovered", "-o", "json", "--api", c.API)), &l); err != nil {
			t.Fatal(err)
		}
		if len(l.Items) != 1 || l.Items[0].Epoch != 2 || !strings.HasPrefix(l.Items[0].Detail, "epoch 2 begins at LSN ") ||
			!strings.Contains(l.Items[0].Detail, "on d2 lacked records and was filled from LSN ") {
			t.Fatalf("the journal has %+v", l.Items)
		}
	}
	if out := e2e.Must(t, "events", "ls", "--log", "l1", "--kind", "log-recovered", "--api", c.API); !strings.Contains(out, "epoch 2 begins at LSN ") {
		t.Errorf("for people: %s", out)
	}
	e2e.Compare(t, []byte(e2e.Must(t, "log", "read", "l1", "--api", c.API)), data)
}

// Everything is killed in mid-append; what was reported as committed is there.
func TestEverythingKilledDuringAppend(t *testing.T) {
	e2e.Long(t)
	dir := t.TempDir()
	c := e2e.StartDev(t, dir, "--ttl", e2e.ShortLease.String(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", e2e.SmallLog, "--api", c.API)
	data := e2e.RandomBytes(4, 6000*e2e.TestBlock)
	p := e2e.Start(t, bytes.NewReader(data), "log", "append", "l1", "--api", c.API, "--progress", "json")
	await.Until(t, func() string { return "no progress: " + p.Stderr() }, func() bool { return e2e.Committed(t, p).Records >= 500 })
	c.KillAll("d1", "d2", "d3")
	_ = p.Signal(syscall.SIGKILL)
	p.Exit(t)
	told := e2e.Committed(t, p)

	c = e2e.StartDev(t, dir, "--ttl", e2e.ShortLease.String(), "--pool-size", e2e.SmallPool)
	got := []byte(e2e.Must(t, "log", "read", "l1", "--takeover", "--api", c.API))
	t.Logf("told of %d bytes, found %d", told.Bytes, len(got))
	if int64(len(got)) < told.Bytes {
		t.Fatalf("%d bytes were reported as committed, %d are there", told.Bytes, len(got))
	}
	e2e.Compare(t, got, data[:len(got)])
	if rep, status := e2e.Verify(t, c.API, "l1", "--takeover"); status != 0 || !rep.Agree {
		t.Errorf("verify: exit status %d, %+v", status, rep)
	}
}

// A byte of one replica flips on disk: verify says where, an open repairs it.
func TestFlippedByteIsFoundAndRepaired(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", e2e.SmallLog, "--api", c.API)
	data := e2e.RandomBytes(5, 100*e2e.TestBlock)
	file := filepath.Join(t.TempDir(), "data")
	if err := os.WriteFile(file, data, 0o600); err != nil {
		t.Fatal(err)
	}
	e2e.Must(t, "log", "append", "l1", file, "--api", c.API)
	const record = 40
	flip(t, filepath.Join(c.Data, "d1"), data[record*e2e.TestBlock:][:e2e.TestBlock])

	lsn := record * format.RecordSize(e2e.TestBlock)
	rep, status := e2e.Verify(t, c.API, "l1")
	if status != 1 || rep.Agree {
		t.Errorf("verify with a flipped byte: exit status %d, agree %v", status, rep.Agree)
	}
	for _, r := range rep.Replicas {
		bad := len(r.Bad) > 0 && r.Bad[0].FromLSN == lsn
		if bad != (r.DaemonID == "d1") {
			t.Errorf("the flip is on d1 at LSN %d, replica found as %+v", lsn, r)
		}
	}
	e2e.Compare(t, []byte(e2e.Must(t, "log", "read", "l1", "--api", c.API)), data)
	if rep, status = e2e.Verify(t, c.API, "l1"); status != 0 || !rep.Agree {
		t.Errorf("verify after the repair: exit status %d, %+v", status, rep)
	}
}

// flip changes a byte in the middle of the content, wherever a pool's file has it.
func flip(t *testing.T, pool string, content []byte) {
	t.Helper()
	found := 0
	err := filepath.WalkDir(pool, func(path string, e os.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		b, err := os.ReadFile(path)
		at := bytes.Index(b, content)
		if err != nil || at < 0 {
			return err
		}
		found++
		at += len(content) / 2
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = f.WriteAt([]byte{b[at] ^ 0x10}, int64(at))
		return errors.Join(err, f.Close())
	})
	if err != nil || found != 1 {
		t.Fatalf("flip a byte in %s: found the record %d times, %v", pool, found, err)
	}
}

// The API server is stopped during an append: the append goes on, and a session
// that breaks meanwhile is made again.
func TestAppendGoesOnWithoutAPI(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--daemons", "2", "--pool-size", e2e.SmallPool)
	etcd := c.Process.Await(t, `(?m)^etcd .* (http://\S+)$`)[1]
	srv := e2e.Start(t, nil, "server", "--listen", "127.0.0.1:0", "--etcd-insecure", "--etcd-endpoints", etcd)
	api := "http://" + srv.Await(t, `serving the API" address=(\S+)`)[1]
	d3 := []string{
		"agent", "--id", "d3", "--dir", filepath.Join(t.TempDir(), "d3"), "--listen", testport.Reserve(t),
		"--api", api, "--label", "host=d3", "--pool-size", e2e.SmallPool,
	}
	third := e2e.Start(t, nil, d3...)
	c.AwaitState("d3", openapi.DaemonUp)
	// A dead address in front: the client fails over.
	e2e.Must(t, "log", "create", "l1", "--capacity", e2e.SmallLog, "--api", "127.0.0.1:1,"+api)
	data := e2e.RandomBytes(6, 900*e2e.TestBlock)
	third1, third2 := 300*e2e.TestBlock, 600*e2e.TestBlock

	p, in := feed(t, api, "l1")
	pour(t, p, in, data[:third1], 0)
	// A replica that joins late counts only once the control plane has recorded it.
	await.Until(t, func() string { return fmt.Sprintf("replicas: %+v", c.Log("l1").Replicas) }, func() bool {
		return !slices.ContainsFunc(c.Log("l1").Replicas, func(r openapi.Replica) bool { return r.State != openapi.ReplicaPresent })
	})
	srv.Send(t, syscall.SIGKILL)
	srv.Exit(t)
	third.Send(t, syscall.SIGKILL)
	third.Exit(t)
	pour(t, p, in, data[third1:third2], third1)
	again := e2e.Start(t, nil, d3...) // can't register anywhere; its address is known to the writer
	again.Await(t, "fenced a replica")
	c.Kill("d2") // from now on nothing commits without d3
	pour(t, p, in, data[third2:], third2)
	_ = in.Close()
	if status := p.Exit(t); status != 0 {
		t.Fatalf("append: exit status %d\n%s", status, p.Stderr())
	}
	// A new writer needs d3, and d3 serves none before it is registered again.
	e2e.Start(t, nil, "server", "--listen", strings.TrimPrefix(api, "http://"),
		"--etcd-insecure", "--etcd-endpoints", etcd)
	c.AwaitState("d3", openapi.DaemonUp)
	got := []byte(e2e.Must(t, "log", "read", "l1", "--takeover", "--api", c.API))
	e2e.Compare(t, got, data)
}

// A daemon that nothing but HTTP speaks for comes up, and goes down when it
// stops renewing.
func TestLeaseOverBareHTTP(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", e2e.SmallPool)
	body := `{"pool_id":"5d3c2f4e-8f5a-4b7e-9a55-0d7f5b0c9a11","incarnation":1,"tcp_addr":"127.0.0.1","tcp_port":1,
		"capacity_bytes":1073741824,"free_bytes":1073741824,"media":"file","transports":["tcp"],"labels":{"host":"h9"},
		"replicas":[],"version":"curl","lease_ttl_seconds":5}`
	req, err := http.NewRequest(http.MethodPut, c.API+"/v1/daemons/d9", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	rsp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	answer, _ := io.ReadAll(rsp.Body)
	_ = rsp.Body.Close()
	http.DefaultClient.CloseIdleConnections()
	if rsp.StatusCode != http.StatusOK {
		t.Fatalf("register: %s: %s", rsp.Status, answer)
	}
	c.AwaitState("d9", openapi.DaemonUp)
	out := e2e.Must(t, "place", "--replicas", "4", "--capacity", "1MiB", "--api", c.API)
	if !strings.Contains(out, "d9") {
		t.Errorf("a placement on 4 of 4 daemons lacks d9:\n%s", out)
	}
	c.AwaitState("d9", openapi.DaemonDown)
}

// While a writer is live others read beside it, can't write, and take over only
// when told to; the old writer then says so and what it had committed.
func TestLiveWriterAndTakeover(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", e2e.SmallLog, "--api", c.API)
	data := e2e.RandomBytes(7, 200*e2e.TestBlock)
	p, in := feed(t, c.API, "l1")
	pour(t, p, in, data, 0)

	_, errs, status := e2e.Run(t, nil, "log", "append", "l1", "--api", c.API)
	if status != 1 || !strings.Contains(errs, "log append (process "+strconv.Itoa(p.PID())) || !strings.Contains(errs, "--takeover") {
		t.Errorf("append to a log in use: exit status %d\n%s", status, errs)
	}
	if _, errs, status = e2e.Run(t, nil, "log", "rm", "l1", "--api", c.API); status != 1 {
		t.Errorf("rm of a log in use: exit status %d\n%s", status, errs)
	}
	out, errs, status := e2e.Run(t, nil, "log", "read", "l1", "--api", c.API)
	if status != 0 || !strings.Contains(errs, "proven to be committed") {
		t.Errorf("read beside a writer: exit status %d\n%s", status, errs)
	}
	e2e.Compare(t, []byte(out), data)
	if rep, status := e2e.Verify(t, c.API, "l1"); status != 0 || !rep.Live || !rep.Agree {
		t.Errorf("verify beside a writer: exit status %d, %+v", status, rep)
	}

	e2e.Must(t, "log", "read", "l1", "--takeover", "--api", c.API)
	_, _ = in.Write(data[:e2e.TestBlock])
	_ = in.Close()
	if status := p.Exit(t); status != 1 || !strings.Contains(p.Stderr(), "taken over log l1") {
		t.Errorf("fenced append: exit status %d\n%s", status, p.Stderr())
	}
	if s := e2e.SummaryOf(t, p); s.Complete || s.Bytes != int64(len(data)) {
		t.Errorf("fenced append reports %+v, want %d bytes", s, len(data))
	}
}

// An append that is interrupted, or runs out of time, reports what is committed.
func TestInterruptedAppend(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", e2e.SmallLog, "--api", c.API)
	data := e2e.RandomBytes(8, 50*e2e.TestBlock)
	for name, end := range map[string]func(p *e2e.Process){
		"interrupted":          func(p *e2e.Process) { p.Send(t, syscall.SIGINT) },
		"--timeout has passed": func(*e2e.Process) {},
	} {
		var args []string
		if strings.HasPrefix(name, "--timeout") {
			args = []string{"--timeout", "5s"}
		}
		p, in := feed(t, c.API, "l1", args...)
		pour(t, p, in, data, 0)
		end(p)
		if status := p.Exit(t); status != 1 || !strings.Contains(p.Stderr(), name) {
			t.Errorf("%s: exit status %d\n%s", name, status, p.Stderr())
		}
		if s := e2e.SummaryOf(t, p); s.Complete || s.Records != 50 {
			t.Errorf("%s: reports %+v, want 50 records", name, s)
		}
	}
}

// With too few daemons a command waits, says for whom, and ends when told to.
func TestWaitingForDaemons(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--ttl", e2e.ShortLease.String(), "--pool-size", e2e.SmallPool)
	e2e.Must(t, "log", "create", "l1", "--capacity", "1MiB", "--api", c.API)
	p, in := feed(t, c.API, "l1")
	pour(t, p, in, e2e.RandomBytes(9, 10*e2e.TestBlock), 0)
	_ = in.Close()
	p.Exit(t)
	for _, id := range []string{"d1", "d2"} {
		c.Kill(id)
		c.AwaitState(id, openapi.DaemonDown)
	}
	for _, args := range [][]string{{"read", "l1"}, {"verify", "l1"}, {"append", "l1"}} {
		out, errs, status := e2e.Run(t, nil, append([]string{"log", "--api", c.API, "--timeout", "6s"}, args...)...)
		if status != 1 || !strings.Contains(errs, "note: log l1 needs 2 of its 3 replicas") || !strings.Contains(errs, "--timeout has passed") {
			t.Errorf("%s without a quorum: exit status %d\n%s%s", args[0], status, out, errs)
		}
	}
}

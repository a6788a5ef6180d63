package vmtest

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// endless is for a writer that goes on until it is told to end.
const endless = math.MaxUint64

// writer is a `graven log append`.
type writer struct {
	cmd    *exec.Cmd
	finish func() // ends its input

	out bytes.Buffer // to be read once it has ended

	mu        sync.Mutex
	committed uint64 // records, as it has reported
	said      strings.Builder
	moved     chan struct{} // closed and replaced with each line that it says
	ended     chan struct{}
	err       error // of the process, once it has ended
}

// append starts a writer of so many records, with a name of one letter.
func (c *cluster) append(t *testing.T, log string, name byte, records uint64, flags ...string) *writer {
	t.Helper()
	w := &writer{moved: make(chan struct{}), ended: make(chan struct{})}
	// It leaves the two emulated CPUs to those who have something to say to each other.
	args := []string{"-n", "19", "graven", "log", "append", log, "--api", c.api, "--block", "16KiB", "--progress", "json", "-o", "json"}
	w.cmd = exec.Command("nice", append(args, flags...)...)
	w.cmd.Stdout = &w.out
	in, err := w.cmd.StdinPipe()
	must(t, err)
	out, err := w.cmd.StderrPipe()
	must(t, err)
	must(t, w.cmd.Start())
	done := make(chan struct{})
	w.finish = sync.OnceFunc(func() { close(done) })
	fed := make(chan struct{})
	go func() {
		defer close(fed)
		defer in.Close()
		for n := range records {
			select {
			case <-done:
				return
			default:
			}
			if _, err := in.Write(record(name, n)); err != nil {
				return // it has ended
			}
		}
	}()
	go func() {
		w.listen(out)
		w.err = w.cmd.Wait()
		<-fed
		close(w.ended)
	}()
	t.Cleanup(func() {
		_ = w.cmd.Process.Kill()
		<-w.ended
	})
	return w
}

// listen takes in what it reports.
func (w *writer) listen(r io.Reader) {
	for lines := bufio.NewScanner(r); lines.Scan(); {
		var line struct {
			Records *uint64 `json:"committed_records"` // nil in an error
		}
		w.mu.Lock()
		if json.Unmarshal(lines.Bytes(), &line) == nil && line.Records != nil {
			w.committed = *line.Records
		} else {
			fmt.Fprintln(&w.said, lines.Text())
		}
		close(w.moved)
		w.moved = make(chan struct{})
		w.mu.Unlock()
	}
}

// records is how many it has reported as committed.
func (w *writer) records() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.committed
}

// more waits until so many more records are committed than now.
func (w *writer) more(t *testing.T, n uint64) {
	t.Helper()
	want := w.records() + n
	late := time.After(patience)
	for {
		w.mu.Lock()
		committed, moved := w.committed, w.moved
		w.mu.Unlock()
		if committed >= want {
			return
		}
		select {
		case <-moved:
		case <-w.ended:
			t.Fatalf("the append ended after %d records: %v\n%s", w.records(), w.err, w.said.String())
		case <-late:
			t.Fatalf("the append stands at %d records", w.records())
		}
	}
}

// close waits until all of its input is committed.
func (w *writer) close(t *testing.T) {
	t.Helper()
	if err := w.wait(t); err != nil {
		t.Fatalf("append: %v\n%s", err, w.said.String())
	}
}

// fenced waits until it has ended because another writer took its place.
func (w *writer) fenced(t *testing.T) {
	t.Helper()
	err := w.wait(t)
	if e, ok := errors.AsType[*exec.ExitError](err); !ok || e.ExitCode() != 1 || !strings.Contains(w.said.String(), "another writer has taken over log") {
		t.Fatalf("the append was to be fenced; it ended with: %v\n%s", err, w.said.String())
	}
}

func (w *writer) wait(t *testing.T) error {
	t.Helper()
	select {
	case <-w.ended:
		return w.err
	case <-time.After(patience):
		t.Fatalf("the append does not end after %d records", w.records())
		return os.ErrDeadlineExceeded
	}
}

// way is how a replica was written in the end.
type way struct {
	By     string `json:"written_by"`
	Reason string `json:"reason"`
}

func (w *writer) ways(t *testing.T) []way {
	t.Helper()
	var summary struct{ Replicas []way }
	must(t, json.Unmarshal(w.out.Bytes(), &summary))
	return summary.Replicas
}

func (w *writer) signal(t *testing.T, s syscall.Signal) {
	t.Helper()
	must(t, w.cmd.Process.Signal(s))
}

package releases

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// recordLoad appends records of known content to a log, with one process after the other.
type recordLoad struct {
	t        *testing.T
	api, log string
	random   *rand.Rand
	writer   *e2e.Process
	ended    chan struct{}
	acked    atomic.Int64
	sent     []string // as compareRecords expects it; complete between two processes
}

// start starts a writer, which is the given program, and feeds it until it ends.
func (l *recordLoad) start(program string) {
	l.t.Helper()
	r, in, err := os.Pipe()
	if err != nil {
		l.t.Fatal(err)
	}
	defer r.Close()
	l.writer, l.ended = e2e.StartProgram(l.t, r, program, "log", "append", l.log, "-", "--framed", "--api", l.api), make(chan struct{})
	p, ended := l.writer, l.ended
	go func() {
		defer close(ended)
		defer in.Close()
		l.feed(in)
	}()
	l.t.Cleanup(func() {
		_ = p.Signal(syscall.SIGKILL)
		<-ended
	})
}

// feed sends some records at a time, and waits until all are acknowledged or the writer has ended.
func (l *recordLoad) feed(in *os.File) {
	var contents []string
	for l.answered(len(contents)) {
		var frames []byte
		some := 1 + l.random.IntN(16)
		for range some {
			payload := fmt.Appendf(nil, "record %d of this writer, %d\n", len(contents), l.random.Uint64())
			payload = append(payload, make([]byte, l.random.IntN(200))...)
			contents = append(contents, content(payload))
			frames = append(binary.BigEndian.AppendUint32(frames, uint32(len(payload))), payload...)
		}
		if _, err := in.Write(frames); err != nil {
			<-l.writer.Done()
			break
		}
		time.Sleep(20 * time.Millisecond) // leave the machine to the other processes
	}
	lsns := l.writer.Stdout()
	for i, c := range contents {
		if len(lsns) >= 8*(i+1) {
			c = fmt.Sprint(binary.BigEndian.Uint64([]byte(lsns[8*i:])), " ", c)
		} else {
			c = "- " + c
		}
		l.sent = append(l.sent, c)
	}
}

// answered waits for the LSNs of so many records. It returns false if the writer has ended.
func (l *recordLoad) answered(n int) bool {
	for {
		l.writer.Mu.Lock()
		got, grown := l.writer.Out.Len()/8, l.writer.Grown
		l.writer.Mu.Unlock()
		l.acked.Store(int64(len(l.sent) + got))
		if got >= n {
			return true
		}
		select {
		case <-grown:
		case <-l.writer.Done():
			return false
		}
	}
}

// more returns when some more records are acknowledged.
func (l *recordLoad) more() {
	l.t.Helper()
	want := l.acked.Load() + 50
	await.Until(l.t, func() string { return "log " + l.log + " does not go on: " + l.writer.Stderr() }, func() bool {
		l.alive()
		return l.acked.Load() >= want
	})
}

func (l *recordLoad) alive() {
	l.t.Helper()
	select {
	case <-l.writer.Done():
		l.t.Fatalf("the writer of log %s has ended: %s", l.log, l.writer.Stderr())
	default:
	}
}

// stop interrupts the writer, as an upgrade does.
func (l *recordLoad) stop() {
	l.t.Helper()
	l.alive()
	l.writer.Send(l.t, syscall.SIGTERM)
	l.writer.Exit(l.t)
	<-l.ended
	if !strings.Contains(l.writer.Stderr(), "interrupted") {
		l.t.Fatalf("the writer of log %s: %s", l.log, l.writer.Stderr())
	}
}

package ui

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/gravenio/graven/internal/fault"
)

// NewLogger returns a logger that writes lines of text, from this level on.
func NewLogger(w io.Writer, level string) (*slog.Logger, error) {
	var l slog.Level
	if strings.EqualFold(level, "warning") {
		level = "warn"
	}
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, fault.Invalidf("--log-level is %q: must be debug, info, warn or error", level)
	}
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: l})), nil
}

const (
	queuedLines  = 1024        // that wait for the reader
	flushTimeout = time.Second // how long the end of the process waits for the reader
)

// logQueue is a buffer between a server and the reader of its log, such as a journal that restarts
// or a pager. A slow reader does not block the process: when the buffer is full, lines are dropped
// and counted.
type logQueue struct {
	to    io.Writer
	lines chan []byte
	lost  atomic.Int64
	stop  chan struct{}
	done  chan struct{}
}

func newLogQueue(to io.Writer) *logQueue {
	q := &logQueue{to: to, lines: make(chan []byte, queuedLines), stop: make(chan struct{}), done: make(chan struct{})}
	go q.run()
	return q
}

// Write queues one line, or drops it. It never waits.
func (q *logQueue) Write(b []byte) (int, error) {
	select {
	case q.lines <- bytes.Clone(b):
	default:
		q.lost.Add(1)
	}
	return len(b), nil
}

func (q *logQueue) run() {
	defer close(q.done)
	for {
		select {
		case b := <-q.lines:
			q.pass(b)
		case <-q.stop:
			for {
				select {
				case b := <-q.lines:
					q.pass(b)
				default:
					return
				}
			}
		}
	}
}

// pass writes a line. It ignores errors, since there is no other place to report them.
func (q *logQueue) pass(b []byte) {
	_, _ = q.to.Write(b)
	if n := q.lost.Swap(0); n > 0 {
		_, _ = fmt.Fprintf(q.to, "time=%s level=WARN msg=\"log lines were dropped, because the reader of the log was too slow\" lines=%d\n", time.Now().Format(time.RFC3339), n)
	}
}

// end writes the queued lines, if the reader takes them in time.
func (q *logQueue) end() {
	close(q.stop)
	t := time.NewTimer(flushTimeout)
	defer t.Stop()
	select {
	case <-q.done:
	case <-t.C:
	}
}

// surviveBrokenPipe lets a server go on when its log is no longer read. Otherwise, writing to a broken
// pipe would kill it.
func (a *App) surviveBrokenPipe() {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	a.log = newLogQueue(a.Err)
}

// LogTo returns the destination of log lines and of the last error.
func (a *App) LogTo() io.Writer {
	if a.log == nil {
		return a.Err
	}
	return a.log
}

func (a *App) endLog() {
	if a.log != nil {
		a.log.end()
	}
}

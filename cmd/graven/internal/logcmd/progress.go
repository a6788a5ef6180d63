package logcmd

import (
	"encoding/json"
	"io"
	"sync"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/words"
)

// Values of --progress.
const (
	ProgressAuto = "auto" // a bar on a terminal, else nothing
	ProgressBar  = "bar"
	ProgressJSON = "json"
	ProgressNone = "none"
)

// barDelay is how long an append runs before it gets a bar.
const barDelay = time.Second

// progress shows what a pump has committed while it runs.
type progress struct {
	p     *pump
	out   io.Writer
	total int64 // bytes to come, or -1
	done  chan struct{}
	ended sync.WaitGroup

	mu    sync.Mutex
	shown ui.Bar
}

// newProgress begins to show progress on standard error; stop ends it.
func newProgress(a *ui.App, how string, total int64, p *pump) *progress {
	s := &progress{p: p, out: a.Err, shown: ui.Bar{App: a}, total: total, done: make(chan struct{})}
	if how == ProgressAuto && ui.IsTerminal(a.Err) {
		how = ProgressBar
	}
	switch how {
	case ProgressBar:
		s.ended.Go(s.bar)
	case ProgressJSON:
		s.ended.Go(s.lines)
		return s // its lines have the number of complete replicas
	}
	s.ended.Go(func() { watchReplicas(p.w, s.done, s.note) })
	return s
}

// note writes a line, above the bar if there is one.
func (s *progress) note(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shown.Note("note: " + text)
}

// stop shows the final state. It returns when all output is written.
func (s *progress) stop() {
	close(s.done)
	s.ended.Wait()
	s.shown.End()
}

// ProgressLine is one line of --progress json.
type ProgressLine struct {
	Records   int64  `json:"committed_records"`
	Bytes     int64  `json:"committed_bytes"`
	CommitLSN uint64 `json:"commit_lsn"`
	Copies    int    `json:"copies"` // replicas that have all records of the line before
}

// lines writes a line each time that more is committed.
func (s *progress) lines() {
	enc := json.NewEncoder(s.out)
	var last ProgressLine
	write := func() {
		var l ProgressLine
		l.Records, l.Bytes, l.CommitLSN = s.p.committed()
		lacking, members := s.p.w.Lacking(last.CommitLSN)
		l.Copies = members - len(lacking)
		if l.Records > last.Records {
			_ = enc.Encode(l) // the append goes on if its progress is no longer read
			last = l
		}
	}
	for {
		select {
		case <-s.p.wake:
			write()
		case <-s.done:
			write()
			return
		}
	}
}

// bar draws a bar after barDelay.
func (s *progress) bar() {
	select {
	case <-time.After(barDelay):
	case <-s.done:
		return
	}
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for running := true; running; {
		select {
		case <-tick.C:
		case <-s.done:
			running = false
		}
		s.draw()
	}
}

func (s *progress) draw() {
	_, done, _ := s.p.committed()
	text := "committed " + words.Size(done)
	if s.total >= 0 {
		text += " of " + words.Size(s.total)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shown.Bytes(text, done, max(0, s.total-done))
}

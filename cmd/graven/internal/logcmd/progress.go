package logcmd

import (
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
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

	mu   sync.Mutex
	bars *mpb.Progress // while there is a bar
}

// newProgress begins to show progress on out; stop ends it.
func newProgress(out io.Writer, how string, total int64, p *pump) *progress {
	s := &progress{p: p, out: out, total: total, done: make(chan struct{})}
	if how == ProgressAuto && ui.IsTerminal(out) {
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
	if s.bars != nil {
		_, _ = fmt.Fprintln(s.bars, "note: "+text) // not part of the result
		return
	}
	ui.Note(s.out, "note: %s", text)
}

func (s *progress) setBars(bars *mpb.Progress) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bars = bars
}

// stop shows the final state. It returns when all output is written.
func (s *progress) stop() {
	close(s.done)
	s.ended.Wait()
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
	bars := mpb.New(mpb.WithOutput(s.out), mpb.WithWidth(64), mpb.WithAutoRefresh())
	s.setBars(bars)
	defer s.setBars(nil)
	bar := s.add(bars)
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for running := true; running; {
		select {
		case <-tick.C:
		case <-s.done:
			running = false
		}
		_, bytes, _ := s.p.committed()
		bar.SetCurrent(bytes)
	}
	_, bytes, _ := s.p.committed()
	if s.total < 0 || bytes == s.total {
		bar.SetTotal(bytes, true)
	} else {
		bar.Abort(false)
	}
	bars.Wait()
}

func (s *progress) add(bars *mpb.Progress) *mpb.Bar {
	began := s.p.started
	speed := decor.NewAverageSpeed(decor.SizeB1024(0), "% .1f", began)
	if s.total < 0 {
		return bars.New(0, mpb.NopStyle(),
			mpb.PrependDecorators(decor.Name("committed "), decor.CurrentKibiByte("% .1f")),
			mpb.AppendDecorators(decor.Name("  "), speed, decor.Name("  in "), decor.NewElapsed(decor.ET_STYLE_GO, began)))
	}
	return bars.AddBar(s.total,
		mpb.PrependDecorators(decor.Name("committed "), decor.CountersKibiByte("% .1f of % .1f")),
		mpb.AppendDecorators(decor.Percentage(decor.WCSyncSpace), decor.Name("  "), speed, decor.Name("  "),
			decor.OnComplete(decor.NewAverageETA(decor.ET_STYLE_GO, began, nil), "done")))
}

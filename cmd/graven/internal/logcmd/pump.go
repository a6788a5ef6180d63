package logcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/bench"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog"
)

// pump appends a stream to a log. One goroutine reads blocks, a second submits them, and a third
// receives the commits in the order of the records.
type pump struct {
	w     *replog.Writer
	depth int
	block int
	trim  bool
	// framed keeps the boundaries of the input's records, and answers gets their LSNs; see frames.go.
	framed  bool
	answers *lsnAnswers
	wake    wait.Signal // has one element after more was committed
	steps   trimSteps

	mu      sync.Mutex
	started time.Time
	records int64
	bytes   int64 // of payload
	commit  uint64
	elapsed time.Duration
	latency bench.Histogram
}

func newPump(w *replog.Writer, depth, block int, trim bool) *pump {
	p := &pump{
		w: w, depth: depth, block: block, trim: trim, wake: wait.NewSignal(), started: time.Now(),
		commit: w.Commit(),
	}
	p.steps.last = w.TrimLSN()
	p.steps.mark(w.Commit(), 1)
	return p
}

// flight is a record in flight: submitted and not yet committed.
type flight struct {
	ticket *replog.Ticket
	begun  time.Time
	bytes  int
}

// block is a part of the input. The last block may be short, and has the error that ended the
// input, such as io.EOF.
type block struct {
	data   []byte
	record bool // data is a record, which may be empty
	err    error
}

// run returns nil when the whole input is committed. If it fails, the records that it has counted
// are committed.
func (p *pump) run(ctx context.Context, in io.Reader) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	blocks, spare := make(chan block), make(chan []byte, 2)
	spare <- make([]byte, p.block)
	spare <- make([]byte, p.block)
	go p.read(ctx, in, blocks, spare) // may stay in a read that never returns

	flights := make(chan flight, p.depth)
	slots := make(chan struct{}, p.depth)
	landed := make(chan error, 1)
	go func() {
		err := p.collect(ctx, flights, slots)
		if err != nil {
			cancel(err)
		}
		landed <- err
	}()
	err := p.submit(ctx, blocks, spare, flights, slots)
	close(flights)
	landErr := <-landed
	p.mu.Lock()
	p.elapsed = time.Since(p.started)
	p.mu.Unlock()
	if landErr != nil {
		return landErr
	}
	return err
}

// read cuts the input into blocks until it ends or fails.
func (p *pump) read(ctx context.Context, in io.Reader, out chan<- block, spare <-chan []byte) {
	next := func(buf []byte) block {
		n, err := io.ReadFull(in, buf)
		if errors.Is(err, io.ErrUnexpectedEOF) {
			err = io.EOF
		}
		return block{data: buf[:n], record: n > 0, err: err}
	}
	if p.framed {
		frames := &frameReader{in: bufio.NewReaderSize(in, 256<<10), most: p.block}
		next = func(buf []byte) block {
			data, err := frames.next(buf)
			return block{data: data, record: err == nil, err: err}
		}
	}
	for {
		var buf []byte
		select {
		case buf = <-spare:
		case <-ctx.Done():
			return
		}
		b := next(buf)
		select {
		case out <- b:
		case <-ctx.Done():
			return
		}
		if b.err != nil {
			return
		}
	}
}

// submit submits blocks until the input ends.
func (p *pump) submit(ctx context.Context, blocks <-chan block, spare chan<- []byte, flights chan<- flight, slots chan<- struct{}) error {
	for {
		var b block
		select {
		case b = <-blocks:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if b.record {
			select {
			case slots <- struct{}{}:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			if err := p.makeRoom(0); err != nil {
				return err
			}
			begun := time.Now()
			t, err := p.w.Submit(ctx, format.Record{Payload: b.data})
			if err != nil {
				return err
			}
			flights <- flight{ticket: t, begun: begun, bytes: len(b.data)}
			spare <- b.data[:cap(b.data)] // Submit has copied it
		}
		switch {
		case b.err == io.EOF: //nolint:errorlint // read does not wrap io.EOF
			return nil
		case b.err != nil:
			return fmt.Errorf("read the input: %w", b.err)
		}
	}
}

// collect receives the commits. After ctx has ended, it still counts the commits that have arrived.
func (p *pump) collect(ctx context.Context, flights <-chan flight, slots <-chan struct{}) error {
	for {
		if len(flights) == 0 {
			if err := p.answers.flush(); err != nil {
				return err
			}
		}
		f, ok := <-flights
		if !ok {
			return nil
		}
		if done, _ := f.ticket.Finished(); !done {
			if err := p.answers.flush(); err != nil {
				return err
			}
		}
		err := f.ticket.Wait(ctx)
		if done, _ := f.ticket.Finished(); !done {
			return context.Cause(ctx)
		}
		if err != nil {
			return err
		}
		p.count(f)
		if err := p.answers.add(f.ticket.LSN); err != nil {
			return err
		}
		<-slots
		if err := p.makeRoom(f.ticket.End); err != nil {
			return err
		}
	}
}

func (p *pump) count(f flight) {
	took := time.Since(f.begun)
	commit := p.w.Commit()
	p.mu.Lock()
	p.records++
	p.bytes += int64(f.bytes)
	p.commit = commit
	p.latency.Add(took)
	p.mu.Unlock()
	p.wake.Notify()
}

// makeRoom trims in steps while less than a quarter of the ring is free, or less than the largest
// record could need with the pad at the ring's end. All records below end, a record boundary, are
// committed. Both submit and collect call makeRoom: submit may find a full log with no record in
// flight, and collect must trim while submit waits for space.
func (p *pump) makeRoom(end uint64) error {
	if !p.trim {
		return nil
	}
	capacity := p.w.Grant().Capacity
	p.mu.Lock()
	defer p.mu.Unlock()
	p.steps.mark(end, capacity/8)
	for p.w.Free() < max(capacity/4, 2*format.RecordSize(p.block)) {
		to, ok := p.steps.next()
		if !ok {
			return nil // wait until the records in flight are committed
		}
		if err := p.w.Trim(to); err != nil {
			return err
		}
	}
	return nil
}

// trimSteps has record boundaries for trims, so that a trim removes no more than necessary. There
// are at most as many as steps fit into the ring.
type trimSteps struct {
	last  uint64 // the newest boundary
	marks []uint64
}

// mark adds a boundary that is at least step bytes after the last one.
func (s *trimSteps) mark(lsn, step uint64) {
	if lsn >= s.last+step {
		s.last, s.marks = lsn, append(s.marks, lsn)
	}
}

// next removes and returns the oldest boundary.
func (s *trimSteps) next() (uint64, bool) {
	if len(s.marks) == 0 {
		return 0, false
	}
	lsn := s.marks[0]
	s.marks = s.marks[1:]
	return lsn, true
}

// committed returns what is committed so far.
func (p *pump) committed() (records, bytes int64, commit uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.records, p.bytes, p.commit
}

// AppendSummary is the result of `log append`. Latencies are from submit to
// commit, of the records that were committed.
type AppendSummary struct {
	Log              string  `json:"name"`
	Complete         bool    `json:"complete"`
	Records          int64   `json:"records"`
	Bytes            int64   `json:"bytes"`
	CommitLSN        uint64  `json:"commit_lsn"`
	TrimLSN          uint64  `json:"trim_lsn"`
	Seconds          float64 `json:"seconds"`
	BytesPerSecond   float64 `json:"bytes_per_second"`
	RecordsPerSecond float64 `json:"records_per_second"`
	P50Seconds       float64 `json:"p50_seconds"`
	P99Seconds       float64 `json:"p99_seconds"`
	P999Seconds      float64 `json:"p999_seconds"`
	MaxSeconds       float64 `json:"max_seconds"`

	Copies   int              `json:"copies"` // replicas that have all committed records; 0 after the writer was fenced
	Replicas []writtenReplica `json:"replicas"`
	Latency  *appendLatency   `json:"latency,omitempty"` // with --verbose

	lacking string // why the other replicas are incomplete
}

func (p *pump) summary(name string, complete bool) AppendSummary {
	trim, written := p.w.TrimLSN(), writtenReplicas(p.w.Routes())
	lacking, members := p.w.Lacking(p.w.Commit())
	p.mu.Lock()
	defer p.mu.Unlock()
	s := AppendSummary{
		Log: name, Complete: complete, Records: p.records, Bytes: p.bytes, CommitLSN: p.commit, TrimLSN: trim,
		Seconds:     p.elapsed.Seconds(),
		P50Seconds:  p.latency.Quantile(0.50).Seconds(),
		P99Seconds:  p.latency.Quantile(0.99).Seconds(),
		P999Seconds: p.latency.Quantile(0.999).Seconds(),
		MaxSeconds:  p.latency.Max().Seconds(),
		Copies:      members - len(lacking),
		Replicas:    written,
		lacking:     lackingText(lacking, members),
	}
	if s.Seconds > 0 {
		s.BytesPerSecond, s.RecordsPerSecond = float64(s.Bytes)/s.Seconds, float64(s.Records)/s.Seconds
	}
	return s
}

func (s *AppendSummary) rows(t *ui.Table) {
	what := "committed"
	if !s.Complete {
		what = "committed before it stopped"
	}
	t.Row(what, fmt.Sprintf("%d records, %s (%d bytes)", s.Records, words.Size(s.Bytes), s.Bytes))
	t.Row("commit LSN", s.CommitLSN)
	if s.TrimLSN > 0 {
		t.Row("trim LSN", s.TrimLSN)
	}
	t.Row("rate", fmt.Sprintf("%s/s, %.0f records/s, in %v", words.Size(int64(s.BytesPerSecond)), s.RecordsPerSecond, ui.RoundDuration(ui.Seconds(s.Seconds))))
	t.Row("latency", fmt.Sprintf("p50 %v, p99 %v, p99.9 %v, max %v", ui.SecondsText(s.P50Seconds), ui.SecondsText(s.P99Seconds), ui.SecondsText(s.P999Seconds), ui.SecondsText(s.MaxSeconds)))
	if s.lacking != "" {
		t.Row("replicas", s.lacking)
	}
	writtenRows(t, s.Replicas)
	if s.Latency != nil {
		s.Latency.rows(t)
	}
}

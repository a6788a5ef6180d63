package pmemlog_test

import (
	"bytes"
	"testing"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
)

// uncached is a file of whose ring the system has only the page that was written last.
type uncached struct {
	bytes  []byte
	cached int64
	reads  int // of pages, because only a part was written
}

func (m *uncached) ReadAt(p []byte, off int64) error { copy(p, m.bytes[off:]); return nil }
func (m *uncached) Sync() error                      { return nil }
func (m *uncached) Size() int64                      { return int64(len(m.bytes)) }
func (m *uncached) Kind() pmemlog.Kind               { return pmemlog.KindFile }
func (m *uncached) Close() error                     { return nil }

func (m *uncached) WriteAt(p []byte, off int64) error {
	copy(m.bytes[off:], p)
	end := off + int64(len(p))
	for page := off / 4096; off >= ringStart && page*4096 < end; page++ {
		if page != m.cached && (off > page*4096 || end < (page+1)*4096) {
			m.reads++
		}
		m.cached = page
	}
	return nil
}

func newUncached(t *testing.T, capacity uint64) (*uncached, *pmemlog.Replica) {
	t.Helper()
	m := &uncached{bytes: make([]byte, 2*capacity)}
	p := get[*pmemlog.Pool](t)(pmemlog.Format(m, formatOptions()))
	t.Cleanup(func() { _ = p.Close() })
	r := get[*pmemlog.Replica](t)(p.Create(spec(1, capacity)))
	m.reads = 0
	return m, r
}

func TestAppendsReadNoPage(t *testing.T) {
	t.Parallel()
	m, r := newUncached(t, 1<<20)
	w := openWriter(t, r, 1)
	for range 40 { // several laps
		for _, n := range []int{4096, 1, 4032, 100, 32<<10 - 64, 32 << 10, 70_000} {
			w.append(n)
		}
		w.flush()
		w.trim = w.point()
		must(t, w.s.Trim(w.trim))
	}
	if m.reads > 0 {
		t.Errorf("the system has read %d pages", m.reads)
	}
}

// The last page of a full ring also has its oldest records.
func TestZeroesSpareTheOldestRecords(t *testing.T) {
	t.Parallel()
	_, r := newUncached(t, 1<<20)
	w := openWriter(t, r, 1)
	w.append(8192 + 1000)
	w.trim = w.point()
	w.flush()
	must(t, w.s.Trim(w.trim))
	for w.room(4096) {
		w.append(4096)
	}
	w.append(int(w.trim.LSN+1<<20-w.chain.LSN) - 3*format.HeaderSize) // it ends just before them
	w.flush()
	if got := openWriter(t, r, 2).chain.LSN; got != w.chain.LSN {
		t.Errorf("the log ends at LSN %d, want %d", got, w.chain.LSN)
	}
}

// A writer that sends records again has not lost those behind them if it gets no further.
func TestZeroesSpareRecordsThatAreRewritten(t *testing.T) {
	t.Parallel()
	m, r := newUncached(t, 1<<20)
	w := openWriter(t, r, 1)
	from, first := w.encode(5000)
	must(t, w.s.Write(from, first))
	w.append(5000)
	w.flush()
	before := bytes.Clone(m.bytes[ringStart:])
	get[format.Report](t)(w.s.Fence(w.term))
	must(t, w.s.Align(from))
	must(t, w.s.Write(from, first))
	if !bytes.Equal(m.bytes[ringStart:], before) {
		t.Error("the ring has changed")
	}
}

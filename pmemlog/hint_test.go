package pmemlog_test

import (
	"testing"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/pmemtest"
)

// hinting returns a replica with a ring of 8 MiB, on which the watermark may lag as far as
// on any larger one.
func hinting(t *testing.T, kind pmemlog.Kind) (*pmemtest.Medium, *writer) {
	t.Helper()
	m := pmemtest.New(16<<20, pmemtest.Options{Kind: kind})
	p := get[*pmemlog.Pool](t)(pmemlog.Format(m, formatOptions()))
	t.Cleanup(func() { _ = p.Close() })
	return m, openWriter(t, get[*pmemlog.Replica](t)(p.Create(spec(1, 8<<20))), 1)
}

func kinds() []pmemlog.Kind { return []pmemlog.Kind{pmemlog.KindFile, pmemlog.KindPmem} }

// TestHintFallsBehind: after appends the watermark lags by less than 256 KiB of
// acknowledged records. The test checks the persistent watermark, after a power cut.
func TestHintFallsBehind(t *testing.T) {
	skipShort(t)
	const lag, record, appends = 256 << 10, 4 << 10, 800
	for _, kind := range kinds() {
		m, w := hinting(t, kind)
		moved, last := 0, hintOnMedia(t, m).LSN
		for range appends {
			before := w.chain.LSN
			w.appendNow(record - 64)
			hint := hintOnMedia(t, m).LSN
			if hint > before || before >= hint+lag {
				t.Fatalf("%s: after an append at %d the persistent hint is %d: must be less than %d before that, and not beyond", kind, before, hint, lag)
			}
			if hint != last {
				moved++
			}
			last = hint
		}
		if most := appends*record/lag + 1; moved < most/2 || moved > most {
			t.Errorf("%s: the hint moved %d times in %d appends, want at most %d", kind, moved, appends, most)
		}
		must(t, w.s.Replica().PersistHint())
		if hint := hintOnMedia(t, m).LSN; hint != w.chain.LSN {
			t.Errorf("%s: the hint is %d behind PersistHint, the tail is %d", kind, hint, w.chain.LSN)
		}
	}
}

// TestHintNext: only the next flush persists the watermark.
func TestHintNext(t *testing.T) {
	t.Parallel()
	for _, kind := range kinds() {
		m, w := hinting(t, kind)
		for range 3 {
			w.appendNow(100)
			w.appendNow(100)
			w.appendNow(100)
			acked := w.chain.LSN
			w.s.Replica().HintNext()
			w.appendNow(100)
			w.appendNow(100)
			if hint := hintOnMedia(t, m).LSN; hint != acked {
				t.Errorf("%s: the persistent hint is %d, want %d, as the append that was told to has brought it", kind, hint, acked)
			}
		}
	}
}

// TestHintLineFollowsEachHeader: a hint line names its header, and so reveals if that
// header is lost. Therefore the first append after a header write that has something to
// persist writes one.
func TestHintLineFollowsEachHeader(t *testing.T) {
	t.Parallel()
	for _, kind := range kinds() {
		m, w := hinting(t, kind)
		for range 5 {
			w.appendNow(100)
			must(t, w.s.Trim(w.point())) // writes a header
			w.appendNow(100)
			acked := w.chain.LSN
			w.appendNow(100)
			if hint := hintOnMedia(t, m).LSN; hint != acked {
				t.Errorf("%s: the persistent hint is %d, want %d, as the second append behind a header brings it", kind, hint, acked)
			}
		}
	}
}

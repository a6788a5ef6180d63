package replog

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/gravenio/graven/pmemlog/format"
)

const releasedRing = 16<<20 + 4096 // its end is no multiple of releaseStep

// appendMiB appends records of about 64 KiB without zeroes, and returns the LSN of the first.
func appendMiB(t *testing.T, w *Writer, mib int) (first uint64) {
	t.Helper()
	for i := range 16 * mib {
		lsn, err := w.Append(testContext(t), format.Record{Payload: bytes.Repeat([]byte{7}, 64<<10)})
		if err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			first = lsn
		}
	}
	return first
}

func trimAndRelease(t *testing.T, w *Writer, lsn, most uint64) {
	t.Helper()
	if err := w.Trim(lsn); err != nil {
		t.Fatal(err)
	}
	w.Release(most)
}

func wantReadable(t *testing.T, w *Writer) {
	t.Helper()
	if end, err := w.Read(w.TrimLSN(), func(format.Header, []byte) error { return nil }); err != nil || end != w.Commit() {
		t.Fatalf("the log ends at LSN %d of %d: %v", end, w.Commit(), err)
	}
}

func TestRelease(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{capacity: releasedRing})
	w := c.open(OpenRequest{})
	for range 5 { // several laps
		old, kept := appendMiB(t, w, 9), appendMiB(t, w, 1)
		settle(t, w)
		trimAndRelease(t, w, kept, releasedRing)
		if err := w.ReadAt(make([]byte, 1), old, 0); !errors.Is(err, ErrOverwritten) || w.Held() > w.Tail()-kept+releaseStep {
			t.Fatalf("%d bytes are held; a released record: %v", w.Held(), err)
		}
		if b := w.mirror.At(old+4<<20, 1); b[0] != 0 {
			t.Fatal("the memory was not released")
		}
		wantReadable(t, w)
	}
}

// The audit of the test's sessions notices if a record changes while it is being sent.
func TestReleaseWithAReplicaBehind(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{capacity: releasedRing, proxied: true})
	w := c.open(OpenRequest{})
	settle(t, w)
	c.proxies[2].Hold(true)
	first, kept := appendMiB(t, w, 9), appendMiB(t, w, 1)
	trimAndRelease(t, w, kept, releasedRing)
	if err := w.ReadAt(make([]byte, 1), first, 0); err != nil {
		t.Errorf("a record that a replica lacks: %v", err)
	}
	w.Release(1 << 20)
	if w.Held() > w.Tail()-kept+releaseStep {
		t.Errorf("%d bytes are held for a replica that is too far behind", w.Held())
	}
	c.proxies[2].Hold(false)
	appendMiB(t, w, 1)
	settle(t, w)
}

func TestRegisteredMirrorIsNotReleased(t *testing.T) {
	t.Parallel()
	w := newCluster(t, setup{capacity: releasedRing}).open(OpenRequest{})
	first, kept := appendMiB(t, w, 5), appendMiB(t, w, 1)
	settle(t, w)
	if _, err := w.memory.Attach("card", func([]byte) (io.Closer, error) { return io.NopCloser(nil), nil }); err != nil {
		t.Fatal(err)
	}
	trimAndRelease(t, w, kept, 0)
	if w.memory.Release(0, releaseStep) || w.mirror.At(first+format.HeaderSize, 1)[0] != 7 || w.Held() != releasedRing {
		t.Errorf("the card has other pages than the writer; %d bytes are held", w.Held())
	}
}

func TestShortLog(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{capacity: 48 << 20})
	short := func(o *Options) { o.Short, o.room = true, func() uint64 { return shortReserve + 4<<20 } }
	w := c.open(OpenRequest{}, short)
	var none *MemoryError
	if _, err := w.memory.Attach("card", nil); !errors.As(err, &none) {
		t.Errorf("a card would take all of the ring: %v", err)
	}
	appendMiB(t, w, 3)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	w = c.open(OpenRequest{}, short)
	wantReadable(t, w)
	appendMiB(t, w, 3)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	o := c.options()
	short(&o)
	if _, err := Open(testContext(t), c, OpenRequest{Log: c.log.Name}, o); !errors.As(err, &none) || none.Capacity != w.Tail() {
		t.Errorf("a log that is longer than the memory: %v", err)
	}
	wantReadable(t, c.open(OpenRequest{}))
}

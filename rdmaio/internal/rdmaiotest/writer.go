package rdmaiotest

import (
	"testing"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
)

const (
	ringSize = 1 << 20
	bigRing  = 8 << 20 // for records and reads of several MiB
)

// bed is a replica and a link to it.
type bed struct {
	*testing.T
	transport string
	host      *Replica
	link      Link
}

func newBed(t *testing.T, p Provider, host *Replica) *bed {
	t.Helper()
	return &bed{T: t, transport: p.Transport, host: host, link: p.Serve(t, host, 0)}
}

// helloOf returns the Hello of a writer with this mirror in an epoch.
func helloOf(m *Mirror, epoch uint64) rdmaio.Hello {
	return rdmaio.Hello{
		Cluster: format.ID{1}, Log: format.ID{2}, Replica: format.ID{3},
		Term: format.Term{Epoch: epoch, Nonce: epoch + 1000}, Capacity: m.Ring.Capacity(), Create: true, Grant: "signed",
		Mirror: m.Memory,
	}
}

// writer is a session with its mirror and its callbacks.
type writer struct {
	rdmaio.Session
	*Recorder
	t       *testing.T
	mirror  *Mirror
	welcome rdmaio.Welcome
	settled uint64 // all below it was reported persistent
	trimmed uint64
}

// dial opens a session without a fence.
func (b *bed) dial(m *Mirror, h rdmaio.Hello) *writer {
	b.Helper()
	return b.dialWith(NewRecorder(b), m, h)
}

func (b *bed) dialWith(r *Recorder, m *Mirror, h rdmaio.Hello) *writer {
	b.Helper()
	w := &writer{Recorder: r, t: b.T, mirror: m}
	var err error
	if w.Session, w.welcome, err = b.link.Dial(b.Context(), h, r.Events()); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(w.close)
	return w
}

// reader opens a read-only session, which no fence ends.
func (b *bed) reader(m *Mirror) *writer {
	b.Helper()
	h := helloOf(m, 0)
	h.ReadOnly, h.Term, h.Mirror = true, format.Term{}, nil
	return b.dial(m, h)
}

// open opens a session, fences the replica and checks the transport.
func (b *bed) open(epoch uint64) *writer {
	b.Helper()
	m := NewMirror(b, b.host.ring.Capacity())
	w := b.dial(m, helloOf(m, epoch))
	b.fence(w)
	return w
}

func (b *bed) fence(w *writer) format.Report {
	b.Helper()
	report, err := w.Fence(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	route := rdmaio.Route{Transport: "tcp"}
	if r, ok := w.Session.(rdmaio.Routed); ok {
		route = r.Route()
	}
	if route.Transport != b.transport {
		b.Fatalf("posts go by %s, must go by %s: %v", route.Transport, b.transport, route.Why)
	}
	return report
}

// close closes the session. It may be called again.
func (w *writer) close() {
	w.t.Helper()
	if err := w.Close(); err != nil {
		w.t.Errorf("Close: %v", err)
	}
	w.Closed()
}

// post appends a record and posts it. If the ring is full, it first trims everything. It
// overwrites the slice of segments at once, as callers may.
func (w *writer) post(payload int) error {
	withPad := 2 * format.RecordSize(payload)
	if w.mirror.Tail()+withPad > w.trimmed+w.mirror.Ring.Capacity() {
		if err := w.settle(); err != nil {
			return err
		}
		at := w.mirror.End()
		if err := w.Trim(w.t.Context(), at); err != nil {
			return err
		}
		w.trimmed = at.LSN
	}
	lsn, segments := w.mirror.Add(payload)
	err := w.Post(lsn, segments)
	clear(segments)
	return err
}

// append posts a record and fails the test on an error.
func (w *writer) append(payload int) {
	w.t.Helper()
	if err := w.post(payload); err != nil {
		w.t.Fatalf("post: %v", err)
	}
}

// settle waits until everything has been reported persistent. It returns an error if the
// session ends first.
func (w *writer) settle() error {
	w.t.Helper()
	tail := w.mirror.Tail()
	if w.settled >= tail {
		return nil
	}
	at, err := w.await(tail)
	if err != nil {
		return err
	}
	if at > tail {
		w.t.Errorf("%d was reported persistent, and %d was posted", at, tail)
	}
	w.settled = tail
	return nil
}

// flushed waits until everything has been reported persistent.
func (w *writer) flushed() {
	w.t.Helper()
	if err := w.settle(); err != nil {
		w.t.Fatalf("the session ended before all was persistent: %v", err)
	}
}

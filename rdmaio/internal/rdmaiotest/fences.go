package rdmaiotest

import (
	"bytes"
	"errors"
	"testing"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
)

// A fence with a lower term than the promised one is refused. Any other ends all older sessions
// that are not read-only.
func fence(t *testing.T, p Provider) {
	host := NewReplica(t, ringSize)
	b := newBed(t, p, host)
	first := b.open(2)
	reader := b.reader(first.mirror)
	first.append(1000)
	first.flushed()
	for _, term := range []format.Term{{Epoch: 1, Nonce: 1001}, {Epoch: 2, Nonce: 7}} {
		h := helloOf(first.mirror, 0)
		h.Term = term
		low := b.dial(first.mirror, h)
		var refusal *rdmaio.Error
		promised := format.Term{Epoch: 2, Nonce: 1002}
		if _, err := low.Fence(t.Context()); !errors.As(err, &refusal) || !errors.Is(err, rdmaio.ErrFenced) || refusal.Fenced != promised {
			t.Errorf("a fence of %v: %v, want %v that names %v", term, err, rdmaio.ErrFenced, promised)
		}
	}
	if _, err := first.Info(t.Context()); err != nil {
		t.Errorf("a fence that was refused has ended the session: %v", err)
	}
	again := b.dial(first.mirror, helloOf(first.mirror, 2))
	if report := b.fence(again); report.Tail != first.mirror.Tail() || report.Records != 1 {
		t.Errorf("the fence reports %+v, want a tail of %d", report, first.mirror.Tail())
	}
	if err := first.End(); !errors.Is(err, rdmaio.ErrSessionEnded) {
		t.Errorf("the older session ended with %v, want %v", err, rdmaio.ErrSessionEnded)
	}
	if err := first.Post(first.mirror.Tail(), nil); !errors.Is(err, rdmaio.ErrSessionEnded) {
		t.Errorf("Post of the older session: %v, want %v", err, rdmaio.ErrSessionEnded)
	}
	if _, err := reader.Info(t.Context()); err != nil {
		t.Errorf("the fence has ended a session that only reads: %v", err)
	}
	again.append(500)
	again.flushed()
	host.Holds(first.mirror.Ring, first.mirror.Tail())
}

// After a fence has returned, the older writer changes nothing any more, although it was
// posting at the time. Everything that was reported persistent to it is there.
func fenceBesidePosts(t *testing.T, p Provider) {
	host := NewReplica(t, ringSize)
	b := newBed(t, p, host)
	old := b.open(1)
	ended := make(chan error, 1)
	go func() {
		var err error
		for err == nil {
			err = old.post(3000)
		}
		ended <- err
	}()
	host.AwaitTail(3 * ringSize)
	m := NewMirror(t, ringSize)
	w := b.dial(m, helloOf(m, 2))
	report := b.fence(w)
	then := host.Ring()
	if err := wait(t, "the older writer can't post", ended); !errors.Is(err, rdmaio.ErrSessionEnded) {
		t.Errorf("the older writer was refused with %v, want %v", err, rdmaio.ErrSessionEnded)
	}
	if err := old.End(); !errors.Is(err, rdmaio.ErrSessionEnded) {
		t.Errorf("the older session ended with %v, want %v", err, rdmaio.ErrSessionEnded)
	}
	old.close()
	if !bytes.Equal(host.Ring(), then) {
		t.Error("the ring went on changing after the fence")
	}
	if report.Tail < old.settled {
		t.Errorf("the fence found records up to %d, and %d was reported persistent", report.Tail, old.settled)
	}
	if err := w.Reset(t.Context(), format.TrimPoint{}); err != nil {
		t.Fatal(err)
	}
	w.append(100)
	w.flushed()
	host.Holds(m.Ring, m.Tail())
}

// From the fence on the ring belongs to the new writer, even if the older one has not noticed
// and the daemon is still working on its posts.
func fenceUnheardOf(t *testing.T, p Provider) {
	host := NewReplica(t, ringSize)
	host.Quiet = true
	b := newBed(t, p, host)
	old := b.open(1)
	old.append(1000)
	old.flushed()
	writes, release := host.Block("Write")
	old.append(3000)
	wait(t, "a write begins", writes)
	m := NewMirror(t, ringSize)
	w := b.dial(m, helloOf(m, 2))
	b.fence(w)
	then := host.Ring()
	for range 20 {
		if old.post(3000) != nil {
			break // the provider may have noticed
		}
	}
	w.tick()
	if !bytes.Equal(host.Ring(), then) {
		t.Error("the ring went on changing after the fence")
	}
	release()
	old.close()
	if !bytes.Equal(host.Ring(), then) {
		t.Error("what had been posted before the fence came into the ring after it")
	}
}

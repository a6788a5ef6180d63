package rdmaiotest

import (
	"testing"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
)

// Posts arrive in order and unchanged, over several laps of the ring.
func posts(t *testing.T, p Provider) {
	for _, slow := range []bool{false, true} {
		host := NewReplica(t, ringSize)
		host.Slow = slow
		w := newBed(t, p, host).open(1)
		for i := range 1000 {
			w.append(i * 37 % 9000)
		}
		w.flushed()
		host.Holds(w.mirror.Ring, w.mirror.Tail())
		byCard := uint64(0)
		if p.Transport != "tcp" {
			byCard = w.mirror.Tail()
		}
		if got := host.writtenByCard(); got != byCard {
			t.Errorf("a card has written %d bytes of %d, must be %d", got, w.mirror.Tail(), byCard)
		}
	}
}

func largePost(t *testing.T, p Provider) {
	host := NewReplica(t, bigRing)
	w := newBed(t, p, host).open(1)
	for _, n := range []int{100, format.MaxPayload, 5000, 100_000, 200_000, format.MaxPayload - 7, 0} {
		w.mirror.Add(n)
	}
	if err := w.Post(0, w.mirror.Ring.Segments(nil, 0, w.mirror.Tail())); err != nil {
		t.Fatal(err)
	}
	w.flushed()
	host.Holds(w.mirror.Ring, w.mirror.Tail())
}

// A post without bytes requests a flush and is completed.
func emptyPost(t *testing.T, p Provider) {
	host := NewReplica(t, ringSize)
	w := newBed(t, p, host).open(1)
	flushes, release := host.Block("Flush")
	release() // only to count them
	if err := w.Post(0, nil); err != nil {
		t.Fatal(err)
	}
	w.Durable(0)
	if len(flushes) != 1 {
		t.Errorf("%d flushes, want one", len(flushes))
	}
}

// request is a request with a trim point as its argument.
type request struct {
	method string
	ask    func(at format.TrimPoint) error
}

// A request takes effect after the posts before it.
func requestsAfterPosts(t *testing.T, p Provider) {
	host := NewReplica(t, ringSize)
	host.Slow = true
	b := newBed(t, p, host)
	w := b.open(1)
	clock := b.reader(w.mirror)
	for _, request := range []request{
		{"Fence", func(format.TrimPoint) error { _, err := w.Fence(t.Context()); return err }},
		{"Read", func(at format.TrimPoint) error { return w.Read(t.Context(), at.LSN, make([]byte, 64)) }},
		{"Align", func(at format.TrimPoint) error { return w.Align(t.Context(), at.LSN) }},
		{"Reset", func(at format.TrimPoint) error { return w.Reset(t.Context(), at) }},
		{"Seal", func(format.TrimPoint) error { return w.Seal(t.Context(), rdmaio.SealIn{}) }},
		{"Reseal", func(format.TrimPoint) error { return w.Reseal(t.Context(), 1, nil) }},
		{"Trim", func(at format.TrimPoint) error { return w.Trim(t.Context(), at) }},
		{"Info", func(format.TrimPoint) error { _, err := w.Info(t.Context()); return err }},
	} {
		flushes, release := host.Block("Flush")
		w.append(1000)
		wait(t, "a flush begins", flushes)
		answer, at := make(chan error, 1), w.mirror.End()
		go func() { answer <- request.ask(at) }()
		clock.tick()
		release()
		if err := wait(t, request.method, answer); err != nil {
			t.Fatalf("%s: %v", request.method, err)
		}
		if durable := host.durableAt(request.method); durable != at.LSN {
			t.Errorf("when %s took effect, %d was durable, and %d had been posted before", request.method, durable, at.LSN)
		}
		w.flushed()
	}
}

// A post takes effect after the requests before it, although Post does not wait.
func postsAfterRequests(t *testing.T, p Provider) {
	host := NewReplica(t, ringSize)
	b := newBed(t, p, host)
	w := b.open(1)
	clock := b.reader(w.mirror)
	for _, request := range []request{
		{"Align", func(at format.TrimPoint) error { return w.Align(t.Context(), at.LSN) }},
		{"Reset", func(at format.TrimPoint) error { return w.Reset(t.Context(), at) }},
	} {
		w.append(100)
		at := w.mirror.End()
		w.append(2000)
		w.append(300)
		w.flushed()
		calls, release := host.Block(request.method)
		answer := make(chan error, 1)
		go func() { answer <- request.ask(at) }()
		wait(t, request.method, calls)
		w.mirror.Rewind(at)
		w.settled = at.LSN
		w.append(5000) // would be out of place if it arrived first; and ends after the old tail
		clock.tick()
		release()
		if err := wait(t, request.method, answer); err != nil {
			t.Fatalf("%s: %v", request.method, err)
		}
		w.flushed()
		host.Holds(w.mirror.Ring, w.mirror.Tail())
	}
}

// tick gives other goroutines time to get ahead, if they can: the time of a few requests.
func (w *writer) tick() {
	w.t.Helper()
	for range 20 {
		if _, err := w.Info(w.t.Context()); err != nil {
			w.t.Fatal(err)
		}
	}
}

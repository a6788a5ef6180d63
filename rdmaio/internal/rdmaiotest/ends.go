package rdmaiotest

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
)

// A buffer belongs to the caller again from the callback that completes it on: what is written
// there afterwards never reaches the replica.
func buffersAfterCompletion(t *testing.T, p Provider) {
	host := NewReplica(t, ringSize)
	b := newBed(t, p, host)
	m, r, done := NewMirror(t, ringSize), NewRecorder(t), uint64(0)
	r.OnFlushed = func(durable uint64) {
		for _, s := range m.Ring.Segments(nil, done, durable) {
			for i := range s {
				s[i] = 0xee
			}
		}
		done = durable
	}
	w := b.dialWith(r, m, helloOf(m, 1))
	b.fence(w)
	posted := make(format.Ring, ringSize)
	for i := range 1000 {
		if m.Tail()+20_000 > w.trimmed+ringSize {
			w.flushed()
			if err := w.Trim(t.Context(), m.End()); err != nil {
				t.Fatal(err)
			}
			w.trimmed = m.Tail()
		}
		lsn, segments := m.Add(i * 37 % 9000)
		for i, s := range posted.Segments(nil, lsn, m.Tail()) {
			copy(s, segments[i])
		}
		if err := w.Post(lsn, segments); err != nil {
			t.Fatal(err)
		}
	}
	w.flushed()
	host.Holds(posted, m.Tail())
}

// After Close has returned, all segments belong to the caller again, whatever was under way.
func buffersAfterClose(t *testing.T, p Provider) {
	host := NewReplica(t, bigRing)
	b := newBed(t, p, host)
	w := b.open(1)
	b.hold(true)
	for w.mirror.Tail() < bigRing-500_000 {
		w.append(100_000)
	}
	posted := slices.Clone(w.mirror.Ring)
	w.close()
	for i := range w.mirror.Ring {
		w.mirror.Ring[i] ^= 0xff
	}
	b.hold(false)
	host.AwaitClosed(1)
	host.Holds(posted, host.Tail())
	if len(w.Ends) > 0 {
		t.Errorf("after Close, the end was reported: %v", <-w.Ends)
	}
}

// hold stops or resumes the traffic if the provider supports it.
func (b *bed) hold(on bool) {
	if b.link.Hold != nil {
		b.link.Hold(on)
	}
}

// A failed post has no request that could return the error. So it ends the session, and all
// calls return the same error.
func failures(t *testing.T, p Provider) {
	for _, test := range []struct {
		method string
		err    error
	}{
		{"Write", rdmaio.ErrChain},
		{"Write", &rdmaio.Error{Kind: rdmaio.ErrSessionEnded, Detail: "by another"}},
		{"Flush", rdmaio.ErrMedium},
		{"Trim", rdmaio.ErrSessionEnded},
		{"Write", io.EOF},
	} {
		for _, slow := range []bool{false, true} {
			host := NewReplica(t, ringSize)
			host.Slow = slow
			w := newBed(t, p, host).open(1)
			host.Fail(test.method, test.err)
			w.append(100)
			if test.method == "Trim" {
				if err := w.Trim(t.Context(), format.TrimPoint{}); !errors.Is(err, test.err) {
					t.Errorf("Trim: %v, want %v", err, test.err)
				}
			}
			name := fmt.Sprintf("%s failed with %v, slow %v", test.method, test.err, slow)
			want := rdmaio.Kind(rdmaio.Code(test.err))
			if err := w.End(); !errors.Is(err, want) {
				t.Errorf("%s: the session ended with %v, want %v", name, err, want)
			}
			if err := w.post(100); !errors.Is(err, want) {
				t.Errorf("%s: Post after the end: %v, want %v", name, err, want)
			}
			if _, err := w.Info(t.Context()); !errors.Is(err, want) {
				t.Errorf("%s: Info after the end: %v, want %v", name, err, want)
			}
			host.AwaitClosed(1)
		}
	}
}

// Close may be called at any time, also twice, and all other calls return ErrClosed.
func closeBesideEverything(t *testing.T, p Provider) {
	for range 10 {
		host := NewReplica(t, ringSize)
		host.Slow = true
		w := newBed(t, p, host).open(1)
		var wg sync.WaitGroup
		for range 4 {
			wg.Go(func() {
				buf := make([]byte, 300_000)
				for err := error(nil); !errors.Is(err, rdmaio.ErrClosed); {
					if _, err = w.Info(t.Context()); err == nil {
						err = w.Read(t.Context(), 0, buf)
					}
					if err != nil && !errors.Is(err, rdmaio.ErrClosed) {
						t.Errorf("ended with %v, want %v", err, rdmaio.ErrClosed)
						return
					}
				}
			})
		}
		wg.Go(func() {
			for w.mirror.Tail() < ringSize-5000 {
				if err := w.post(1000); errors.Is(err, rdmaio.ErrClosed) {
					return
				} else if err != nil {
					t.Errorf("Post: %v", err)
				}
			}
		})
		w.Durable(64)
		for range 2 {
			wg.Go(w.close)
		}
		wg.Wait()
		clear(w.mirror.Ring)
		if len(w.Ends) > 0 {
			t.Errorf("after Close, the end was reported: %v", <-w.Ends)
		}
	}
}

// A session ends when the daemon owes an answer and sends nothing.
func silence(t *testing.T, p Provider) {
	for what, owe := range map[string]func(w *writer) error{
		"a flush": func(w *writer) error { return w.post(100) },
		"an answer": func(w *writer) error {
			if _, err := w.Info(t.Context()); !errors.Is(err, rdmaio.ErrLost) {
				return fmt.Errorf("got %w, want %w", err, rdmaio.ErrLost)
			}
			return nil
		},
	} {
		host := NewReplica(t, ringSize)
		b := &bed{T: t, transport: p.Transport, host: host, link: p.Serve(t, host, time.Second)}
		if b.link.Hold == nil {
			t.Skip("this provider can't be made silent")
		}
		w := b.open(1)
		b.hold(true)
		if err := owe(w); err != nil {
			t.Errorf("%s is owed: %v", what, err)
		}
		if err := w.End(); !errors.Is(err, rdmaio.ErrLost) {
			t.Errorf("%s is owed: the session ended with %v, want %v", what, err, rdmaio.ErrLost)
		}
	}
}

// A client waits for a daemon that is working, even longer than DeadAfter; also for one whose
// flushes are usually cheap.
func busy(t *testing.T, p Provider) {
	const deadAfter = time.Second
	for _, slow := range []bool{false, true} {
		t.Run(fmt.Sprintf("slow=%v", slow), func(t *testing.T) {
			t.Parallel()
			host := NewReplica(t, ringSize)
			host.Slow = slow
			b := &bed{T: t, transport: p.Transport, host: host, link: p.Serve(t, host, deadAfter)}
			w := b.open(1)
			flushes, release := host.Block("Flush")
			w.append(100)
			wait(t, "a flush begins", flushes)
			<-time.After(3 * deadAfter / 2) // the test is that this time passes
			release()
			w.flushed()
		})
	}
}

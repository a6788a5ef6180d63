package replog

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
)

// handAllOver appends one record after the other, until the callers receive the acknowledgements.
func handAllOver(t *testing.T, w *Writer) {
	t.Helper()
	for n := 0; !w.slab.inbox.CallersReceive(); n++ {
		if _, err := w.Append(testContext(t), format.Record{Payload: []byte("alone")}); err != nil {
			t.Fatal(err)
		}
		if n%200 == 199 {
			if err := w.Trim(w.Commit()); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// TestAppendsReceive has callers receive the acknowledgements of some sessions, and the sessions'
// goroutines those of the others, as with a card. Callers are alone or several. None may wait for
// ever.
func TestAppendsReceive(t *testing.T) {
	t.Parallel()
	for name, without := range map[string]int{"all by callers": 0, "two of three by callers": 1, "one of three by callers": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, setup{capacity: 4 << 20})
			dial, left := DialTCP(testTCP()), make(chan struct{}, without)
			w := c.open(OpenRequest{}, func(o *Options) {
				o.Dial = func(ctx context.Context, address string, h rdmaio.Hello, ev rdmaio.Events) (rdmaio.Session, rdmaio.Welcome, error) {
					select {
					case left <- struct{}{}:
						ev.Inbox = nil
					default:
					}
					return dial(ctx, address, h, ev)
				}
			})
			for round := range 30 {
				var callers sync.WaitGroup
				for range round%3 + 1 {
					callers.Go(func() {
						for range 60 {
							if _, err := w.Append(testContext(t), format.Record{Payload: []byte("together")}); err != nil {
								t.Error(err)
								return
							}
						}
					})
				}
				callers.Wait()
			}
		})
	}
}

// TestAppendThatReceivesEnds ends the wait of a caller that receives, though no acknowledgement comes.
func TestAppendThatReceivesEnds(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{proxied: true, capacity: 1 << 20})
	w := c.open(OpenRequest{}, func(o *Options) { o.Dial = DialTCP(testTCP()) })
	for _, p := range c.proxies {
		defer p.Hold(false)
	}
	handAllOver(t, w)
	for _, p := range c.proxies {
		p.Hold(true)
	}
	ctx, cancel := context.WithCancel(testContext(t))
	time.AfterFunc(20*time.Millisecond, cancel)
	if _, err := w.Append(ctx, format.Record{}); !errors.Is(err, context.Canceled) {
		t.Errorf("an append whose context was cancelled: %v", err)
	}
	closed := make(chan error, 1)
	time.AfterFunc(20*time.Millisecond, func() { closed <- w.Close() })
	if _, err := w.Append(testContext(t), format.Record{}); !errors.Is(err, ErrClosed) {
		t.Errorf("an append to a writer that was closed: %v", err)
	}
	if err := <-closed; err != nil {
		t.Error(err)
	}
}

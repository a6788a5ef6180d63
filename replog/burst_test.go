package replog

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
)

// countedSession counts its posts.
type countedSession struct {
	rdmaio.Session
	posts *atomic.Int64
}

func (s countedSession) Post(lsn uint64, segments [][]byte) error {
	s.posts.Add(1)
	return s.Session.Post(lsn, segments)
}

// The records of a burst leave in one post, also if the append that was announced never comes.
func TestBurstIsOnePost(t *testing.T) {
	t.Parallel()
	const records = 5
	for name, end := range map[string]func(*testing.T, *Writer, *Ticket) (all int){
		"the last append": func(t *testing.T, w *Writer, _ *Ticket) int {
			appendRecords(t, w, records, records+1)
			return records + 1
		},
		"Wait": func(t *testing.T, _ *Writer, first *Ticket) int {
			if err := first.Wait(testContext(t)); err != nil {
				t.Fatal(err)
			}
			return records
		},
		"Done": func(t *testing.T, _ *Writer, first *Ticket) int {
			select {
			case <-first.Done():
			case <-testContext(t).Done():
				t.Fatal("the burst was not committed")
			}
			return records
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var posts atomic.Int64
			dial := DialTCP(testTCP())
			w := newCluster(t, setup{daemons: 1, quorum: 1, capacity: 1 << 20}).open(OpenRequest{}, func(o *Options) {
				o.Dial = func(ctx context.Context, address string, h rdmaio.Hello, ev rdmaio.Events) (rdmaio.Session, rdmaio.Welcome, error) {
					s, welcome, err := dial(ctx, address, h, ev)
					return countedSession{s, &posts}, welcome, err
				}
			})
			var tickets []*Ticket
			for i := range records {
				ticket, err := w.Submit(wait.ForMore(testContext(t)), format.Record{Payload: payload(i)})
				if err != nil {
					t.Fatal(err)
				}
				tickets = append(tickets, ticket)
			}
			wantRecords(t, w, 0, end(t, w, tickets[0]))
			if n := posts.Load(); n != 1 {
				t.Errorf("%d posts, want 1", n)
			}
		})
	}
}

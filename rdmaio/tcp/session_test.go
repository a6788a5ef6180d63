package tcp

import (
	"errors"
	"testing"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/internal/rdmaiotest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func someHello() rdmaio.Hello {
	return rdmaio.Hello{
		Cluster: format.ID{1}, Log: format.ID{2}, Replica: format.ID{3},
		Term: format.Term{Epoch: 4, Nonce: 5}, Capacity: ringSize, Create: true, Grant: "signed",
	}
}

const ringSize = 8 << 20

// Posts are split at record boundaries, so they must consist of records.
func TestALargePostOfNoRecords(t *testing.T) {
	t.Parallel()
	p := dial(t, serve(t, rdmaiotest.NewReplica(t, ringSize), quiet()), someHello(), quiet())
	if err := p.Post(0, [][]byte{make([]byte, maxBatch+64)}); !errors.Is(err, format.ErrNoRecord) {
		t.Errorf("Post: %v, want %v", err, format.ErrNoRecord)
	}
}

// While a flush is running, later writes are received, and their flushes become one.
func TestFlushesCoalesce(t *testing.T) {
	t.Parallel()
	host := rdmaiotest.NewReplica(t, ringSize)
	host.Slow = true
	flushes, release := host.Block("Flush")
	p := dial(t, serve(t, host, quiet()), someHello(), quiet())
	l := rdmaiotest.NewMirror(t, ringSize)
	for range 60 {
		lsn, segs := l.Add(1000)
		if err := p.Post(lsn, segs); err != nil {
			t.Fatal(err)
		}
	}
	host.AwaitTail(l.Tail()) // all writes are received while a flush runs
	release()
	p.Durable(l.Tail())
	if n := len(flushes); n > 3 {
		t.Errorf("%d flushes ran for 60 writes that were there before the first had ended", n)
	}
}

// If the daemon sends a reason and closes the connection, the client returns it, although the
// client has more to send.
func TestTheReasonArrivesBehindUnreadBytes(t *testing.T) {
	t.Parallel()
	host := rdmaiotest.NewReplica(t, ringSize)
	host.Fail("Write", rdmaio.ErrMedium)
	addr := serve(t, host, quiet())
	for range 20 {
		p := dial(t, addr, someHello(), quiet())
		l := rdmaiotest.NewMirror(t, ringSize)
		for l.Tail() < ringSize/2 {
			lsn, segs := l.Add(20_000)
			if p.Post(lsn, segs) != nil {
				break
			}
		}
		if err := p.End(); !errors.Is(err, rdmaio.ErrMedium) {
			t.Fatalf("the session ended with %v, want %v", err, rdmaio.ErrMedium)
		}
		if err := p.Post(0, nil); !errors.Is(err, rdmaio.ErrMedium) {
			t.Fatalf("Post after the end: %v, want %v", err, rdmaio.ErrMedium)
		}
	}
}

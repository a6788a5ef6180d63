package nbdproxy

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/test/testseed"
)

func request(command uint16, length uint32) []byte {
	b := make([]byte, nbdwire.RequestSize)
	binary.BigEndian.PutUint16(b[6:], command)
	if binary.BigEndian.PutUint32(b[24:], length); command == nbdwire.CmdWrite {
		b = append(b, make([]byte, length)...)
	}
	return b
}

func chunk(flags uint16, length uint32) []byte {
	b := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(nil, nbdwire.MagicChunk), flags)
	return append(binary.BigEndian.AppendUint32(append(b, make([]byte, 10)...), length), make([]byte, length)...)
}

func TestClientWaitsUntilTheLastByte(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(testseed.New(t), 0))
	for run := range 500 {
		tr := newTraffic(run%2 == 0)
		var requests, replies []byte
		for range 1 + rng.IntN(5) {
			command, length := []uint16{nbdwire.CmdRead, nbdwire.CmdWrite, 4}[rng.IntN(3)], rng.Uint32N(50)
			switch requests = append(requests, request(command, length)...); {
			case command != nbdwire.CmdRead:
				replies = append(replies, make([]byte, nbdwire.ReplySize)...)
			case tr.structured:
				replies = slices.Concat(replies, chunk(0, length), chunk(nbdwire.ChunkDone, length/2))
			default:
				replies = append(replies, make([]byte, nbdwire.ReplySize+length)...)
			}
		}
		for p := range slices.Chunk(append(requests, request(nbdwire.CmdDisconnect, 0)...), 1+rng.IntN(70)) {
			tr.sent(p)
		}
		for p := range slices.Chunk(replies, 1+rng.IntN(70)) {
			if tr.owed.Load() <= 0 {
				t.Fatalf("run %d: the client does not wait for the rest", run)
			}
			tr.received(p)
		}
		if owed := tr.owed.Load(); owed != 0 || !tr.disconnected {
			t.Fatalf("run %d: %d are owed at the end; disconnected: %v", run, owed, tr.disconnected)
		}
	}
}

func FuzzTraffic(f *testing.F) {
	f.Add(slices.Concat(request(nbdwire.CmdWrite, 3), request(nbdwire.CmdRead, 9)),
		slices.Concat(make([]byte, nbdwire.ReplySize), chunk(nbdwire.ChunkDone, 9)), uint8(5))
	f.Fuzz(func(t *testing.T, requests, replies []byte, piece uint8) {
		whole, split := newTraffic(true), newTraffic(true)
		whole.sent(requests)
		whole.received(replies)
		for p := range slices.Chunk(requests, int(piece)+1) {
			split.sent(p)
		}
		for p := range slices.Chunk(replies, int(piece)+1) {
			split.received(p)
		}
		if a, b := whole.owed.Load(), split.owed.Load(); a != b {
			t.Errorf("%d replies are owed, and %d if the bytes come in pieces", a, b)
		}
	})
}

type closable struct {
	net.Conn
	closed atomic.Bool
}

func (c *closable) Close() error { c.closed.Store(true); return nil }

func TestWhichSilentConnectionsEnd(t *testing.T) {
	t.Parallel()
	const never = time.Hour
	errDown := errors.New("down")
	for name, c := range map[string]struct {
		idle, simple     bool
		broken, answered time.Duration // until when the path fails; when the answer comes
		elsewhere        error
		ends             bool
	}{
		"a slow server":                     {answered: never},
		"an idle client":                    {idle: true, broken: never, answered: never},
		"another way works":                 {broken: never, answered: never, ends: true},
		"no way works":                      {broken: never, answered: never, elsewhere: errDown},
		"a short fault":                     {broken: 5 * time.Second, answered: 7 * time.Second},
		"the network is back, and TCP lags": {broken: 20 * time.Second, answered: never, elsewhere: errDown, ends: true},
		"an isolated proxy":                 {broken: never, answered: never, elsewhere: ErrIsolated, ends: true},
		"Linux at an isolated proxy":        {simple: true, broken: never, answered: never, elsewhere: ErrIsolated},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn, tr, begun := &closable{}, newTraffic(!c.simple), time.Now()
				server := &Upstream{Conn: conn, Elsewhere: func(context.Context) (*Upstream, error) { return &Upstream{Conn: &closable{}}, c.elsewhere }}
				server.Again = func(ctx context.Context) (*Upstream, error) {
					if time.Since(begun) < c.broken {
						return nil, wait.Sleep(ctx, never)
					}
					return &Upstream{Conn: &closable{}}, nil
				}
				defer wait.Background(t.Context(), watch{server, tr, slog.New(slog.DiscardHandler)}.run)()
				if !c.idle {
					tr.sent(request(nbdwire.CmdWrite, 1))
				}
				defer time.AfterFunc(c.answered, func() { tr.received(make([]byte, nbdwire.ReplySize)) }).Stop()
				if time.Sleep(time.Minute); conn.closed.Load() != c.ends {
					t.Errorf("closed: %v", conn.closed.Load())
				}
			})
		})
	}
}

// An NVMe host has other paths, and would use them only after its command has timed out.
func TestDiskOfAnIsolatedAgentEnds(t *testing.T) {
	t.Parallel()
	for elsewhere, ends := range map[error]bool{ErrIsolated: true, ErrUnreached: false} {
		synctest.Test(t, func(t *testing.T) {
			conn, gateway := net.Pipe()
			go func() { // it answers the handshake, and nothing else
				question, _ := readOption(gateway)
				info := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(make([]byte, 2), 4096), 0)
				_, _ = gateway.Write(message{question.option, nbdwire.RepInfo, info}.asReply())
				_, _ = gateway.Write(message{question.option, nbdwire.RepAck, nil}.asReply())
			}()
			u := &Upstream{
				Conn:      conn,
				Again:     func(context.Context) (*Upstream, error) { return nil, ErrUnreached },
				Elsewhere: func(context.Context) (*Upstream, error) { return nil, elsewhere },
			}
			d, err := u.Open(t.Context(), "v", slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			defer d.Close()
			d.Asked()
			_ = conn.SetDeadline(time.Now().Add(time.Hour))
			if _, err := d.Read(make([]byte, 1)); errors.Is(err, io.ErrClosedPipe) != ends {
				t.Errorf("when other ways fail with %q, the wait for a reply ends with %q", elsewhere, err)
			}
		})
	}
}

func TestFirstWayWinsAndOthersEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		late, quick := &closable{}, &closable{}
		first, errs := First(t.Context(), time.Second,
			func(context.Context) (*Upstream, error) { return nil, ErrUnreached },
			func(ctx context.Context) (*Upstream, error) { <-ctx.Done(); return &Upstream{Conn: late}, nil },
			func(context.Context) (*Upstream, error) { return &Upstream{Conn: quick}, nil },
			func(context.Context) (*Upstream, error) {
				t.Error("a needless way was tried")
				return nil, ErrUnreached
			})
		if errs != nil || first.Conn != quick || quick.closed.Load() || !late.closed.Load() {
			t.Errorf("%+v, %v", first, errs)
		}
	})
}

package tcp

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/rdmaio/internal/rdmaiotest"
	"github.com/gravenio/graven/test/await"
)

// ours is the range of versions that this program speaks.
func ours() span { return span{}.withDefault() }

// speaking returns options of a program that speaks other versions than this one. Later
// versions have the encoding of the newest one.
func speaking(lowest, highest uint8) Options {
	o := quiet()
	o.speaks = span{lowest, highest}
	return o
}

// During a rolling upgrade, both sides use the highest version that both speak, for every
// request of a session.
func TestVersionsAreNegotiated(t *testing.T) {
	t.Parallel()
	const n = newest
	for name, tt := range map[string]struct {
		near, far span
		want      uint8
	}{
		"the client speaks older ones": {span{1, n}, ours(), n},
		"the daemon speaks older ones": {ours(), span{1, n}, n},

		"both old":               {ours(), ours(), n},
		"the client is upgraded": {span{n, n + 1}, ours(), n},
		"the daemon is upgraded": {ours(), span{n, n + 1}, n},
		"both are upgraded":      {span{n, n + 1}, span{n, n + 1}, n + 1},
		"the old one is dropped": {span{n + 1, n + 1}, span{n, n + 1}, n + 1},
		"two releases apart":     {span{n, n + 1}, span{n + 1, n + 2}, n + 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, cheap := range []bool{true, false} {
				host := rdmaiotest.NewReplica(t, ringSize)
				host.Slow = !cheap
				p := dial(t, serve(t, host, speaking(tt.far.lowest, tt.far.highest)), someHello(), speaking(tt.near.lowest, tt.near.highest))
				if p.welcome.Version != uint32(tt.want) || p.out.agreed != tt.want || p.in.agreed != tt.want {
					t.Errorf("version %d was agreed, want %d", p.welcome.Version, tt.want)
				}
				use(t, p, host)
			}
		})
	}
}

// use appends through a session and makes several requests.
func use(t *testing.T, p *peer, host *rdmaiotest.Replica) {
	t.Helper()
	if _, err := p.Fence(t.Context()); err != nil {
		t.Fatal(err)
	}
	l := rdmaiotest.NewMirror(t, ringSize)
	for i := range 50 {
		lsn, segs := l.Add(i * 100)
		if err := p.Post(lsn, segs); err != nil {
			t.Fatal(err)
		}
	}
	p.Durable(l.Tail())
	host.Holds(l.Ring, l.Tail())
	read := make([]byte, 1000)
	err := errors.Join(p.Read(t.Context(), 64, read), p.Reseal(t.Context(), 3, []format.ID{{1}}))
	if err != nil || !bytes.Equal(read, l.Ring[64:1064]) {
		t.Errorf("read and reseal: %v", err)
	}
}

// Without a common version, both sides report that, the daemon logs it once, and the connection
// is closed.
func TestNoVersionInCommon(t *testing.T) {
	t.Parallel()
	const n = newest
	for name, tt := range map[string]struct {
		near, far span
		detail    string
	}{
		"the client is too new": {
			span{n + 1, n + 1},
			ours(),
			"the client offers protocol versions 4 to 4, and the agent speaks version 3: upgrade the agent",
		},
		"the client is too old": {
			span{1, oldest - 1},
			ours(),
			"the client offers protocol versions 1 to 2, and the agent speaks version 3: upgrade the client",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var logged lines
			far := speaking(tt.far.lowest, tt.far.highest)
			far.Logger = slog.New(slog.NewTextHandler(&logged, nil))
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			host := rdmaiotest.NewReplica(t, ringSize)
			l := run(t, ln, host, far)
			_, _, err = Dial(t.Context(), l.Addr().String(), someHello(), rdmaio.Events{}, speaking(tt.near.lowest, tt.near.highest))
			if !errors.Is(err, rdmaio.ErrVersion) || !strings.HasSuffix(err.Error(), tt.detail) {
				t.Errorf("Dial: %v, want %v: %s", err, rdmaio.ErrVersion, tt.detail)
			}
			await.Until(t, "the connection is closed", func() bool {
				l.mu.Lock()
				defer l.mu.Unlock()
				return len(l.conns) == 0
			})
			want := fmt.Sprintf("%v: %s", rdmaio.ErrVersion, tt.detail)
			if got := logged.all(); len(got) != 1 || !strings.Contains(got[0], "level=WARN") || !strings.Contains(got[0], want) {
				t.Errorf("logged %q, want one warning: %s", got, want)
			}
			if host.Greeted() != (rdmaio.Hello{}) {
				t.Error("the host was asked")
			}
		})
	}
}

// A later version may append fields to the Hello; a server that does not know them reads the
// others.
func TestAHelloWithMoreInIt(t *testing.T) {
	t.Parallel()
	host := rdmaiotest.NewReplica(t, ringSize)
	addr := serve(t, host, quiet())
	for highest, want := range map[uint32]header{
		newest:     {kind: kindError, version: oldest},
		newest + 1: {kind: kindWelcome, version: newest},
	} {
		body, err := encodeHello(&hello{lowest: oldest, highest: highest, Hello: someHello()})
		if err != nil {
			t.Fatal(err)
		}
		p := rawDial(t, addr)
		p.send(appendFrame(nil, header{version: oldest, kind: kindHello}, append(body, "what is new"...)))
		h, answer, err := p.in.next()
		if err != nil || h.kind != want.kind || h.version != want.version {
			t.Errorf("up to version %d: %v of version %d, %v; want %v of %d", highest, h.kind, h.version, err, want.kind, want.version)
		}
		if h.kind == kindError && !errors.Is(decodeError(answer), rdmaio.ErrFrame) {
			t.Errorf("refused with %v", decodeError(answer))
		}
	}
	if got := host.Greeted(); got != someHello() {
		t.Errorf("the host was told %+v", got)
	}
}

// If the daemon answers with an invalid version, the client closes the connection.
func TestADaemonThatSaysAnotherVersion(t *testing.T) {
	t.Parallel()
	welcome := func(chosen uint32, later ...byte) []byte {
		b := appendFrame(nil, header{version: newest, kind: kindWelcome}, encodeWelcome(&rdmaio.Welcome{Version: chosen}))
		return append(b, later...)
	}
	busy := appendFrame(nil, header{version: newest + 1, kind: kindBusy}, nil)
	for name, test := range map[string]struct {
		says []byte
		want string
	}{
		"not offered": {welcome(9), "rdmaio: no common protocol version: " +
			"the daemon chose protocol version 9, this program offered version 3"},
		"not as agreed": {welcome(newest, busy...), "rdmaio: no common protocol version: " +
			"version of a frame is 4, must be 3 as agreed"},
	} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		said := make(chan error, 1)
		go func() { said <- sayOnce(ln, test.says) }()
		ended := make(chan error, 1)
		c, _, err := Dial(t.Context(), ln.Addr().String(), someHello(), rdmaio.Events{Ended: func(err error) { ended <- err }}, quiet())
		if err == nil {
			select {
			case err = <-ended:
			case <-time.After(20 * time.Second):
			}
			_ = c.Close()
		}
		if err == nil || !errors.Is(err, rdmaio.ErrVersion) || !strings.HasSuffix(err.Error(), test.want) {
			t.Errorf("%s: %v, want %s", name, err, test.want)
		}
		if err := <-said; err != nil {
			t.Error(err)
		}
	}
}

// sayOnce answers one connection without looking at the request, and waits for its end.
func sayOnce(ln net.Listener, b []byte) error {
	defer ln.Close()
	conn, err := ln.Accept()
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := conn.Write(b); err != nil {
		return err
	}
	for buf := make([]byte, 1024); err == nil; {
		_, err = conn.Read(buf)
	}
	return nil
}

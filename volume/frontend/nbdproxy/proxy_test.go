package nbdproxy

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/internal/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// servers acknowledge each option, and note it with their volume.
type servers struct {
	running sync.WaitGroup
	mu      sync.Mutex
	got     []string
}

func (s *servers) note(args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.got = append(s.got, fmt.Sprint(args...))
}

func (s *servers) List(Client) []string { s.note("list"); return []string{"a"} }

func (s *servers) Dial(_ context.Context, volume string, _ Client) (*Upstream, error) {
	near, far := net.Pipe()
	s.running.Go(func() {
		defer far.Close()
		for {
			m, err := readOption(far)
			if err != nil {
				return
			}
			if s.note(volume, m.option); m.option == nbdwire.OptExportName {
				_, _ = far.Write(make([]byte, nbdwire.ExportSize))
			} else {
				_, _ = far.Write(message{m.option, nbdwire.RepAck, nil}.asReply())
			}
		}
	})
	return &Upstream{Conn: near}, nil
}

// script is a client that sends fixed bytes.
type script struct {
	net.Conn
	in  io.Reader
	out bytes.Buffer
}

func (s *script) Read(p []byte) (int, error)  { return s.in.Read(p) }
func (s *script) Write(p []byte) (int, error) { return s.out.Write(p) }
func (*script) SetDeadline(time.Time) error   { return nil }

func quiet(s *servers) Options {
	return Options{Volumes: s, Default: "d", Logger: slog.New(slog.DiscardHandler)}
}

// play returns what the servers and the client have got.
func play(t *testing.T, config *tls.Config, sent []byte) (atServers string, atClient []byte) {
	var all servers
	client, o := &script{in: bytes.NewReader(sent)}, quiet(&all)
	o.TLS = config
	s := &session{proxy: &proxy{Options: o, warnings: rate.NewLimiter(0, 0)}, conn: client, known: func() {}}
	_ = s.negotiate(t.Context())
	s.dropServer()
	all.running.Wait()
	return strings.Join(all.got, " "), client.out.Bytes()
}

func options(all ...message) []byte {
	b := []byte{0, 0, 0, nbdwire.FlagFixedNewstyle}
	for _, m := range all {
		b = append(b, m.asOption()...)
	}
	return b
}

func about(option uint32, export string) message {
	return message{option: option, data: append(nbdwire.AppendData(nil, []byte(export)), 0, 0)}
}

func TestChoicesFollowTheClientToItsServer(t *testing.T) {
	t.Parallel()
	got, _ := play(t, nil, options(message{option: nbdwire.OptStructured}, about(nbdwire.OptSetMeta, "a@s"),
		about(nbdwire.OptInfo, ""), about(nbdwire.OptGo, "a@s"), about(nbdwire.OptInfo, "never")))
	if want := "a8 a10 d8 d6 a8 a10 a7"; got != want {
		t.Errorf("the servers got %s, want %s", got, want)
	}
	got, answer := play(t, nil, options(message{option: nbdwire.OptExportName, data: []byte("a")}))
	if got != "a1" || len(answer) != len(nbdwire.Greeting)+nbdwire.ExportSize+nbdwire.ExportZeroes {
		t.Errorf("an old client: %s, %d bytes", got, len(answer))
	}
}

func FuzzHandshake(f *testing.F) {
	f.Add(options(message{option: nbdwire.OptStructured}, message{option: nbdwire.OptList},
		message{option: nbdwire.OptHost, data: []byte("h")}, about(nbdwire.OptSetMeta, "a"), about(nbdwire.OptGo, "")))
	f.Add(options(message{option: nbdwire.OptStartTLS}, about(nbdwire.OptGo, "a@s")))
	f.Add(options(message{option: nbdwire.OptExportName}))
	f.Add(options(message{option: nbdwire.OptRelay, data: []byte(`{"Name": "h"}`)}, about(nbdwire.OptEcho, "a")))
	f.Fuzz(func(t *testing.T, sent []byte) {
		play(t, nil, sent)
		if got, _ := play(t, &tls.Config{MinVersion: tls.VersionTLS13}, sent); got != "" {
			t.Errorf("a client without TLS has reached %s", got)
		}
	})
}

// pipes is a listener in memory.
type pipes chan net.Conn

type peer struct {
	net.Conn
	host byte
}

func (p peer) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, p.host)} }
func (pipes) Addr() net.Addr        { return nil }
func (p pipes) Close() error        { close(p); return nil }

func (p pipes) Accept() (net.Conn, error) {
	if conn, ok := <-p; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// greeted returns how many of n silent clients get a greeting.
func (p pipes) greeted(n int, host func(int) byte) (count int) {
	for i := range n {
		near, far := net.Pipe()
		p <- peer{far, host(i)}
		if _, err := io.ReadFull(near, make([]byte, len(nbdwire.Greeting))); err == nil {
			count++
		}
	}
	return count
}

func TestTenThousandSilentClients(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ln := make(pipes)
		defer wait.Background(t.Context(), func(ctx context.Context) { Serve(ctx, ln, quiet(&servers{})) })()
		one, many := func(int) byte { return 255 }, func(i int) byte { return byte(i % 200) }
		if a, b := ln.greeted(1000, one), ln.greeted(9000, many); a != maxStrangers || a+b != maxConnections {
			t.Errorf("%d clients of one host are greeted, and %d of others", a, b)
		}
		time.Sleep(optionTime + time.Second)
		if n := ln.greeted(1000, one); n != maxStrangers {
			t.Errorf("after their time, %d are greeted", n)
		}
	})
}

func TestOnlyAgentsConnectForOthers(t *testing.T) {
	t.Parallel()
	for role, want := range map[identity.Role]string{identity.RoleClient: "self", identity.RoleDaemon: "other"} {
		s := &session{proxy: &proxy{Options: quiet(&servers{}), warnings: rate.NewLimiter(0, 0)}, conn: &script{}, known: func() {}}
		s.client = Client{Name: "self", Principal: identity.Principal{Roles: []identity.Role{role}}}
		_, err := s.option(t.Context(), message{option: nbdwire.OptRelay, data: []byte(`{"Name": "other"}`)})
		if err != nil || s.client.Name != want {
			t.Errorf("a %s counts as %+v: %v", role, s.client, err)
		}
	}
}

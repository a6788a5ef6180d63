package transfer

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// waiting is an owner that waits for its server.
type waiting struct {
	address       string
	owner, server *Key
	accepted      chan *Stream
}

func listen(t testing.TB) *waiting {
	ln := must(net.Listen("tcp", "127.0.0.1:0"))
	w := &waiting{ln.Addr().String(), must(NewKey()), must(NewKey()), make(chan *Stream, 1)}
	go func() {
		s, _ := w.owner.Accept(t.Context(), ln, w.server.Name, time.Hour)
		w.accepted <- s
	}()
	return w
}

func connect(t testing.TB) (server, owner *Stream) {
	w := listen(t)
	return must(w.server.Dial(t.Context(), w.address, w.owner.Name)), <-w.accepted
}

func TestOnlyAnEndMarkEndsTheData(t *testing.T) {
	t.Parallel()
	data, failure := bytes.Repeat([]byte("graven"), BufferSize), Failure{"a type", "a detail"}
	for name, c := range map[string]struct {
		end  func(*Stream) error
		want func(error) bool
	}{
		"ended": {(*Stream).End, func(err error) bool { return err == nil }},
		"failed": {func(s *Stream) error { return s.Fail(failure) }, func(err error) bool {
			f, ok := errors.AsType[*Failure](err)
			return ok && *f == failure
		}},
		"closed":        {func(*Stream) error { return nil }, func(err error) bool { return errors.Is(err, ErrBroken) && !errors.Is(err, io.EOF) }},
		"closed by TLS": {func(s *Stream) error { return s.conn.Conn.Close() }, func(err error) bool { return errors.Is(err, ErrBroken) && !errors.Is(err, io.EOF) }},
	} {
		server, owner := connect(t)
		go func() {
			defer owner.Close()
			must(owner.Write(data))
			must(0, c.end(owner))
		}()
		if got, err := io.ReadAll(server); !bytes.Equal(got, data) || !c.want(err) {
			t.Errorf("%s: %d of %d bytes, and %v", name, len(got), len(data), err)
		}
	}
}

func TestBothKeysAreChecked(t *testing.T) {
	t.Parallel()
	w, other := listen(t), must(NewKey())
	if _, err := w.server.Dial(t.Context(), w.address, other.Name); err == nil {
		t.Error("the server has accepted another owner")
	}
	if s, err := other.Dial(t.Context(), w.address, w.owner.Name); err == nil { // in TLS 1.3 a client learns of its refusal later
		_ = s.Ask(Request{Kind: Diff})
	}
	silent := must(net.Dial("tcp", w.address))
	defer silent.Close()
	server := must(w.server.Dial(t.Context(), w.address, w.owner.Name))
	must(0, server.Ask(Request{Kind: Raw}))
	if r := must((<-w.accepted).Request()); r.Kind != Raw {
		t.Error("the owner has accepted another server")
	}
}

func TestAcceptEndsWithoutAServer(t *testing.T) {
	t.Parallel()
	ln := must(net.Listen("tcp", "127.0.0.1:0"))
	if _, err := must(NewKey()).Accept(context.WithoutCancel(t.Context()), ln, "", time.Millisecond); err == nil {
		t.Error("a stream without a server")
	}
}

func FuzzRead(f *testing.F) {
	for _, seed := range []string{"d\x00\x00\x00\x01xe\x00\x00\x00\x00", "f\x00\x00\x00\x02{}", "f\xff\xff\xff\xff", "d\xff\xff\xff\xffx", "x\x00\x00\x00\x00"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, frames []byte) {
		server, owner := connect(t)
		go func() {
			defer owner.Close()
			_, _ = owner.conn.Write(frames)
		}()
		got, err := io.ReadAll(server)
		if len(got) > len(frames) || err == nil && !bytes.Contains(frames, []byte{frameEnd}) {
			t.Errorf("%d bytes and %v", len(got), err)
		}
	})
}

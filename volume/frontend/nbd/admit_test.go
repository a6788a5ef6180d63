package nbd

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

func TestAdmit(t *testing.T) {
	t.Parallel()
	answers, visitors, left := make(chan error, 1), make(chan Visitor, 1), make(chan bool, 1)
	path := servedBy(t, quick{memory: &memory{b: make([]byte, 1<<20)}}, func(ln net.Listener, o *Options) net.Listener {
		o.Admit = func(_ context.Context, v Visitor) (func(bool), error) {
			visitors <- v
			return func(byClient bool) { left <- byClient }, <-answers
		}
		return ln
	})
	c := dial(t, path)
	answers <- errors.New("it is on host h1")
	c.option(nbdwire.OptGo, infoRequest(""))
	if kind, text := c.answer(nbdwire.OptGo); kind != nbdwire.RepErrPolicy || string(text) != "it is on host h1" {
		t.Errorf("a client that is refused gets %#x, %q", kind, text)
	}
	if v := <-visitors; v.PID != os.Getpid() || v.Reconnects || v.Snapshot {
		t.Errorf("the client is %+v", v)
	}
	answers <- nil
	c.choose()
	(<-visitors).Disconnect()
	if c.wantEnd(); <-left {
		t.Error("the server has ended the connection, and says that the client has")
	}

	c = dial(t, path)
	answers <- nil
	c.choose()
	(<-visitors).Refuse()
	for _, command := range []uint16{nbdwire.CmdRead, nbdwire.CmdTrim, nbdwire.CmdWriteZeroes} {
		c.request(0, command, 1, 0, 512, nil)
		c.wantReply(1, ErrPermission)
	}
	c.request(0, nbdwire.CmdWrite, 2, 0, 512, make([]byte, 512))
	c.wantReply(2, ErrPermission)
	c.request(0, nbdwire.CmdFlush, 3, 0, 0, nil)
	c.wantReply(3, OK)
	if c.request(0, nbdwire.CmdDisconnect, 1, 0, 0, nil); !<-left {
		t.Error("the client has ended the connection, and the server does not say so")
	}
}

// A client that hangs up just before the server stops has left by itself, although the server has not read that yet.
//
// The test is not parallel: a process that another test starts would keep the client's socket open
// for a moment.
func TestClientLeavesAsServerStops(t *testing.T) {
	ln, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	for _, hangsUp := range []bool{false, true} {
		client, err := net.Dial("unix", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		accepted, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if hangsUp {
			_ = client.Close()
		}
		c := newConn(newServer(quick{memory: &memory{}}, Options{Memory: 1 << 20}), accepted)
		c.admitted = map[bool]func(bool){false: func(byClient bool) {
			if byClient != hangsUp {
				t.Errorf("the client has hung up: %t; the server says %t", hangsUp, byClient)
			}
		}}
		c.close()
		_ = client.Close()
		c.dismiss()
	}
}

// A client whose hang-up arrives after the server has begun to stop has left by itself, if the server was asked to linger.
func TestServerLingers(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s")
	ln, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	left, served, stopping := make(chan bool, 1), make(chan error, 1), make(chan struct{})
	o := Options{Code: func(error) (Code, bool) { return ErrIO, true }, Logger: slog.New(slog.DiscardHandler)}
	o.Admit = func(_ context.Context, v Visitor) (func(bool), error) {
		v.Linger(time.Hour)
		return func(byClient bool) { left <- byClient }, nil
	}
	go func() {
		served <- Serve(ctx, readEnds{ln, sync.OnceFunc(func() { close(stopping) })}, quick{memory: &memory{b: make([]byte, 1<<20)}}, o)
	}()
	conn, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := NewLink(ctx, conn, ""); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write(appendRequest(nil, nbdwire.CmdFlush, 1, 0, 0)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(conn, make([]byte, nbdwire.ReplySize)); err != nil {
		t.Fatal(err)
	}
	stop()
	<-stopping
	_ = conn.Close()
	if !<-left {
		t.Error("the server says that it has ended the connection")
	}
	if err := <-served; err != nil {
		t.Error(err)
	}
}

// readEnds is a listener that reports when a read from one of its connections has failed.
type readEnds struct {
	net.Listener
	failed func()
}

func (l readEnds) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if unix, ok := c.(*net.UnixConn); ok {
		return watchedConn{unix, l.failed}, nil
	}
	return nil, err
}

type watchedConn struct {
	*net.UnixConn
	failed func()
}

func (c watchedConn) Read(p []byte) (int, error) {
	n, err := c.UnixConn.Read(p)
	if err != nil {
		c.failed()
	}
	return n, err
}

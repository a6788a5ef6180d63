package nbd

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

// A request without a whole answer is repeated at the next server, and fails when there is none.
func TestForwarderRepeats(t *testing.T) {
	t.Parallel()
	answers, links, ended := make(chan Code, 1), make(chan *Link), make(chan error)
	f := &Forwarder{Done: func(_ Request, code Code) { answers <- code }}
	errNone := errors.New("no server")
	next := func(context.Context) (*Link, error) {
		if l := <-links; l != nil {
			return l, nil
		}
		return nil, errNone
	}
	data := make([]byte, 4)
	f.Send([]Request{{Tag: 7, Command: Read, Off: 4096, Length: 4, Data: data}})
	go func() {
		first, _ := next(t.Context())
		ended <- f.Run(t.Context(), first, next)
	}()
	reply := func(cookie uint64, data string) []byte {
		return append(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, nbdwire.MagicReply<<32),
			cookie), data...)
	}
	for _, answer := range [][]byte{{}, reply(7, "ha"), reply(8, "else"), reply(7, "data")} {
		near, far := net.Pipe()
		links <- &Link{Conn: near}
		got := make([]byte, nbdwire.RequestSize)
		_, err := io.ReadFull(far, got)
		if err != nil || string(got) != string(appendRequest(nil, nbdwire.CmdRead, 7, 4096, 4)) {
			t.Fatalf("the server gets %x, %v", got, err)
		}
		_, _ = far.Write(answer)
		_ = far.Close()
	}
	if code := <-answers; code != OK || string(data) != "data" {
		t.Errorf("%v, %q", code, data)
	}
	f.Send([]Request{{Tag: 7, Command: Trim}})
	close(links)
	if err := <-ended; !errors.Is(err, errNone) || <-answers != ErrIO {
		t.Errorf("without a server: %v", err)
	}
	if f.Send([]Request{{Tag: 7, Command: Trim}}); <-answers != ErrIO {
		t.Error("a later request does not fail")
	}
}

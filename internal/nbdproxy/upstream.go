package nbdproxy

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/gravenio/graven/internal/bulktls"
)

// answerTime is how long a server may take for an answer that needs no gateway's decision.
const answerTime = 5 * time.Second

// Upstream is a connection to a server that is ready for options.
type Upstream struct {
	net.Conn
	// Closed, unless nil, is called when the proxy has closed the connection.
	Closed func()
	// Entered, unless nil, is called when the client has chosen the disk itself, before its first request. The proxy calls
	// left when that connection has ended. byClient says that the client has ended it.
	Entered func() (left func(byClient bool))
}

// Greet answers a server's greeting. It closes the connection if it fails.
func Greet(ctx context.Context, conn net.Conn) (*Upstream, error) {
	u := &Upstream{Conn: conn}
	return u, u.setUp(ctx, func() error {
		got := make([]byte, len(greeting))
		if _, err := io.ReadFull(conn, got); err != nil {
			return err
		}
		if string(got) != greeting {
			return fmt.Errorf("the server begins with %q, unlike Graven's", got)
		}
		return binary.Write(conn, binary.BigEndian, uint32(flagFixedNewstyle|flagNoZeroes))
	})
}

// Introduce tells another proxy for which host this connection is, after STARTTLS unless config is nil. It closes the connection if it fails.
func (u *Upstream) Introduce(ctx context.Context, config *tls.Config, host string) error {
	return u.setUp(ctx, func() error {
		if config != nil {
			if err := u.tell(message{option: optStartTLS}); err != nil {
				return err
			}
			secured := bulktls.New(u.Conn, tls.Client, config)
			if err := secured.HandshakeContext(ctx); err != nil {
				return err
			}
			u.Conn = secured
		}
		return u.tell(message{option: optHost, data: []byte(host)})
	})
}

func (u *Upstream) setUp(ctx context.Context, f func() error) error {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	conn := u.Conn
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	err := f()
	if !stop() {
		err = fmt.Errorf("%s does not answer", conn.RemoteAddr())
	}
	if err != nil {
		_ = conn.Close()
	}
	return err
}

// ask sends an option, calls f for each reply, and returns the last reply.
func (u *Upstream) ask(option message, f func(message) error) (reply message, err error) {
	for _, err = u.Write(option.asOption()); err == nil && !reply.isLast(); {
		if reply, err = readMessage(u, magicReply); err == nil {
			err = f(reply)
		}
	}
	return reply, err
}

// tell sends an option that has to succeed.
func (u *Upstream) tell(option message) error {
	reply, err := u.ask(option, func(message) error { return nil })
	if err == nil && reply.kind != repAck {
		return Refusal(reply.data)
	}
	return err
}

func (u *Upstream) end() {
	if _ = u.Close(); u.Closed != nil {
		u.Closed()
	}
}

package nbdproxy

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/gravenio/graven/internal/network/bulktls"
	"github.com/gravenio/graven/internal/network/nbdwire"
)

// answerTime is how long a server may take for an answer that needs no gateway's decision.
const answerTime = 5 * time.Second

// echoSize exceeds a jumbo frame.
const echoSize = 16 << 10

// ErrUnreached means that a proxy has answered, but has not reached the volume's gateway.
var ErrUnreached = errors.New("the proxy does not reach the gateway")

// Upstream is a connection to a server that is ready for options.
type Upstream struct {
	net.Conn
	// Again, unless nil, connects once more on the same path. Elsewhere, unless nil, connects on any other path.
	Again, Elsewhere Way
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
		got := make([]byte, len(nbdwire.Greeting))
		if _, err := io.ReadFull(conn, got); err != nil {
			return err
		}
		if string(got) != nbdwire.Greeting {
			return fmt.Errorf("the server begins with %q, unlike Graven's", got)
		}
		return binary.Write(conn, binary.BigEndian, uint32(nbdwire.FlagFixedNewstyle|nbdwire.FlagNoZeroes))
	})
}

// Introduce tells another proxy for which host this connection is, after STARTTLS unless config is nil. It closes the connection if it fails.
func (u *Upstream) Introduce(ctx context.Context, config *tls.Config, host string) error {
	return u.introduce(ctx, config, message{option: nbdwire.OptHost, data: []byte(host)})
}

// Relay is Introduce for a client of this agent's proxy.
func (u *Upstream) Relay(ctx context.Context, config *tls.Config, c Client) error {
	text, err := json.Marshal(c)
	if err != nil {
		return errors.Join(err, u.Close())
	}
	return u.introduce(ctx, config, message{option: nbdwire.OptRelay, data: text})
}

// Reach tests whether the volume's gateway answers, also with large packets. It closes the connection if it fails.
func (u *Upstream) Reach(ctx context.Context, volume string) error {
	return u.within(ctx, echoTime+answerTime, func() error {
		echo := message{
			option: nbdwire.OptEcho,
			data:   append(nbdwire.AppendData(nil, []byte(volume)), make([]byte, echoSize)...),
		}
		switch reply, err := u.ask(echo, func(message) error { return nil }); {
		case err != nil, reply.kind == nbdwire.RepAck:
			return err
		case reply.kind == nbdwire.RepErrPolicy:
			return Refusal(reply.data)
		default:
			return fmt.Errorf("%w: %s", ErrUnreached, reply.data)
		}
	})
}

func (u *Upstream) introduce(ctx context.Context, config *tls.Config, who message) error {
	return u.setUp(ctx, func() error {
		if config != nil {
			if err := u.tell(message{option: nbdwire.OptStartTLS}); err != nil {
				return err
			}
			secured := bulktls.New(u.Conn, tls.Client, config)
			if err := secured.HandshakeContext(ctx); err != nil {
				return err
			}
			u.Conn = secured
		}
		return u.tell(who)
	})
}

func (u *Upstream) setUp(ctx context.Context, f func() error) error {
	return u.within(ctx, answerTime, f)
}

func (u *Upstream) within(ctx context.Context, limit time.Duration, f func() error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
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
		reply.option = option.option
		if reply.kind, reply.data, err = nbdwire.ReadReply(u, option.option); err == nil {
			err = f(reply)
		}
	}
	return reply, err
}

// tell sends an option that has to succeed.
func (u *Upstream) tell(option message) error {
	reply, err := u.ask(option, func(message) error { return nil })
	if err == nil && reply.kind != nbdwire.RepAck {
		return Refusal(reply.data)
	}
	return err
}

// End closes the connection, and calls Closed.
func (u *Upstream) End() {
	if _ = u.Close(); u.Closed != nil {
		u.Closed()
	}
}

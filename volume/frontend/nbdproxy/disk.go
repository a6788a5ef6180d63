package nbdproxy

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/internal/network/rawsock"
	"github.com/gravenio/graven/internal/wait"
)

// ErrUnmapped means that the gateway has refused a mapping, which therefore has ended permanently.
var ErrUnmapped = errors.New("the volume is no longer mapped to this host")

// UseMapping makes this a connection for one of a volume's mappings. It closes the connection if it fails.
func (u *Upstream) UseMapping(ctx context.Context, volume, id string) error {
	question := message{option: nbdwire.OptMapping, data: append(nbdwire.AppendData(nil, volume), id...)}
	return u.within(ctx, serverTime, func() error {
		switch reply, err := u.ask(question, func(message) error { return nil }); {
		case err != nil, reply.kind == nbdwire.RepAck:
			return err
		case reply.kind == nbdwire.RepErrUnmapped:
			return ErrUnmapped
		default:
			return Refusal(reply.data)
		}
	})
}

// Size asks the server for the size of a volume's disk, without becoming its client. It closes the connection if it
// fails.
func (u *Upstream) Size(ctx context.Context, volume string) (uint64, error) {
	return u.describe(ctx, nbdwire.OptInfo, volume)
}

func (u *Upstream) describe(ctx context.Context, option uint32, volume string) (size uint64, _ error) {
	const exportInfo = 12 // bytes: its type, the size and the flags
	question := message{option: option, data: append(nbdwire.AppendData(nil, volume), 0, 0)}
	err := u.within(ctx, serverTime, func() error {
		last, err := u.ask(question, func(reply message) error {
			if reply.kind == nbdwire.RepInfo && len(reply.data) == exportInfo &&
				binary.BigEndian.Uint16(reply.data) == nbdwire.InfoExport {
				size = binary.BigEndian.Uint64(reply.data[2:])
			}
			return nil
		})
		switch {
		case err != nil:
			return err
		case last.kind != nbdwire.RepAck:
			return Refusal(last.data)
		case size == 0:
			return errors.New("the server has not named the disk's size")
		}
		return nil
	})
	return size, err
}

// Disk is a connection on which a client in this process sends requests, and gets simple replies. It has the watch that
// a proxy has for clients that reconnect. One goroutine may read while another writes.
type Disk struct {
	io.ReadWriter
	Size uint64

	server  *Upstream
	traffic *traffic
	unwatch func()
}

// Open makes this the connection of a volume's client. The server has then closed the client's other connection, and
// has drained it. Open closes the connection if it fails; the caller calls End or Close.
func (u *Upstream) Open(ctx context.Context, volume string, log *slog.Logger) (*Disk, error) {
	size, err := u.describe(ctx, nbdwire.OptGo, volume)
	if err != nil {
		return nil, err
	}
	d := &Disk{ReadWriter: rawsock.Of(u.Conn), Size: size, server: u, traffic: newTraffic(false)}
	d.traffic.reconnects = true
	d.unwatch = wait.Background(context.WithoutCancel(ctx), watch{u, d.traffic, log}.run)
	return d, nil
}

// Asked tells the watch that a request is about to be sent.
func (d *Disk) Asked() { d.traffic.expect(1) }

// Answered tells the watch that a whole reply has arrived.
func (d *Disk) Answered() { d.traffic.answered(1) }

// Close ends the connection without a disconnect in order. It may be called twice.
func (d *Disk) Close() {
	d.server.End()
	d.unwatch()
}

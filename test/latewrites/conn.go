package latewrites

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
)

const (
	block                          = 4096
	read, write, disconnect, flush = 0, 1, 2, 3
)

// ErrRefused is the error of a request that the server has answered with EPERM.
var ErrRefused = errors.New("the request was refused")

// Conn is an NBD connection after its handshake, with simple replies and one request at a time. Each block holds a number.
type Conn struct{ net.Conn }

// Open negotiates structured replies, by which the server recognizes a client that may reconnect, and chooses an export. The
// error of a refusal has the server's text. Get does not work on such a connection.
func Open(conn net.Conn, export string) (Conn, error) {
	const optGo, optStructured, repAck, repIsError = 7, 8, 1, 1 << 31
	option := func(b []byte, option uint32, data []byte) []byte {
		b = binary.BigEndian.AppendUint32(append(b, "IHAVEOPT"...), option)
		return append(binary.BigEndian.AppendUint32(b, uint32(len(data))), data...)
	}
	name := append(binary.BigEndian.AppendUint32(nil, uint32(len(export))), export+"\x00\x00"...)
	_, err := io.ReadFull(conn, make([]byte, 18))
	if err == nil {
		_, err = conn.Write(option(option([]byte{0, 0, 0, 3}, optStructured, nil), optGo, name))
	}
	for err == nil {
		var head struct{ Magic, MoreMagic, Option, Kind, Length uint32 }
		if err = binary.Read(conn, binary.BigEndian, &head); err != nil {
			break
		}
		text := make([]byte, min(head.Length, 1<<16))
		switch _, err = io.ReadFull(conn, text); {
		case head.Kind&repIsError != 0:
			err = errors.New(string(text))
		case err == nil && head.Option == optGo && head.Kind == repAck:
			return Conn{conn}, nil
		}
	}
	return Conn{}, errors.Join(err, conn.Close())
}

func request(command uint16, at int, value uint64) []byte {
	b, _ := binary.Append(nil, binary.BigEndian, struct { // its size is fixed
		Magic          uint32
		Flags, Command uint16
		Cookie, Offset uint64
		Length         uint32
	}{0x25609513, 0, command, 0, uint64(at) * block, block})
	if command == write {
		b = append(binary.BigEndian.AppendUint64(b, value), make([]byte, block-8)...)
	}
	return b
}

func (c Conn) ask(request []byte) error {
	var reply [16]byte
	_, err := c.Write(request)
	if err == nil {
		_, err = io.ReadFull(c, reply[:])
	}
	switch code := binary.BigEndian.Uint32(reply[4:]); code {
	case 0:
		return err
	case 1:
		return ErrRefused
	default:
		return fmt.Errorf("error number %d", code)
	}
}

// Get reads a block.
func (c Conn) Get(at int) (uint64, error) {
	if err := c.ask(request(read, at, 0)); err != nil {
		return 0, err
	}
	var data [block]byte
	_, err := io.ReadFull(c, data[:])
	return binary.BigEndian.Uint64(data[:]), err
}

// Put writes a block.
func (c Conn) Put(at int, value uint64) error { return c.ask(request(write, at, value)) }

// Begin returns when the server has read a write. No request may follow.
func (c Conn) Begin(at int, value uint64) error {
	return c.ask(append(request(write, at, value), request(flush, 0, 0)...))
}

// Delay sends a write without its last byte. arrive sends that byte, and waits for an answer or the connection's end.
func (c Conn) Delay(at int, value uint64) (arrive func()) {
	b := request(write, at, value)
	_, _ = c.Write(b[:len(b)-1]) // the write may or may not happen
	return func() { _ = c.ask(b[len(b)-1:]) }
}

// Disconnect ends the connection in order.
func (c Conn) Disconnect() {
	_, _ = c.Write(request(disconnect, 0, 0)) // the caller sees the effect
	_, _ = io.Copy(io.Discard, c)
	_ = c.Close()
}

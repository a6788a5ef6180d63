package nbd

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// errDone means that the client has left during the handshake.
var errDone = errors.New("the client has ended the negotiation")

// handshake negotiates until the client has chosen an export.
func (c *conn) handshake() error {
	hello := binary.BigEndian.AppendUint64(nil, magicServer)
	hello = binary.BigEndian.AppendUint64(hello, magicOption)
	hello = binary.BigEndian.AppendUint16(hello, flagFixedNewstyle|flagNoZeroes)
	if _, err := c.net.Write(hello); err != nil {
		return err
	}
	var flags [4]byte
	if _, err := io.ReadFull(c.in, flags[:]); err != nil {
		return err
	}
	client := binary.BigEndian.Uint32(flags[:])
	if client&^(flagFixedNewstyle|flagNoZeroes) != 0 {
		return fmt.Errorf("unknown client flags %#x", client)
	}
	for {
		var head [16]byte
		if _, err := io.ReadFull(c.in, head[:]); err != nil {
			return err
		}
		if magic := binary.BigEndian.Uint64(head[:]); magic != magicOption {
			return fmt.Errorf("option with magic %#x", magic)
		}
		option, n := binary.BigEndian.Uint32(head[8:]), binary.BigEndian.Uint32(head[12:])
		if n > maxOption {
			return fmt.Errorf("option %d with %d bytes, at most %d", option, n, maxOption)
		}
		data := make([]byte, n)
		if _, err := io.ReadFull(c.in, data); err != nil {
			return err
		}
		chosen, err := c.option(option, data, client&flagNoZeroes != 0)
		if chosen || err != nil {
			return err
		}
	}
}

// option answers an option, and reports whether the client has chosen an export.
func (c *conn) option(option uint32, data []byte, noZeroes bool) (chosen bool, err error) {
	switch option {
	case optExportName:
		e, err := c.enter(data)
		if err != nil { // the option has no answer for that
			return false, fmt.Errorf("the client asks for the export %.100q: %w", data, err)
		}
		c.choose(e)
		reply := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(nil, e.disk.Size()), c.flagsOf(e))
		if !noZeroes {
			reply = append(reply, make([]byte, 124)...)
		}
		_, err = c.net.Write(reply)
		return true, err
	case optAbort:
		return false, errors.Join(errDone, c.reply(option, repAck, nil))
	case optList:
		if len(data) > 0 {
			return false, c.reply(option, repErrInvalid, []byte("LIST has no data"))
		}
		return false, c.list()
	case optInfo, optGo:
		return c.info(option, data)
	case optStructured:
		if len(data) > 0 {
			return false, c.reply(option, repErrInvalid, []byte("STRUCTURED_REPLY has no data"))
		}
		c.structured = true
		return false, c.reply(option, repAck, nil)
	case optListMeta, optSetMeta:
		return false, c.metaContext(option, data)
	case optEcho:
		if c.proxied != nil {
			return false, c.reply(option, repAck, data)
		}
	}
	return false, c.reply(option, repErrUnsup, []byte("this server does not support the option"))
}

// list answers LIST.
func (c *conn) list() error {
	var b []byte
	for _, name := range append([]string{c.opts.Name}, c.snapshotNames()...) {
		b = appendReply(b, optList, repServer, append(binary.BigEndian.AppendUint32(nil, uint32(len(name))), name...))
	}
	_, err := c.net.Write(appendReply(b, optList, repAck, nil))
	return err
}

// info answers INFO and GO.
func (c *conn) info(option uint32, data []byte) (chosen bool, err error) {
	name, asked, ok := parseInfo(data)
	if !ok {
		return false, c.reply(option, repErrInvalid, []byte("the option's lengths don't fit"))
	}
	if len(name) > maxName {
		return false, c.reply(option, repErrTooBig, []byte("the name is too long"))
	}
	find := c.find
	if option == optGo {
		find = c.enter
	}
	e, err := find(name)
	if err != nil {
		return false, c.refuse(option, err)
	}
	if option == optGo {
		c.choose(e)
	}
	export := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint16(nil, infoExport), e.disk.Size())
	replies := [][]byte{binary.BigEndian.AppendUint16(export, c.flagsOf(e))}
	sizes := binary.BigEndian.AppendUint16(nil, infoBlockSize)
	for _, size := range []uint32{minBlock, bestBlock, MaxPayload} {
		sizes = binary.BigEndian.AppendUint32(sizes, size)
	}
	replies = append(replies, sizes)
	for ; len(asked) > 0; asked = asked[2:] {
		if binary.BigEndian.Uint16(asked) == infoName {
			replies = append(replies, append(binary.BigEndian.AppendUint16(nil, infoName), e.name...))
		}
	}
	for _, r := range replies {
		if err := c.reply(option, repInfo, r); err != nil {
			return false, err
		}
	}
	return option == optGo, c.reply(option, repAck, nil)
}

// parseInfo returns the name in the data of INFO or GO, and the requests, two bytes each.
func parseInfo(data []byte) (name, asked []byte, ok bool) {
	if len(data) < 4 {
		return nil, nil, false
	}
	n := uint64(binary.BigEndian.Uint32(data))
	if data = data[4:]; uint64(len(data)) < n+2 {
		return nil, nil, false
	}
	name, data = data[:n], data[n:]
	asked = data[2:]
	return name, asked, len(asked) == 2*int(binary.BigEndian.Uint16(data))
}

func (c *conn) reply(option, kind uint32, data []byte) error {
	_, err := c.net.Write(appendReply(nil, option, kind, data))
	return err
}

func appendReply(b []byte, option, kind uint32, data []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, magicOptionReply)
	b = binary.BigEndian.AppendUint32(b, option)
	b = binary.BigEndian.AppendUint32(b, kind)
	b = binary.BigEndian.AppendUint32(b, uint32(len(data)))
	return append(b, data...)
}

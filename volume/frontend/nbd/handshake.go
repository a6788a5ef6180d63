package nbd

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

// errDone means that the client has left during the handshake.
var errDone = errors.New("the client has ended the negotiation")

// handshake negotiates until the client has chosen an export.
func (c *conn) handshake() error {
	client, err := nbdwire.Greet(c.net, c.in)
	if err != nil {
		return err
	}
	for {
		option, data, err := nbdwire.ReadOption(c.in)
		if err != nil {
			return err
		}
		chosen, err := c.option(option, data, client&nbdwire.FlagNoZeroes != 0)
		if chosen || err != nil {
			return err
		}
	}
}

// option answers an option, and reports whether the client has chosen an export.
func (c *conn) option(option uint32, data []byte, noZeroes bool) (chosen bool, err error) {
	switch option {
	case nbdwire.OptExportName:
		e, err := c.enter(data)
		if err != nil { // the option has no answer for that
			return false, fmt.Errorf("the client asks for the export %.100q: %w", data, err)
		}
		c.choose(e)
		reply := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(nil, e.disk.Size()), c.flagsOf(e))
		if !noZeroes {
			reply = append(reply, make([]byte, nbdwire.ExportZeroes)...)
		}
		_, err = c.net.Write(reply)
		return true, err
	case nbdwire.OptAbort:
		return false, errors.Join(errDone, c.reply(option, nbdwire.RepAck, nil))
	case nbdwire.OptList:
		if len(data) > 0 {
			return false, c.reply(option, nbdwire.RepErrInvalid, []byte("LIST has no data"))
		}
		return false, c.list()
	case nbdwire.OptInfo, nbdwire.OptGo:
		return c.info(option, data)
	case nbdwire.OptStructured:
		if len(data) > 0 {
			return false, c.reply(option, nbdwire.RepErrInvalid, []byte("STRUCTURED_REPLY has no data"))
		}
		c.structured = true
		return false, c.reply(option, nbdwire.RepAck, nil)
	case nbdwire.OptListMeta, nbdwire.OptSetMeta:
		return false, c.metaContext(option, data)
	case nbdwire.OptEcho:
		if c.proxied != nil {
			return false, c.reply(option, nbdwire.RepAck, data)
		}
	case nbdwire.OptMapping:
		if m, ok := c.proxied.(mapped); ok {
			return false, c.nameMapping(m, data)
		}
	}
	return false, c.reply(option, nbdwire.RepErrUnsup, []byte("this server does not support the option"))
}

// list answers LIST.
func (c *conn) list() error {
	var b []byte
	for _, name := range append([]string{c.opts.Name}, c.snapshotNames()...) {
		b = nbdwire.AppendReply(b, nbdwire.OptList, nbdwire.RepServer, nbdwire.AppendData(nil, name))
	}
	_, err := c.net.Write(nbdwire.AppendReply(b, nbdwire.OptList, nbdwire.RepAck, nil))
	return err
}

// info answers INFO and GO.
func (c *conn) info(option uint32, data []byte) (chosen bool, err error) {
	name, asked, ok := parseInfo(data)
	if !ok {
		return false, c.reply(option, nbdwire.RepErrInvalid, []byte("the option's lengths don't fit"))
	}
	if len(name) > nbdwire.MaxString {
		return false, c.reply(option, nbdwire.RepErrTooBig, []byte("the name is too long"))
	}
	find := c.find
	if option == nbdwire.OptGo {
		find = c.enter
	}
	e, err := find(name)
	if err != nil {
		return false, c.refuse(option, err)
	}
	if option == nbdwire.OptGo {
		c.choose(e)
	}
	export := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint16(nil, nbdwire.InfoExport), e.disk.Size())
	replies := [][]byte{binary.BigEndian.AppendUint16(export, c.flagsOf(e))}
	sizes := binary.BigEndian.AppendUint16(nil, nbdwire.InfoBlockSize)
	for _, size := range []uint32{minBlock, bestBlock, MaxPayload} {
		sizes = binary.BigEndian.AppendUint32(sizes, size)
	}
	replies = append(replies, sizes)
	for ; len(asked) > 0; asked = asked[2:] {
		if binary.BigEndian.Uint16(asked) == nbdwire.InfoName {
			replies = append(replies, append(binary.BigEndian.AppendUint16(nil, nbdwire.InfoName), e.name...))
		}
	}
	for _, r := range replies {
		if err := c.reply(option, nbdwire.RepInfo, r); err != nil {
			return false, err
		}
	}
	return option == nbdwire.OptGo, c.reply(option, nbdwire.RepAck, nil)
}

// parseInfo returns the name in the data of INFO or GO, and the requests, two bytes each.
func parseInfo(data []byte) (name, asked []byte, ok bool) {
	if name, data, ok = nbdwire.CutData(data); !ok || len(data) < 2 {
		return nil, nil, false
	}
	asked = data[2:]
	return name, asked, len(asked) == 2*int(binary.BigEndian.Uint16(data))
}

func (c *conn) reply(option, kind uint32, data []byte) error {
	_, err := c.net.Write(nbdwire.AppendReply(nil, option, kind, data))
	return err
}

package nbdproxy

import (
	"encoding/binary"
	"fmt"
	"io"
)

// Numbers of the negotiation.
const (
	greeting                        = "NBDMAGICIHAVEOPT\x00\x03" // fixed newstyle, no zeroes
	magicOption                     = 0x49484156454f5054
	magicReply                      = 0x3e889045565a9
	flagFixedNewstyle, flagNoZeroes = 1, 2

	optExportName = 1
	optAbort      = 2
	optList       = 3
	optStartTLS   = 5
	optInfo       = 6
	optGo         = 7
	optStructured = 8
	optListMeta   = 9
	optSetMeta    = 10
	optHost       = 0x47525601
	optEcho       = 0x47525602
	optRelay      = 0x47525603

	repAck            = 1
	repServer         = 2
	repIsError        = 1 << 31
	repErrUnsup       = repIsError + 1
	repErrPolicy      = repIsError + 2
	repErrInvalid     = repIsError + 3
	repErrTLSRequired = repIsError + 5
	repErrUnknown     = repIsError + 6

	maxOption                = 64 << 10 // bytes of an option or a reply
	maxText                  = 4096
	exportSize, exportZeroes = 10, 124 // of the answer to EXPORT_NAME
)

// message is an option, or a reply to an option.
type message struct {
	option, kind uint32 // only a reply has a kind
	data         []byte
}

func (m message) isLast() bool { return m.kind == repAck || m.kind&repIsError != 0 }

func (m message) asOption() []byte {
	return appendData(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, magicOption), m.option), m.data)
}

func (m message) asReply() []byte {
	b := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, magicReply), m.option)
	return appendData(binary.BigEndian.AppendUint32(b, m.kind), m.data)
}

func appendData(b, data []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(data))), data...)
}

// export returns the export that a message names.
func (m message) export() (_ string, ok bool) {
	name := m.data
	if m.option != optExportName {
		if len(name) < 4 || uint64(binary.BigEndian.Uint32(name)) > uint64(len(name)-4) {
			return "", false
		}
		name = name[4:][:binary.BigEndian.Uint32(name)]
	}
	return string(name), true
}

// orNamed replaces the empty name of an export.
func (m message) orNamed(export string) message {
	switch name, ok := m.export(); {
	case !ok || name != "":
	case m.option == optExportName:
		m.data = []byte(export)
	default:
		m.data = append(appendData(nil, []byte(export)), m.data[4:]...)
	}
	return m
}

// readMessage reads nothing beyond the message, so no plain text that follows STARTTLS passes for encrypted.
func readMessage(r io.Reader, magic uint64) (m message, err error) {
	head := make([]byte, 16, 20)
	if magic == magicReply {
		head = head[:20]
	}
	if _, err := io.ReadFull(r, head); err != nil {
		return m, err
	}
	n := binary.BigEndian.Uint32(head[len(head)-4:])
	if binary.BigEndian.Uint64(head) != magic || n > maxOption {
		return m, fmt.Errorf("%x begins no message of NBD's negotiation with up to %d bytes", head, maxOption)
	}
	m = message{option: binary.BigEndian.Uint32(head[8:]), data: make([]byte, n)}
	if magic == magicReply {
		m.kind = binary.BigEndian.Uint32(head[12:])
	}
	_, err = io.ReadFull(r, m.data)
	return m, err
}

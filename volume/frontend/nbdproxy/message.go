package nbdproxy

import (
	"io"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

// message is an option, or a reply to an option.
type message struct {
	option, kind uint32 // only a reply has a kind
	data         []byte
}

func (m message) isLast() bool { return m.kind == nbdwire.RepAck || m.kind&nbdwire.RepIsError != 0 }

func (m message) asOption() []byte { return nbdwire.AppendOption(nil, m.option, m.data) }

func (m message) asReply() []byte { return nbdwire.AppendReply(nil, m.option, m.kind, m.data) }

// export returns the export that a message names.
func (m message) export() (_ string, ok bool) {
	if m.option == nbdwire.OptExportName {
		return string(m.data), true
	}
	name, _, ok := nbdwire.CutData(m.data)
	return string(name), ok
}

// orNamed replaces the empty name of an export.
func (m message) orNamed(export string) message {
	switch name, ok := m.export(); {
	case !ok || name != "":
	case m.option == nbdwire.OptExportName:
		m.data = []byte(export)
	default:
		m.data = append(nbdwire.AppendData(nil, []byte(export)), m.data[4:]...)
	}
	return m
}

func readOption(r io.Reader) (m message, err error) {
	m.option, m.data, err = nbdwire.ReadOption(r)
	return m, err
}

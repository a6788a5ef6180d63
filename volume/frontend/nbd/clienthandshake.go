package nbd

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

// Errors of Connect; test with errors.Is.
var (
	// ErrNoServer: the other end has closed the connection without a greeting.
	ErrNoServer = errors.New("no NBD server answers")
	// ErrRefused: the server refuses what the client asks for. The text says why.
	ErrRefused = errors.New("the NBD server refuses")
	// ErrNoContext: the server can't compare the export with the older snapshot, or has no structured replies.
	ErrNoContext = errors.New("the NBD server can't tell the state of parts in")
)

// greet answers the server's greeting.
func (c *Client) greet() error {
	var hello [18]byte
	if _, err := io.ReadFull(c.net, hello[:]); err != nil {
		return fmt.Errorf("%w: %w", ErrNoServer, err)
	}
	if binary.BigEndian.Uint64(hello[:]) != nbdwire.MagicServer ||
		binary.BigEndian.Uint64(hello[8:]) != nbdwire.MagicOption || hello[17]&nbdwire.FlagFixedNewstyle == 0 {
		return fmt.Errorf("the server begins with %q, and does not speak NBD's newstyle", hello)
	}
	flags := uint32(binary.BigEndian.Uint16(hello[16:]) & (nbdwire.FlagFixedNewstyle | nbdwire.FlagNoZeroes))
	_, err := c.net.Write(binary.BigEndian.AppendUint32(nil, flags))
	return err
}

// negotiate chooses an export and its contexts.
func (c *Client) negotiate(export, older string) error {
	if err := c.greet(); err != nil {
		return err
	}
	if err := c.ask(nbdwire.OptStructured, nil, func(uint32, []byte) error { return nil }); err != nil {
		return err
	}
	if err := c.chooseContexts(export, older); err != nil {
		return err
	}
	_, err := c.choose(export)
	return err
}

// choose ends the negotiation, and returns the export's flags.
func (c *Client) choose(export string) (flags uint16, err error) {
	err = c.ask(nbdwire.OptGo, append(nbdwire.AppendData(nil, export), 0, 0), func(kind uint32, data []byte) error {
		if kind == nbdwire.RepInfo && len(data) == 12 && binary.BigEndian.Uint16(data) == nbdwire.InfoExport {
			c.size, flags = binary.BigEndian.Uint64(data[2:]), binary.BigEndian.Uint16(data[10:])
		}
		return nil
	})
	return flags, err
}

func (c *Client) chooseContexts(export, older string) error {
	names := []string{contextName}
	if older != "" {
		names = append(names, changesContext+older)
	}
	b := binary.BigEndian.AppendUint32(nbdwire.AppendData(nil, export), uint32(len(names)))
	for _, name := range names {
		b = nbdwire.AppendData(b, name)
	}
	c.contexts = map[string]uint32{}
	err := c.ask(nbdwire.OptSetMeta, b, func(kind uint32, data []byte) error {
		if kind != nbdwire.RepMetaContext || len(data) < 4 || !slices.Contains(names, string(data[4:])) {
			return fmt.Errorf("the NBD server answers with a context that was not asked for: %.100q", data)
		}
		c.contexts[string(data[4:])] = binary.BigEndian.Uint32(data)
		return nil
	})
	for _, name := range names {
		if _, ok := c.contexts[name]; err == nil && !ok {
			err = fmt.Errorf("%w %s", ErrNoContext, name)
		}
	}
	return err
}

// ask sends an option, and calls f for each reply before the last.
func (c *Client) ask(option uint32, data []byte, f func(kind uint32, data []byte) error) error {
	if _, err := c.net.Write(nbdwire.AppendOption(nil, option, data)); err != nil {
		return err
	}
	for {
		kind, data, err := nbdwire.ReadReply(c.net, option)
		switch {
		case err != nil:
			return err
		case kind == nbdwire.RepAck:
			return nil
		case kind&nbdwire.RepIsError != 0:
			return fmt.Errorf("%w option %d with %#x: %s", ErrRefused, option, kind, data)
		}
		if err := f(kind, data); err != nil {
			return err
		}
	}
}

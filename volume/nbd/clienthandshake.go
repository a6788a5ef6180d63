package nbd

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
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
	if binary.BigEndian.Uint64(hello[:]) != magicServer || binary.BigEndian.Uint64(hello[8:]) != magicOption || hello[17]&flagFixedNewstyle == 0 {
		return fmt.Errorf("the server begins with %q, and does not speak NBD's newstyle", hello)
	}
	flags := uint32(binary.BigEndian.Uint16(hello[16:]) & (flagFixedNewstyle | flagNoZeroes))
	_, err := c.net.Write(binary.BigEndian.AppendUint32(nil, flags))
	return err
}

// negotiate chooses an export and its contexts.
func (c *Client) negotiate(export, older string) error {
	if err := c.greet(); err != nil {
		return err
	}
	if err := c.ask(optStructured, nil, func(uint32, []byte) error { return nil }); err != nil {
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
	err = c.ask(optGo, append(appendText(nil, export), 0, 0), func(kind uint32, data []byte) error {
		if kind == repInfo && len(data) == 12 && binary.BigEndian.Uint16(data) == infoExport {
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
	b := binary.BigEndian.AppendUint32(appendText(nil, export), uint32(len(names)))
	for _, name := range names {
		b = appendText(b, name)
	}
	c.contexts = map[string]uint32{}
	err := c.ask(optSetMeta, b, func(kind uint32, data []byte) error {
		if kind != repMetaContext || len(data) < 4 || !slices.Contains(names, string(data[4:])) {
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

func appendText(b []byte, text string) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(text))), text...)
}

// ask sends an option, and calls f for each reply before the last.
func (c *Client) ask(option uint32, data []byte, f func(kind uint32, data []byte) error) error {
	b := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, magicOption), option)
	if _, err := c.net.Write(append(binary.BigEndian.AppendUint32(b, uint32(len(data))), data...)); err != nil {
		return err
	}
	for {
		kind, data, err := c.answer(option)
		switch {
		case err != nil:
			return err
		case kind == repAck:
			return nil
		case kind&repIsError != 0:
			return fmt.Errorf("%w option %d with %#x: %s", ErrRefused, option, kind, data)
		}
		if err := f(kind, data); err != nil {
			return err
		}
	}
}

func (c *Client) answer(option uint32) (kind uint32, data []byte, err error) {
	var head [20]byte
	if _, err := io.ReadFull(c.net, head[:]); err != nil {
		return 0, nil, err
	}
	n := binary.BigEndian.Uint32(head[16:])
	if binary.BigEndian.Uint64(head[:]) != magicOptionReply || binary.BigEndian.Uint32(head[8:]) != option || n > maxOption {
		return 0, nil, fmt.Errorf("the NBD server answers option %d with %x", option, head)
	}
	data = make([]byte, n)
	_, err = io.ReadFull(c.net, data)
	return binary.BigEndian.Uint32(head[12:]), data, err
}

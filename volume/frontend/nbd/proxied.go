package nbd

import (
	"context"
	"errors"
	"net"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

// proxied is an accepted connection of a client on another machine. Such a client has one connection to the disk, and a view of the disk of its own.
type proxied interface {
	// Transport returns the connection itself.
	Transport() net.Conn
	// Enter is called before the client is told that it has the disk, and settles its earlier connections. The client gets the text of
	// an error, unless Options.Code hangs up. leave is called when the connection has ended; inOrder says that the client has sent DISC.
	Enter(ctx context.Context, v Visitor) (disk Disk, leave func(inOrder bool), err error)
}

// mapped is a proxied connection that can be for a mapping, by which a host has the disk over NVMe.
type mapped interface {
	// UseMapping has Enter admit the client of a mapping. It returns false if the mapping has ended.
	UseMapping(ctx context.Context, id string) (bool, error)
}

// nameMapping answers the option that names a mapping.
func (c *conn) nameMapping(m mapped, data []byte) (err error) {
	_, id, ok := nbdwire.CutData(data)
	if !ok || len(id) == 0 {
		return c.reply(nbdwire.OptMapping, nbdwire.RepErrInvalid, []byte("the option's lengths don't fit"))
	}
	c.whileConnected(func() { ok, err = m.UseMapping(c.ctx, string(id)) })
	switch {
	case err != nil:
		return c.refuse(nbdwire.OptMapping, notAdmitted{err})
	case !ok:
		return c.reply(nbdwire.OptMapping, nbdwire.RepErrUnmapped, nil)
	}
	return c.reply(nbdwire.OptMapping, nbdwire.RepAck, nil)
}

// flagsOf returns an export's flags for this client.
func (c *conn) flagsOf(e *export) uint16 {
	if c.proxied != nil && e.snapshot == nil {
		return e.flags &^ nbdwire.FlagCanMultiConn
	}
	return e.flags
}

// enter is find for a client that chooses the export.
func (c *conn) enter(name []byte) (*export, error) {
	e, err := c.find(name)
	if err != nil || c.proxied == nil || e != c.live {
		return e, err
	}
	var disk Disk
	var leave func(bool)
	c.whileConnected(func() { disk, leave, err = c.proxied.Enter(c.ctx, c.visitor(false)) })
	if err != nil {
		return nil, notAdmitted{err}
	}
	c.admitted = map[bool]func(bool){false: func(bool) { leave(errors.Is(c.reason(), errLeaves)) }}
	return c.diskExport(disk), nil // with memory of its own, so a client that stalls in a write delays no other client
}

package nvmetarget

import (
	"errors"
	"slices"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/internal/network/nvmewire"
)

// maxDiscard is the longest NBD request for a discard, in bytes.
const maxDiscard = 1 << 30

// extent is a range of the disk, in bytes.
type extent struct{ off, n uint64 }

// request is a command in the terms of NBD.
type request struct {
	id      uint16
	command uint16
	extents []extent // only a discard has several, or long ones
	data    []byte
}

// serveIO forwards the commands of the I/O queue, and returns why the queue has ended.
func (c *controller) serveIO() error {
	var last *link
	flush := func() {
		if last != nil {
			last.flush()
		}
	}
	defer c.closeLink()
	for room := make([]extent, 0, 1); ; {
		command, data, err := c.io.next(flush)
		if err != nil {
			return err
		}
		// First, since the open tells the disk's size.
		l, status := c.activate(true)
		r := request{id: command.ID(), extents: room, data: data}
		if l != nil {
			status = c.translate(&command, &r)
		}
		if l != nil && status == nvmewire.Inaccessible {
			l.fail(errors.New("the gateway has not named the disk's size"))
		}
		if status != nvmewire.Success || len(r.extents) == 0 {
			c.io.complete(r.id, failure(status), true)
			continue
		}
		last = l
		if err := l.forward(&r); err != nil {
			return err
		}
	}
}

// closeLink ends the link of a controller whose I/O queue has ended.
func (c *controller) closeLink() {
	c.mu.Lock()
	l := c.link
	c.link = nil
	c.mu.Unlock()
	if l != nil {
		l.close()
	}
}

// translate completes the request for a command. The request has no extents if there is nothing to do.
func (c *controller) translate(command *nvmewire.Command, r *request) nvmewire.Status {
	const allNamespaces, deallocate = 1<<32 - 1, 1 << 2
	opcode := command.Opcode()
	if n := command.Namespace(); n != namespaceID && (n != allNamespaces || opcode != nvmewire.OpFlush) {
		return nvmewire.InvalidNamespace
	}

	switch opcode {
	case nvmewire.OpFlush:
		r.command, r.extents = nbdwire.CmdFlush, append(r.extents, extent{})
		return nvmewire.Success
	case nvmewire.OpDataset:
		if command.Dword(11)&deallocate == 0 { // the other attributes are hints
			return nvmewire.Success
		}
		return c.translateDiscard(int(byte(command.Dword(10)))+1, r)
	case nvmewire.OpRead:
		r.command = nbdwire.CmdRead
	case nvmewire.OpWrite:
		r.command = nbdwire.CmdWrite
	case nvmewire.OpWriteZeroes:
		r.command = nbdwire.CmdWriteZeroes
	default:
		return nvmewire.InvalidOpcode
	}

	e, status := c.extentOf(command.Qword(10), uint64(uint16(command.Dword(12)))+1)
	r.extents = append(r.extents, e)
	if opcode != nvmewire.OpWriteZeroes && (e.n != uint64(command.Length()) || e.n > nvmewire.MaxData) {
		return nvmewire.InvalidLength
	}
	return status
}

// translateDiscard takes the ranges of a Dataset Management. Linux sends room for 256 ranges, however many it has.
func (c *controller) translateDiscard(ranges int, r *request) nvmewire.Status {
	const rangeSize = 16
	if len(r.data) < ranges*rangeSize {
		return nvmewire.InvalidLength
	}
	for one := range slices.Chunk(r.data[:ranges*rangeSize], rangeSize) {
		e, status := c.extentOf(le.Uint64(one[8:]), uint64(le.Uint32(one[4:])))
		if status != nvmewire.Success {
			return status
		}
		if e.n > 0 {
			r.extents = append(r.extents, e)
		}
	}
	r.command, r.data = nbdwire.CmdTrim, nil
	return nvmewire.Success
}

// extentOf refuses blocks beyond the disk's end. It asks the gateway first, because the host may have learned of growth
// on another path.
func (c *controller) extentOf(first, blocks uint64) (extent, nvmewire.Status) {
	unit := uint64(c.mapping.BlockSize)
	fits := func(size uint64) bool { return first <= size/unit && blocks <= size/unit-first }
	c.mu.Lock()
	size := c.size
	c.mu.Unlock()

	e := extent{first * unit, blocks * unit}
	if fits(size) {
		return e, nvmewire.Success
	}
	switch size, err := c.askSize(); {
	case err != nil:
		return e, nvmewire.Inaccessible
	case !fits(size):
		return e, nvmewire.OutOfRange
	}
	return e, nvmewire.Success
}

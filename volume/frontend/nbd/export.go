package nbd

import (
	"errors"
	"fmt"

	"golang.org/x/sync/semaphore"

	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/volume/internal/fastread"
)

// export is what a client can choose: the disk, or one of its snapshots.
type export struct {
	name     string
	flags    uint16
	disk     Disk
	quick    Quick           // the disk, if it is one
	lender   fastread.Lender // the same
	mapper   Mapper          // the same
	snapshot Snapshot        // nil for the disk
	reads    *buffers        // memory for data
	writes   *buffers        // the same: writes may wait for long
}

// errNoExport means that the client asks for what this server never has.
var errNoExport = errors.New("there is no such export")

func (s *server) diskExport(disk Disk) *export {
	e := &export{name: s.opts.Name, flags: exportFlags, disk: disk, reads: s.newMemory(), writes: s.newMemory()}
	if s.opts.ReadOnly {
		e.flags = snapshotFlags
	}
	e.quick, _ = disk.(Quick)
	e.lender, _ = disk.(fastread.Lender)
	e.mapper, _ = disk.(Mapper)
	return e
}

// snapshotExport returns a snapshot's export. All snapshots share their memory, so that backups leave the disk's alone.
func (s *server) snapshotExport(name string, snapshot Snapshot) *export {
	lender, _ := snapshot.(fastread.Lender)
	return &export{
		name: name, flags: snapshotFlags, disk: readOnly{snapshot}, lender: lender, mapper: snapshot, snapshot: snapshot,
		reads: s.backups, writes: s.backups,
	}
}

func (s *server) newMemory() *buffers {
	return &buffers{Weighted: semaphore.NewWeighted(max(s.opts.Memory/2, MaxPayload))}
}

// find returns what the client means. The disk also has the empty name.
func (c *conn) find(name []byte) (*export, error) {
	if len(name) == 0 || string(name) == c.opts.Name {
		return c.live, c.admit(false)
	}
	return c.openSnapshot(string(name))
}

// refuse answers an option for an export that find has not returned, or returns an error if there is to be no answer.
func (c *conn) refuse(option uint32, err error) error {
	if !errors.Is(err, errNoExport) {
		if _, hangUp := c.codeOf(err); hangUp != nil {
			return hangUp
		}
	}
	if refused, ok := errors.AsType[notAdmitted](err); ok {
		text := refused.Error()
		return c.reply(option, nbdwire.RepErrPolicy, []byte(text[:min(len(text), nbdwire.MaxString)]))
	}
	text := fmt.Sprintf("%v; this server has %s", err, c.opts.Name)
	if names := c.snapshotNames(); len(names) > 0 {
		text += fmt.Sprintf(" and %d snapshots, the newest as %s", len(names), names[len(names)-1])
	}
	return c.reply(option, nbdwire.RepErrUnknown, []byte(text[:min(len(text), nbdwire.MaxString)]))
}

// choose makes an export the one that the client's requests are for.
func (c *conn) choose(e *export) {
	if e != c.opened {
		c.closeSnapshot()
	}
	if c.contextsOf != e.name {
		c.contexts = nil
	}
	c.server.mu.Lock() // for leaving
	defer c.server.mu.Unlock()
	c.export = e
}

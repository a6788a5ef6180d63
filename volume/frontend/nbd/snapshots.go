package nbd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
)

// Snapshot is a disk as it was at one moment. Its methods are called from many goroutines, and return when the request is done.
type Snapshot interface {
	// Size returns the size in bytes. It never changes.
	Size() uint64
	Read(ctx context.Context, p []byte, off uint64) error
	Mapper
	// Older returns the names of the snapshots that are older than this one, the oldest first.
	Older() []string
	// Changes calls f for the parts of a range, one after another, until f returns false. It may end early, but not before the first part.
	// A part that differs from the older snapshot is changed; one that doesn't may be. If the older snapshot no longer exists, that is an error.
	Changes(ctx context.Context, older string, off, n uint64, f func(n uint64, changed bool) bool) error
	// Close is called once, when no other method runs.
	Close()
}

// Snapshots are the snapshots of the disk.
type Snapshots interface {
	// Names returns the names of all, the oldest first.
	Names() []string
	// Open returns the snapshot of a name. It may take its time. The client gets the text of an error, unless [Options].Code hangs up.
	Open(ctx context.Context, name string) (Snapshot, error)
}

// maxListed is how many snapshots an answer names: the newest.
const maxListed = 1024

func newest(names []string) []string { return names[max(0, len(names)-maxListed):] }

// readOnly is a snapshot as a disk. Requests to change it are refused before they get here.
type readOnly struct{ Snapshot }

func (readOnly) Write(context.Context, []byte, uint64) error   { return errors.ErrUnsupported }
func (readOnly) Zero(context.Context, uint64, uint64) error    { return errors.ErrUnsupported }
func (readOnly) Discard(context.Context, uint64, uint64) error { return errors.ErrUnsupported }

// snapshotNames returns the names of the exports that are snapshots.
func (s *server) snapshotNames() []string {
	if s.opts.Snapshots == nil {
		return nil
	}
	var names []string
	for _, name := range newest(s.opts.Snapshots.Names()) {
		names = append(names, s.opts.Name+"@"+name)
	}
	return names
}

// openSnapshot returns the export of a snapshot. It stays open until the client asks for another snapshot, chooses the disk, or leaves.
func (c *conn) openSnapshot(export string) (*export, error) {
	name, ok := strings.CutPrefix(export, c.opts.Name+"@")
	if !ok || c.opts.Snapshots == nil {
		return nil, errNoExport
	}
	if c.opened != nil && c.opened.name == export {
		return c.opened, nil
	}
	c.closeSnapshot()
	if err := c.admit(true); err != nil {
		return nil, err
	}
	var snapshot Snapshot
	var err error
	c.whileConnected(func() { snapshot, err = c.opts.Snapshots.Open(c.ctx, name) })
	if err != nil {
		return nil, fmt.Errorf("can't open the snapshot: %w", err)
	}
	c.opened = c.snapshotExport(export, snapshot)
	return c.opened, nil
}

func (c *conn) closeSnapshot() {
	if c.opened != nil {
		c.opened.snapshot.Close()
		c.opened = nil
	}
}

// whileConnected calls f during the negotiation, which does not have to end meanwhile. If the client leaves, the connection ends at once.
func (c *conn) whileConnected(f func()) {
	_ = c.net.SetReadDeadline(time.Time{})
	var watching sync.WaitGroup
	watching.Go(func() {
		if awaitHangUp(c.net) {
			c.end(errDone)
		}
	})
	f()
	_ = c.net.SetReadDeadline(time.Now()) // ends the watching
	watching.Wait()
	_ = c.net.SetDeadline(time.Now().Add(negotiationTime))
}

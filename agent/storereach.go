package agent

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
)

// certainAfter is how many tests in a row have to fail before the control plane is told.
const certainAfter = 2

// diskTests tests whether the store disks of other daemons can be reached at their addresses. A daemon can't tell that about its own disk: a connection
// from its own host passes no firewall.
type diskTests struct {
	a    *Agent
	asks chan []openapi.StoreAddress // capacity 1
	news wait.Signal                 // the result has changed

	mu     sync.Mutex
	failed map[openapi.StoreAddress]diskFailure
}

type diskFailure struct {
	times int
	first string // why; later texts may differ, and each change of a report is recorded
}

func newDiskTests(a *Agent, news wait.Signal) *diskTests {
	return &diskTests{a: a, asks: make(chan []openapi.StoreAddress, 1), news: news}
}

// asked has disks tested, unless others are still being tested. It never waits.
func (d *diskTests) asked(disks []openapi.StoreAddress) {
	select {
	case d.asks <- disks:
	default:
	}
}

// run tests disks until ctx ends.
func (d *diskTests) run(ctx context.Context) {
	for {
		select {
		case disks := <-d.asks:
			d.test(ctx, disks)
		case <-ctx.Done():
			return
		}
	}
}

func (d *diskTests) test(ctx context.Context, disks []openapi.StoreAddress) {
	failed := map[openapi.StoreAddress]diskFailure{}
	for _, at := range disks {
		if err := d.dial(ctx, at); err != nil {
			failed[at] = diskFailure{1, words.Clip(err.Error(), maxDiskError)}
		}
	}
	if ctx.Err() != nil {
		return
	}
	before := d.unreachable()
	d.mu.Lock()
	for at := range failed {
		if f, again := d.failed[at]; again {
			failed[at] = diskFailure{f.times + 1, f.first}
		}
	}
	d.failed = failed
	d.mu.Unlock()
	if !slices.Equal(before, d.unreachable()) {
		d.news.Notify()
	}
}

// dial asks a disk for a copy that no disk has.
func (d *diskTests) dial(ctx context.Context, at openapi.StoreAddress) error {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	o := copies.ClientOptions{Disk: at.DiskID, Copy: noDisk(d.a.id), Address: at.Address}
	if d.a.opts.DialTLS != nil {
		o.TLS = func(host string) (*tls.Config, error) { return d.a.opts.DialTLS(at.DaemonID, host) }
	}
	c := copies.NewClient(o)
	defer c.Close()
	_, _, _, err := c.Check(ctx)
	switch {
	case err == nil, errors.Is(err, copies.ErrNoCopy):
		return nil
	case errors.Is(err, copies.ErrOtherDisk):
		return errors.New("another daemon's disk answers there")
	case ctx.Err() != nil:
		return fmt.Errorf("no answer within %v", reachTimeout)
	}
	if cause := errors.Unwrap(err); cause != nil { // without the copy that does not exist
		err = cause
	}
	return err
}

// unreachable returns the disks that could not be reached several times in a row.
func (d *diskTests) unreachable() []openapi.UnreachableStore {
	d.mu.Lock()
	defer d.mu.Unlock()
	var out []openapi.UnreachableStore
	for _, at := range slices.SortedFunc(maps.Keys(d.failed), func(a, b openapi.StoreAddress) int { return strings.Compare(a.DaemonID, b.DaemonID) }) {
		if f := d.failed[at]; f.times >= certainAfter {
			out = append(out, openapi.UnreachableStore{DaemonID: at.DaemonID, Address: at.Address, Error: f.first})
		}
	}
	return out
}

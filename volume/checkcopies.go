package volume

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

// maxCopyLag is the longest delay between the starts of an object's uploads to two copies.
const maxCopyLag = time.Second

// CopyDamage is an object that is damaged or missing in one copy of the store.
type CopyDamage struct {
	Damage
	Copy   format.ID
	Daemon string
	// Recent means that the object is a segment that no checkpoint includes. After a crash, it is
	// possible that no head names the segment, and then the volume does not need it.
	Recent bool
}

// UnreadCopy is a copy of the store that is unavailable.
type UnreadCopy struct {
	Copy   format.ID
	Daemon string
	Why    error
}

// copyCheck reads each object from each complete copy of a store.
type copyCheck struct {
	store objects.Store

	mu     sync.Mutex
	bad    []badObject
	last   time.Time // when the last bad object was found
	unread map[format.ID]UnreadCopy
}

// badObject is an object that is intact in one copy, and damaged or missing in another copy.
type badObject struct {
	name   format.Name
	in     needs.Copy
	intact needs.Copy
}

func newCopyCheck(store objects.Store) *copyCheck {
	return &copyCheck{store: store, unread: map[format.ID]UnreadCopy{}}
}

// read returns an object if a complete copy has it intact, and records the copies that don't.
func (c *copyCheck) read(ctx context.Context, n format.Name) (intact []byte) {
	var good needs.Copy
	var bad []needs.Copy
	for _, one := range needs.CompleteIn(ctx, c.store, n) {
		switch b, _, err := c.from(ctx, one, n); {
		case err == nil:
			intact, good = b, one
		case isBad(err):
			bad = append(bad, one)
		}
	}
	if intact == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, one := range bad {
		c.bad, c.last = append(c.bad, badObject{n, one, good}), time.Now()
	}
	return intact
}

// from reads an object from one copy, and returns the number of its damaged blocks. It skips a copy
// that was unavailable before.
func (c *copyCheck) from(ctx context.Context, one needs.Copy, n format.Name) (b []byte, blocks int, err error) {
	c.mu.Lock()
	err = c.unread[one.ID].Why
	c.mu.Unlock()
	if err != nil {
		return nil, 0, err
	}
	// An idle connection may have been closed.
	if b, err = one.Read(ctx, n.String()); err != nil && !isWithheld(err) {
		b, err = one.Read(ctx, n.String())
	}
	if err == nil {
		blocks, err = format.Verify(b, n)
	}
	if err != nil && !isBad(err) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.unread[one.ID] = UnreadCopy{one.ID, one.Daemon, err}
	}
	return b, blocks, err
}

// isBad reports whether the store is available, but the object is damaged or missing.
func isBad(err error) bool { return lookup.IsLost(err, unusable|lookup.Newer) }

// classify reads the needed bad objects again, because a gateway may have been storing or deleting
// them. The objects that are still bad get repaired.
func (c *copyCheck) classify(ctx context.Context, isNeeded func(format.Name) (needed, recent bool)) (found []CopyDamage, unread []UnreadCopy) {
	for _, o := range c.bad {
		needed, recent := isNeeded(o.name)
		if !needed {
			continue
		}
		if wait.Sleep(ctx, time.Until(c.last.Add(maxCopyLag))) != nil {
			return nil, nil
		}
		if o.in.Verify(ctx, o.name.String()) == nil { // Verify waits for an upload in progress
			continue
		}
		_, blocks, why := c.from(ctx, o.in, o.name)
		if _, _, err := c.from(ctx, o.intact, o.name); isBad(why) && !isMissing(err) {
			found = append(found, CopyDamage{Damage{o.name.String(), blocks, why}, o.in.ID, o.in.Daemon, recent})
		}
	}
	slices.SortFunc(found, func(a, b CopyDamage) int {
		return cmp.Or(cmp.Compare(a.Object, b.Object), cmp.Compare(a.Daemon, b.Daemon))
	})
	return found, slices.SortedFunc(maps.Values(c.unread), func(a, b UnreadCopy) int { return cmp.Compare(a.Daemon, b.Daemon) })
}

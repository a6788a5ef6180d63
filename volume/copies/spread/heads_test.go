package spread

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/move"
)

// slowOpen is a gateway that opens its volume after a restore of etcd. It waits for the copies of
// the last part, while the first part replaces a copy. As in a real gateway, a [move.Store] stands
// between the volume and its parts.
type slowOpen struct {
	*move.Store
	cluster    *cluster
	parts      *Store
	unreported []mirror.Copy // of the last part, which the log names
	wantsHead  atomic.Bool
	done       chan error
}

// openSlowly replaces a gateway. The restored record of the last part has only the stale copies.
func (c *cluster) openSlowly(former *Store, stale ...mirror.Copy) *slowOpen {
	place := format.ID{2}
	named := append([]format.ID{place}, former.ToName()...)
	c.ok(former.Close())
	o := &slowOpen{cluster: c, unreported: c.parts[2].Copies, done: make(chan error, 1)}
	c.restore()
	c.parts[2].Copies, c.parts[0].Copies[0].Condition, c.spare = stale, mirror.Draining, 1
	o.parts = c.reader()
	o.Store = move.New(move.Options{Volume: c.volume, Logger: slog.New(slog.DiscardHandler)}, move.Place{ID: place, Store: o.parts})
	go func() { o.done <- o.Begin(c.t.Context(), named, false, func() { o.wantsHead.Store(true) }, func() {}) }()
	time.Sleep(time.Minute)
	return o
}

// finish has the daemons report the missing copies, and expects the open to succeed.
func (o *slowOpen) finish() {
	c := o.cluster
	c.t.Helper()
	c.edit(func() { c.reported = o.unreported })
	select {
	case err := <-o.done:
		c.ok(err)
	case <-time.After(time.Minute):
		c.t.Fatal("the open still waits, although all copies that the log names are reported")
	}
}

func TestSlowOpenDoesNotTrustAStaleCopy(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, s *Store) {
		var stale mirror.Copy
		c.edit(func() { stale = c.newCopy(c.parts[2].ID) })
		c.ok(copies.NewClient(c.clientOptions(stale)).Create(t.Context(), c.volume.String()))
		o := c.openSlowly(s, stale)
		if anyComplete(c.copiesOf(2)) {
			t.Fatalf("a stale copy is called complete, and a read of the part's segment returns: %v", c.read(o.parts, 2))
		}
		o.finish()
		c.ok(c.read(o.parts, 2))
	})
}

func TestSlowOpenFindsAPartWithoutRegisteredCopies(t *testing.T) {
	inCluster(t, func(_ *testing.T, c *cluster, s *Store) {
		o := c.openSlowly(s)
		o.finish()
		c.ok(c.read(o.parts, 2))
	})
}

func TestCopyRebuiltDuringAnOpenNeedsAHead(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, s *Store) {
		o := c.openSlowly(s)
		if got := c.copiesOf(0); len(got) != 3 || !c.has(got[2], 0) || got[2].Complete {
			t.Fatalf("the new copy must be rebuilt, and stay incomplete until a head names it: %+v", got)
		}
		o.finish()
		if !o.wantsHead.Load() || !o.MustName() {
			t.Fatal("the volume was not asked for a head")
		}
		o.Named(o.ToName())
		time.Sleep(time.Minute)
		if got := c.copiesOf(0); len(got) != 2 || !got[1].Complete {
			t.Errorf("the new copy has not replaced the draining copy: %+v", got)
		}
	})
}

// A gateway died before a head named its new part. While the next gateway waits for that part's
// hosts, a second restore of etcd goes back to a time before the part.
func TestOpenOutlastsASecondRestore(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster, s *Store) {
		named := s.ToName()
		c.edit(func() { c.spare = 2 })
		c.ok(s.directory.create(t.Context(), nil))
		c.ok(s.Close())
		c.restore()
		unnamed := c.copiesOf(3)
		c.setDown(true, unnamed...)
		time.AfterFunc(time.Minute, func() {
			c.edit(func() { c.parts[3].Copies, c.reported = nil, unnamed })
			time.Sleep(time.Minute)
			c.setDown(false, unnamed...)
		})
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		c.ok(c.reader().Begin(ctx, named, false, func() {}, func() {}))
		if got := c.copiesOf(3); len(got) != 2 || !anyComplete(got) {
			t.Errorf("the part has the copies %+v", got)
		}
	})
}

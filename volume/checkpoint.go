package volume

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/layout"
	"github.com/gravenio/graven/volume/objects"
)

// mergeStep is how many pages of the map are read at a time.
const mergeStep = 256

// checkpointIO is what a checkpoint uses of its volume while it is being built.
type checkpointIO struct {
	state  *state
	reader *reader
	upload *uploader
}

// checkpointer starts checkpoints, and builds each on its own goroutine. The layout hands out one
// [layout.Merge] at a time, so at most one of these goroutines is at work.
type checkpointer struct {
	checkpointIO
	life      lifetime
	log       logSpace
	limits    limits
	deleter   *deleter
	wakeHeads func()

	gc          collector    // used only by the checkpoint in progress
	uncommitted []byte       // the stored checkpoint that no head names yet; guarded by state.mu
	lastForRoom atomic.Int64 // when startForRoom last started one, in nanoseconds since the open
}

func newCheckpointer(life lifetime, o *Options, l limits, io checkpointIO, d *deleter, wakeHeads func()) *checkpointer {
	return &checkpointer{
		checkpointIO: io, life: life, log: o.Log, limits: l, deleter: d, wakeHeads: wakeHeads,
		gc: collector{checkpointIO: io, rate: o.CollectRate},
	}
}

// startIfDue begins a checkpoint if it is time for one, and none is being made.
func (c *checkpointer) startIfDue() {
	c.state.mu.Lock()
	next := c.state.layout.NextMerge()
	c.state.mu.Unlock()
	c.start(next, 0)
}

// startForGarbage starts a checkpoint of an idle volume if that is likely to free space.
func (c *checkpointer) startForGarbage() {
	if !hasHeadRoom(c.log) {
		return
	}
	c.state.mu.Lock()
	next := c.state.layout.RestMerge()
	c.state.mu.Unlock()
	c.start(next, restTurn)
}

// start makes a checkpoint in the background. Nil stands for none. rest is for how long it may move blocks while the guest rests, and 0 if that writes.
func (c *checkpointer) start(next *layout.Merge, rest time.Duration) {
	if next == nil {
		return
	}
	c.life.running.Go(func() {
		m := &merger{Merge: next, checkpointIO: c.checkpointIO, gc: &c.gc, limits: c.limits, rest: rest}
		name, object, err := m.run(c.life.ctx)
		if err != nil {
			return // the volume has ended
		}
		c.state.mu.Lock()
		c.state.layout.Merged(name, next)
		c.uncommitted = object
		c.state.mu.Unlock()
		c.wakeHeads()
	})
}

// merger makes a checkpoint: it reads the pages of the map that change, and stores the new ones. Then it merges objects that hold little.
type merger struct {
	*layout.Merge
	checkpointIO
	gc     *collector
	limits limits
	rest   time.Duration // see merge
	// uncached says that more pages change than the cache holds. They would only displace those that reads need.
	uncached bool
	moving   time.Time // since when it moves blocks; zero before

	name    format.Name // of the object of pages that is being made
	builder *format.Builder
	built   func() // takes its buffer back
	many    bool   // an object of pages has been full
	puts    errgroup.Group
}

func (m *merger) run(ctx context.Context) (format.Number, []byte, error) {
	m.Start(time.Now().UnixMilli())
	m.Revert()
	m.uncached = m.ChangedPages() > m.limits.pages
	m.puts.SetLimit(m.limits.puts / 2)
	err := m.Changes(mergeStep, func(some []layout.PageChange) error { return m.mergeSome(ctx, some) })
	if err = m.stored(ctx, err); err == nil {
		err = m.stored(ctx, m.writeAgain(ctx))
	}
	if err == nil {
		err = m.forgetDeleted(ctx)
	}
	if err == nil {
		err = m.gc.collect(ctx, m)
	}
	if err != nil {
		return format.Number{}, nil, err
	}
	m.Finish()
	name := format.Name{Volume: m.upload.id, Kind: format.KindCheckpoint, Number: m.Name()}
	object := m.Top.Encode(format.Trailer{Name: name, Before: m.Before, End: m.Top.Upto})
	return name.Number, object, m.upload.putObject(ctx, name, object)
}

// stored waits until all pages are stored that were written. It returns err if that is not nil.
func (m *merger) stored(ctx context.Context, err error) error {
	m.putPages(ctx)
	return errors.Join(err, m.puts.Wait())
}

// request returns one that reads pages for the checkpoint.
func (m *merger) request(ctx context.Context) *request {
	r := inTree(ctx, m.Top)
	r.uncached = m.uncached
	return r
}

func (m *merger) mergeSome(ctx context.Context, some []layout.PageChange) error {
	refs := make([]format.Ref, len(some))
	for i := range some {
		refs[i] = some[i].Old
	}
	pages, err := m.oldPages(m.request(ctx), refs)
	if err != nil {
		return err
	}
	for i := range some {
		page := *pages[i]
		if !m.Apply(&some[i], &page) {
			continue
		}
		if err := m.write(ctx, some[i].Number, &page); err != nil {
			return err
		}
	}
	return nil
}

// writeAgain moves pages out of objects that have few of them left.
func (m *merger) writeAgain(ctx context.Context) error {
	for numbers := m.SparsePages(format.MaxBlocks); len(numbers) > 0; {
		some := numbers[:min(len(numbers), mergeStep)]
		numbers = numbers[len(some):]
		refs := make([]format.Ref, len(some))
		for i, n := range some {
			refs[i] = m.Top.Pages[n]
		}
		one, cancel := context.WithTimeout(ctx, 2*giveUp)
		pages, err := m.reader.manyPages(m.request(one), refs)
		cancel()
		if err != nil {
			return context.Cause(ctx) // they stay where they are
		}
		for i, n := range some {
			if err := m.write(ctx, n, pages[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// oldPages reads pages. It waits for a page that is lost, since somebody may put its object back, until writes would have to stop for
// that. Then what the page mapped is damaged for good. An object that is there, and that the gateway may not read, is waited for without
// an end: nothing is lost.
func (m *merger) oldPages(r *request, refs []format.Ref) ([]*format.Page, error) {
	pages, err := m.reader.manyPages(r, refs)
	if !errors.Is(err, ErrDamaged) {
		return pages, err
	}
	pages = nil
	for _, ref := range refs {
		one, err := m.reader.pages(r, []format.Ref{ref})
		for errors.Is(err, ErrDamaged) && (errors.Is(err, objects.ErrRefused) || m.state.canDelayCheckpoint()) {
			select {
			case <-time.After(slowestRetry):
			case <-r.Done():
				return nil, context.Cause(r)
			}
			one, err = m.reader.pages(r, []format.Ref{ref})
		}
		if errors.Is(err, ErrDamaged) {
			m.reader.store.logger.Error("a page of the map is permanently lost: the blocks that it named can't be read until they are written again", "page", ref, "err", err)
			one, err = []*format.Page{damagedPage()}, nil
		}
		if err != nil {
			return nil, err
		}
		pages = append(pages, one...)
	}
	return pages, nil
}

func (st *state) canDelayCheckpoint() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.layout.CanDelayMerge()
}

// write adds a page to the object that is being made.
func (m *merger) write(ctx context.Context, number uint64, page *format.Page) error {
	if m.builder == nil {
		m.name = m.upload.name(format.KindPages, m.NewObject())
		var buf []byte // the first object may have few pages
		if m.built = func() {}; m.many {
			buf, m.built = m.upload.buffers.get(format.MaxBlocks)
		}
		m.builder = format.NewBuilder(format.Trailer{Name: m.name, Version: m.Top.Version}, buf)
	}
	ref, err := m.builder.Add(number, func(b []byte) error {
		page.Encode(b)
		return nil
	})
	if err != nil {
		return err
	}
	m.Place(number, ref)
	if !m.uncached {
		m.reader.pageCache.Add(ref, page)
	}
	if m.builder.Blocks() == format.MaxBlocks {
		m.many = true
		m.putPages(ctx)
	}
	return nil
}

// putPages stores the object that is being made, in the background.
func (m *merger) putPages(ctx context.Context) {
	if m.builder == nil {
		return
	}
	name, built := m.name, m.built
	m.Finished(name.Number.Number, m.builder.Blocks())
	object, _ := m.builder.Finish()
	m.builder = nil
	m.puts.Go(func() error {
		defer built()
		return m.upload.putObject(ctx, name, object)
	})
}

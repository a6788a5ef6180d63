package volume

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/pace"
)

// mergeStep is how many pages of the map are read at a time.
const mergeStep = 256

// merger builds one checkpoint. It rewrites the map pages that change, removes deleted snapshots,
// and runs the garbage collector.
type merger struct {
	*layout.Merge
	checkpointIO
	gc          *collector
	encrypt     *encryptTurn // or nil
	limits      limits
	collectTime time.Duration // see checkpointer.start
	unhurried   bool          // the collection takes turns on the disks, as worker
	worker      pace.Worker
	convertPace *rate.Limiter    // unless nil, it takes the place of the collector's
	optional    bool             // the conversion ends when Volume.Compact begins
	converted   int              // groups that the conversion is done with
	onConverted func(blocks int) // unless nil, it is called after each such group
	refusal     error            // why the store has refused a converted object, or nil
	// uncached means that the changed pages would fill much of the cache, which is for reads. With
	// refreshes, they still fit, and so replace the cached pages of the old map.
	uncached, refreshes bool
	outdated            []format.Ref // cached pages of the old map that the new map lacks
	turns               turns
	moving              time.Time // when the collector began to move blocks; zero before
	moves               int       // objects that it has begun to build

	name    format.Name // of the page object that is being built
	builder *format.Builder
	built   func() // releases the builder's buffer
	many    bool   // an earlier page object was full
	puts    errgroup.Group
}

// storedCheckpoint is a checkpoint that has its first copy.
type storedCheckpoint struct {
	number format.Number
	object []byte
}

// run builds and stores the checkpoint. It also returns the map of a map-only snapshot, as the
// second element.
func (m *merger) run(ctx context.Context) ([]storedCheckpoint, error) {
	defer m.turns.close()
	m.Yield = m.turns.yield
	m.Start(time.Now().UnixMilli())
	m.Revert()
	changed := m.ChangedPages()
	m.uncached, m.refreshes = changed+m.reader.pageCache.Len() > m.limits.pages/4, changed <= m.limits.pages
	m.puts.SetLimit(m.limits.puts / 2)
	err := m.Changes(mergeStep, func(some []layout.PageChange) error { return m.mergeSome(ctx, some) })
	if err = m.stored(ctx, err); err == nil {
		err = m.stored(ctx, m.compactPages(ctx))
	}
	if err == nil {
		err = m.forgetDeleted(ctx)
	}
	if err == nil {
		m.unshare(ctx)
		if m.encrypt != nil {
			m.encrypt.run(ctx, m)
		}
		err = m.gc.convert(ctx, m)
	}
	if err == nil {
		err = m.gc.collect(ctx, m)
	}
	if err != nil {
		return nil, err
	}
	m.Finish()
	all := []storedCheckpoint{m.encode(m.Name(), m.Top)}
	if number, some := m.Map(); some {
		all = append(all, m.encode(number, m.Top.Map()))
	}
	for _, c := range slices.Backward(all) { // a checkpoint is stored after all that it references
		if err := m.upload.putObject(ctx, m.upload.name(format.KindCheckpoint, c.number.Number), c.object); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (m *merger) encode(number format.Number, c *format.Checkpoint) storedCheckpoint {
	name := m.upload.name(format.KindCheckpoint, number.Number)
	return storedCheckpoint{number, c.Encode(format.Trailer{Name: name, Before: m.Before, End: c.Upto})}
}

// stored waits until all written pages are stored. It returns err joined with their errors.
func (m *merger) stored(ctx context.Context, err error) error {
	m.putPages(ctx)
	return errors.Join(err, m.puts.Wait())
}

// request returns a request that reads pages through the new checkpoint.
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
			m.outdate(some[i].Old)
			continue
		}
		if err := m.write(ctx, some[i].Number, &page); err != nil {
			return err
		}
	}
	return nil
}

// compactPages rewrites the live pages of sparse page objects.
func (m *merger) compactPages(ctx context.Context) error {
	for numbers := m.SparsePages(format.MaxBlocks); len(numbers) > 0; {
		some := numbers[:min(len(numbers), mergeStep)]
		numbers = numbers[len(some):]
		refs := make([]format.Ref, len(some))
		for i, n := range some {
			refs[i] = m.Top.Pages[n]
		}
		one, cancel := context.WithTimeout(ctx, 2*storeTimeout)
		pages, err := m.reader.manyPages(m.request(one), refs)
		cancel()
		if err != nil {
			return context.Cause(ctx) // the pages stay where they are
		}
		for i, n := range some {
			if err := m.write(ctx, n, pages[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// oldPages reads the pages that are about to change. It waits for a lost page, because an operator
// may restore its object, until further waiting would stop writes. The page's blocks are then
// permanently damaged. If the store only denies access to the object, nothing is lost, and oldPages
// waits without a limit.
func (m *merger) oldPages(r *request, refs []format.Ref) ([]*format.Page, error) {
	pages, err := m.reader.manyPages(r, refs)
	if !errors.Is(err, ErrDamaged) {
		return pages, err
	}
	pages = nil
	for _, ref := range refs {
		one, err := m.reader.pages(r, []format.Ref{ref})
		for errors.Is(err, ErrDamaged) && (errors.Is(err, objects.ErrRefused) || m.state.canDelayCheckpoint()) {
			if err := wait.Sleep(r, slowestRetry); err != nil {
				return nil, err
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

// write adds a page to the page object that is being built.
func (m *merger) write(ctx context.Context, number uint64, page *format.Page) error {
	if m.builder == nil {
		m.name = m.upload.name(format.KindPages, m.NewObject())
		var buf []byte // the first object may have few pages
		if m.built = func() {}; m.many {
			buf, m.built = m.upload.buffers.get(format.MaxBlocks)
		}
		m.builder = format.NewBuilder(format.Trailer{Name: m.name}, buf)
	}
	ref, err := m.builder.Add(number, func(b []byte) error {
		page.Encode(b)
		return nil
	})
	if err != nil {
		return err
	}
	if m.outdate(m.Top.Pages[number]) && m.refreshes || !m.uncached {
		m.reader.pageCache.Add(ref, page)
	}
	m.Place(number, ref)
	m.turns.yield()
	if m.builder.Blocks() == format.MaxBlocks {
		m.many = true
		m.putPages(ctx)
	}
	return nil
}

// outdate notes that the new map lacks a page, and reports whether the page is cached.
func (m *merger) outdate(ref format.Ref) (cached bool) {
	if cached = m.reader.pageCache.Contains(ref); cached {
		m.outdated = append(m.outdated, ref)
	}
	return cached
}

// putPages finishes the current page object, and stores it in the background.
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

// tree returns the page references of the new checkpoint's snapshot i. The index after the last
// snapshot stands for the new map.
func (m *merger) tree(ctx context.Context, i int) ([]format.Ref, error) {
	if i == len(m.Top.Snapshots) {
		return m.Top.Pages, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*storeTimeout)
	defer cancel()
	t, err := m.reader.treeOf(ctx, &m.Top.Snapshots[i])
	if err != nil {
		return nil, err
	}
	return t.Pages, nil
}

// pages returns a function that reads pages of any map, and fails once the checkpoint must finish.
func (m *merger) pages(ctx context.Context) layout.Pages {
	return func(refs []format.Ref) ([]*format.Page, error) {
		if m.gc.yields(m) {
			return nil, errDeferred
		}
		ctx, cancel := context.WithTimeout(ctx, 2*storeTimeout)
		defer cancel()
		return m.reader.pagesOrLost(m.request(ctx), refs)
	}
}

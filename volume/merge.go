package volume

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/layout"
	"github.com/gravenio/graven/volume/objects"
)

// mergeStep is how many pages of the map are read at a time.
const mergeStep = 256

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

// tree returns the references of a snapshot's map, by its index in the new checkpoint, or those of the new map.
func (m *merger) tree(ctx context.Context, i int) ([]format.Ref, error) {
	if i == len(m.Top.Snapshots) {
		return m.Top.Pages, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*giveUp)
	defer cancel()
	t, err := m.reader.treeOf(ctx, &m.Top.Snapshots[i])
	if err != nil {
		return nil, err
	}
	return t.Pages, nil
}

// pages returns a function that reads pages of any map while there is time.
func (m *merger) pages(ctx context.Context) layout.Pages {
	return func(refs []format.Ref) ([]*format.Page, error) {
		if m.gc.yields(m) {
			return nil, errPutOff
		}
		ctx, cancel := context.WithTimeout(ctx, 2*giveUp)
		defer cancel()
		return m.reader.pagesOrLost(m.request(ctx), refs)
	}
}

package volume

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/volume/format"
)

// pages returns map pages. It reads adjacent uncached pages of an object in one request.
func (rd *reader) pages(r *request, refs []format.Ref) ([]*format.Page, error) {
	out := make([]*format.Page, len(refs))
	for i := 0; i < len(refs); {
		if refs[i] == format.Hole {
			out[i] = &format.Page{}
			i++
			continue
		}
		if p, ok := rd.pageCache.Get(refs[i]); ok {
			out[i] = p
			i++
			continue
		}
		n := format.Run(refs[i:])
		b := make([]byte, n*block)
		if err := rd.readPages(r, b, refs[i]); err != nil {
			return nil, err
		}
		for ; n > 0; n-- {
			p := &format.Page{}
			if err := p.Decode(b); err != nil {
				if o, oerr := rd.state.objectOf(r, refs[i]); oerr == nil {
					err = rd.damaged(o, err)
				}
				return nil, err
			}
			if !r.uncached {
				rd.pageCache.Add(refs[i], p)
			}
			out[i], b = p, b[block:]
			i++
		}
	}
	return out, nil
}

// readPages fills p with consecutive map pages in their stored form.
func (rd *reader) readPages(r *request, p []byte, ref format.Ref) error {
	if !rd.host.serves(r) {
		return rd.readStored(r, p, ref)
	}
	return rd.host.read(r, []run{{p: p, ref: ref}}, func(r *request, left []run) error {
		if len(left) == 0 {
			return nil
		}
		return rd.readRun(r, left[0])
	})
}

// manyPages is pages with concurrent requests.
func (rd *reader) manyPages(r *request, refs []format.Ref) ([]*format.Page, error) {
	out := make([]*format.Page, len(refs))
	var g errgroup.Group
	g.SetLimit(gets)
	for from := 0; from < len(refs); {
		n := format.Run(refs[from:])
		some, to := refs[from:from+n], out[from:]
		g.Go(func() error {
			own := *r // a request belongs to one goroutine
			pages, err := rd.pages(&own, some)
			copy(to, pages)
			return err
		})
		from += n
	}
	return out, g.Wait()
}

// pagesOrLost returns map pages. It replaces an unreadable page with damagedPage.
func (rd *reader) pagesOrLost(r *request, refs []format.Ref) ([]*format.Page, error) {
	pages, err := rd.manyPages(r, refs)
	if !errors.Is(err, ErrDamaged) {
		return pages, err
	}
	pages = nil
	for _, ref := range refs {
		one, err := rd.pages(r, []format.Ref{ref})
		if errors.Is(err, ErrDamaged) {
			one, err = []*format.Page{damagedPage()}, nil
		}
		if err != nil {
			return nil, err
		}
		pages = append(pages, one...)
	}
	return pages, nil
}

// damagedPage returns a map page that marks all its blocks as damaged.
func damagedPage() *format.Page {
	p := &format.Page{}
	for i := range p {
		p[i] = format.Damaged
	}
	return p
}

// treeOf returns a snapshot's checkpoint, which has the snapshot's map. The newest checkpoint has
// the table of its objects.
func (rd *reader) treeOf(ctx context.Context, s *format.Snapshot) (*format.Checkpoint, error) {
	if t, ok := rd.trees.Get(s.Checkpoint); ok {
		return t, nil
	}
	t, first, err := rd.store.readMapOrCopy(ctx, rd.id, s.Checkpoint, 0)
	if first != nil && err == nil {
		rd.store.logger.Warn("the checkpoint of a snapshot is damaged or missing, and its second copy is used", "snapshot", s.Name, "err", first)
	}
	if damage := (*DamagedError)(nil); errors.As(err, &damage) {
		rd.store.noteDamage(damage.Object, damage.Why)
	}
	if err != nil {
		return nil, err
	}
	// The disk grew between the snapshot and its checkpoint.
	if pages := format.PagesOf(s.Size); pages < uint64(len(t.Pages)) {
		t.Pages = t.Pages[:pages:pages]
	}
	t.Size, t.Objects, t.Authors = s.Size, nil, nil // the newest table has them
	rd.trees.Add(s.Checkpoint, t)
	return t, nil
}

package volume

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
)

// # Reads
//
// Every read takes the same steps. Read and Lend wait for each, and TryReads gives up instead.
//
//  1. admitRead waits for the keys, and for the log's quorum.
//  2. plan fills what memory has: the log, stages, holes and windows that were read ahead. The remainder are runs.
//  3. readRuns asks the host's read cache, and then the store: its page cache, a queue of direct reads, one round
//     trip for many runs, or a Get for each run. Only a Get finds out what is wrong with a run.
//  4. reader.accept verifies each run from the store, expands it, and decrypts it.

// Read fills p with the disk's content at an offset. It sees every write that was committed before
// the call. It waits while the log has no ack quorum, because another gateway may have taken the
// volume over.
func (v *Volume) Read(ctx context.Context, p []byte, off uint64) error {
	r := v.begin(ctx, OpRead, off, uint64(len(p)))
	return v.done(r, v.read(r, p, off))
}

// errWait means that a read would have to wait.
var errWait = errors.New("the store has to be waited for")

func (v *Volume) read(r *request, p []byte, off uint64) error {
	size := v.Size()
	if r.snapshot != nil {
		size = r.snapshot.Size()
	}
	if err := checkRange(size, off, uint64(len(p))); err != nil {
		return err
	}
	if err := v.admitRead(r); err != nil {
		return err
	}
	v.ahead.noteRead(r, off, uint64(len(p)), size)
	return v.readBytes(r, p, off)
}

// admitRead returns when a client may read: the volume has its keys, and no other gateway has taken it over.
func (v *Volume) admitRead(r *request) error {
	r.forClient = true
	if err := v.keys.unlock(r); err != nil {
		return err
	}
	begun := time.Now()
	if err := v.log.AwaitQuorum(r); err != nil {
		return v.stopped(err)
	}
	r.measure(logged, begun)
	return nil
}

// readBytes fills p, which may begin and end within blocks.
func (v *Volume) readBytes(r *request, p []byte, off uint64) error {
	for len(p) > 0 {
		n := len(p) / block * block
		var err error
		if from := off % block; from != 0 || n == 0 {
			n = min(len(p), int(block-from))
			whole := make([]byte, block)
			err = v.readBlocks(r, whole, off/block)
			copy(p, whole[from:][:n])
		} else {
			err = v.readBlocks(r, p[:n], off/block)
		}
		if err != nil {
			return err
		}
		p, off = p[n:], off+uint64(n)
	}
	return nil
}

// readBlocks fills p with whole blocks.
func (v *Volume) readBlocks(r *request, p []byte, place uint64) error {
	for {
		var few [4]run
		runs, err := v.plan(r, few[:0], p, place)
		if err == nil {
			err = v.readRuns(r, runs)
		}
		if !errors.Is(err, errMoved) {
			return err
		}
		r.loan.end()
	}
}

// plan fills the parts of p that are in memory, and returns the other parts in room.
func (v *Volume) plan(r *request, room []run, p []byte, place uint64) ([]run, error) {
	runs, err := v.locate(r, room, p, place)
	if err != nil {
		return nil, err
	}
	return v.ahead.take(r, runs)
}

// loadWindow is the prefetcher's windowLoader.
func (v *Volume) loadWindow(r *request, p []byte, place uint64) ([]run, error) {
	runs, err := v.locate(r, nil, p, place)
	if err != nil {
		return nil, err
	}
	if err := v.readRuns(r, joinRuns(runs, p)); err != nil {
		return nil, err
	}
	return runs, nil
}

// locate fills the parts of p that are in the log or are holes. It appends the other parts to runs,
// in disk order.
func (v *Volume) locate(r *request, runs []run, p []byte, place uint64) (_ []run, err error) {
	if r.snapshot != nil {
		r.top = v.state.top()
		return v.locateMapped(r, runs, p, place, r.snapshot.tree)
	}
	var few [8]layout.Piece
	v.state.mu.Lock()
	pieces, top := v.state.layout.Locate(few[:0], place, uint64(len(p)/block))
	v.state.mu.Unlock()
	r.top = top
	for i := 0; i < len(pieces) && err == nil; i++ {
		c := &pieces[i]
		b := p[(c.Place-place)*block:][:c.Blocks*block]
		switch {
		case c.From == layout.FromMap:
			runs, err = v.locateMapped(r, runs, b, c.Place, top)
		case c.From == layout.FromStore:
			runs = addRun(runs, run{p: b, place: c.Place, ref: c.Ref})
		case c.Log.Zero:
			clear(b)
		default:
			if err = readChange(v.log, &v.stages, b, c.Log); err == nil {
				v.keys.openLogged(b, c.Place)
			}
			if errors.Is(err, ErrOverwritten) && v.state.moved(c) {
				err = errMoved
			}
		}
	}
	return runs, err
}

// locateMapped is locate for blocks that only the map knows.
func (v *Volume) locateMapped(r *request, runs []run, p []byte, place uint64, top *format.Checkpoint) ([]run, error) {
	for len(p) > 0 {
		at := int(place % format.PageRefs)
		ref := top.Pages[place/format.PageRefs]
		page, cached := v.reader.pageCache.Get(ref)
		if !cached {
			pages, err := v.reader.pages(r, []format.Ref{ref})
			if err != nil {
				return nil, err
			}
			page = pages[0]
		}
		for refs := page[at:min(at+len(p)/block, format.PageRefs)]; len(refs) > 0; {
			n := format.Run(refs)
			if refs[0] == format.Damaged {
				return nil, v.unmapped(place)
			}
			runs = addRun(runs, run{p: p[:n*block], place: place, ref: refs[0]})
			refs, p, place = refs[n:], p[n*block:], place+uint64(n)
		}
	}
	return runs, nil
}

var errUnmapped = errors.New("the part of the map that named its objects was lost; write the blocks again")

// unmapped returns the error for a block whose map page was permanently lost.
func (v *Volume) unmapped(place uint64) error {
	const page = format.PageRefs * block
	v.store.noteDamage(fmt.Sprintf("2 MiB of the disk at %d", place/format.PageRefs*page), errUnmapped)
	return fmt.Errorf("%w: %w", ErrDamaged, errUnmapped)
}

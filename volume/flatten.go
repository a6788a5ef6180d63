package volume

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/pace"
)

// # Flatten
//
// A clone reads its origins' objects, so the origins must keep them. Flatten copies each shared
// object to a name of the clone's own, with the same kind and number, and changes the author in the
// table. References stay, so no map and no snapshot changes, and the format needs nothing new: a
// partly flattened volume is served like any clone. An encrypted clone also encrypts
// the blocks of a plain origin; see encrypt.go.
//
// # Invariants
//
//   - A copy is stored before a checkpoint names it. Until then, sweeps and repairs spare it,
//     because the table has a shared object of its kind and number; see needs.OfHead.
//   - Objects are copied from the end of the table to its start; see layout.Shared.
//   - An entry is dropped unread if the oldest map does not lead to it, since the origin may have
//     deleted its object. A later map never gains a shared block that the oldest map lacks, so
//     writes, snapshots and rollbacks don't outdate a survey.
//   - A copy has zeroes instead of the blocks to which that map does not lead, so the clone's owner
//     gets nothing that the origin had overwritten or discarded. A read that has located its blocks
//     before the copy was made starts again; see state.objectOf.
//   - Only an intact object is copied, and always with the blocks of the writer's first survey. So a
//     second attempt stores the same bytes.
//   - The table is the only durable state. After a crash, the next Flatten starts from the table,
//     and the sweep deletes the copies that no checkpoint has named.
//
// # Steps
//
//  1. The survey (flattensurvey.go) reads the oldest map, and counts the shared blocks.
//  2. The flattener copies the needed objects at a limited rate, which also spreads the write of each object.
//  3. Each checkpoint records the survey and the copies so far (layout.Merge.Unshare). The
//     flattener starts a checkpoint after each turn, so a crash costs at most about two turns.
//  4. The caller registers a checkpoint that shares nothing, and then releases the origins.
//
// The collector afterwards compacts the copies that have few live blocks.
//
// # Rejected alternatives
//
//   - Merging the live blocks would copy less, but pages of the map can't be merged.
//   - Copying as a step of the checkpoint would make snapshots and the guest's writes wait for the
//     rate limit. Shared objects never change, so nothing has to exclude the collector.

// ErrHasClones means that a volume can't be flattened, because it has clones of its own. Their
// tables name the objects of the volume's origins directly.
var ErrHasClones = errors.New("volume: it has clones, which read the objects of its origins")

const (
	// DefaultFlattenRate is the default of [FlattenOptions.Rate].
	DefaultFlattenRate = 64 << 20

	// A turn ends with a checkpoint after flattenTurn, or after flattenTurnBytes.
	flattenTurn      = 10 * time.Second
	flattenTurnBytes = 1 << 30
)

// FlattenOptions configure [Volume.Flatten].
type FlattenOptions struct {
	// Rate is how many bytes a second are copied at most; DefaultFlattenRate if zero.
	Rate int64
	// Progress, unless nil, is called on the caller's goroutine with the bytes that this call has
	// copied, and their total. The total is 0 until the map has been read.
	Progress func(done, of int64)
}

// Flatten makes a clone and its snapshots independent of its origins, while the disk is used. It
// returns the name of a committed checkpoint that names no object of another volume, or "" if the
// volume has no checkpoint. The origins may delete their objects once that checkpoint, or a newer
// checkpoint, is registered, unless the volume has got a clone meanwhile.
//
// An encrypted volume has no plain block afterwards, even if it is no clone any more. Only that
// needs its data keys.
//
// An interrupted Flatten can be repeated, also by the next gateway, and keeps most of its progress.
// It waits while the store is unavailable. The error is ErrHasClones, ErrFull if the store has no
// space for the copies, or ErrDamaged if a needed object or a part of the map can't be read.
func (v *Volume) Flatten(ctx context.Context, o FlattenOptions) (checkpoint string, err error) {
	if o.Rate < 0 {
		return "", fmt.Errorf("volume: the rate of a flatten is %d bytes a second, must be positive, or 0 for the default", o.Rate)
	}
	if o.Rate == 0 {
		o.Rate = DefaultFlattenRate
	}
	if o.Progress == nil {
		o.Progress = func(int64, int64) {}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(v.life.ctx, cancel)()
	if err := v.flattener.run(ctx, o); err != nil {
		if ended := v.life.err(); ended != nil {
			return "", ended
		}
		return "", err
	}
	return v.Stats().Checkpoint, nil
}

// flattener copies a clone's shared objects, on the goroutine that calls [Volume.Flatten].
type flattener struct {
	checkpointIO
	checkpoints *checkpointer
	keys        *keyring // set when the volume is opened
	width       int      // objects that are copied concurrently

	turn   chan struct{}       // a semaphore: one flatten at a time
	copied map[format.Ref]bool // entries whose copies the layout knows; guarded by turn
	live   blockSet            // of the first survey, until nothing is shared; guarded by turn
}

func newFlattener(io checkpointIO, c *checkpointer, l limits) *flattener {
	return &flattener{checkpointIO: io, checkpoints: c, width: max(1, l.puts/2), turn: make(chan struct{}, 1), copied: map[format.Ref]bool{}}
}

// run implements [Volume.Flatten].
func (f *flattener) run(ctx context.Context, o FlattenOptions) error {
	select {
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	top := f.state.top()
	if !top.Shares && !hasPlain(top) {
		return nil
	}
	if hasClones(top) {
		return ErrHasClones
	}
	if hasPlain(top) {
		if err := f.keys.unlock(&request{Context: ctx}); err != nil {
			return err
		}
	}

	burst := objectBytes(format.MaxBlocks)
	limit := rate.NewLimiter(rate.Limit(o.Rate), burst)
	limit.AllowN(time.Now(), burst) // the limit applies from the first byte
	o.Progress(0, 0)
	left, shared, err := f.toCopy(ctx, limit)
	if err != nil {
		return err
	}
	_, own := ownPlain(top, f.state.id)
	if own > 0 {
		if err := f.encryptOwn(ctx, limit, func(n int64) { o.Progress(max(0, own-n), own+shared) }); err != nil {
			return err
		}
	}
	err = f.copyAll(pace.With(ctx, o.Rate), left, limit, func(done, of int64) { o.Progress(own+done, own+of) })
	if err != nil {
		f.checkpoints.startToFlatten() // keeps what was copied
		return err
	}
	// The checkpoint in progress may have begun before the last copy.
	if err = f.checkpointUntil(ctx, func() bool { return !f.state.layout.Top().Shares }); err == nil {
		f.live = nil
	}
	return err
}

func hasClones(top *format.Checkpoint) bool {
	return slices.ContainsFunc(top.Snapshots, func(s format.Snapshot) bool { return len(s.Holders) > 0 })
}

// toCopy surveys the map. It returns the shared objects that need a copy, and the copies' size.
func (f *flattener) toCopy(ctx context.Context, limit *rate.Limiter) (left []layout.Shared, size int64, _ error) {
	if !f.state.top().Shares {
		return nil, 0, nil
	}
	s := &survey{checkpointIO: f.checkpointIO, pace: limit, live: blockSet{}}
	needed, err := s.run(ctx)
	if err != nil {
		return nil, 0, err
	}
	if f.live == nil {
		f.live = s.live
	}
	f.state.mu.Lock()
	f.state.layout.Surveyed(needed)
	all, top := f.state.layout.Shared(), f.state.layout.Top()
	f.state.mu.Unlock()
	for _, s := range all {
		if needed[s.First] == 0 || f.copied[s.First] {
			continue
		}
		s.Encrypted = isPlain(top, s.First)
		left = append(left, s)
		size += s.CopySize()
	}
	return left, size, nil
}

// copyAll copies objects in their order, and starts a checkpoint after each turn.
func (f *flattener) copyAll(ctx context.Context, left []layout.Shared, limit *rate.Limiter, progress func(done, of int64)) error {
	var done, total, turnEnd int64
	for i := range left {
		total += left[i].CopySize()
	}
	progress(0, total)
	turnBegun := time.Now()
	for some := range slices.Chunk(left, f.width) {
		errs := make([]error, len(some))
		var wg sync.WaitGroup
		for i := range some {
			if errs[i] = awaitPace(ctx, limit, int(some[i].CopySize())); errs[i] != nil {
				break
			}
			name := f.upload.name(some[i].Kind, some[i].Number.Number)
			wg.Go(func() { _, errs[i] = f.copyObject(ctx, f.state.top(), some[i], name, f.live) })
		}
		wg.Wait()
		for i, s := range some {
			if errs[i] != nil {
				return errs[i]
			}
			f.state.mu.Lock()
			f.state.layout.Copied(s)
			f.state.mu.Unlock()
			f.copied[s.First] = true
			done += s.CopySize()
		}
		progress(done, total)
		if (time.Since(turnBegun) >= flattenTurn || done-turnEnd >= flattenTurnBytes) && f.checkpoints.startToFlatten() {
			turnBegun, turnEnd = time.Now(), done
		}
	}
	return nil
}

// awaitPace waits until the limiter admits n bytes. Unlike WaitN, it does not fail before ctx ends.
func awaitPace(ctx context.Context, limit *rate.Limiter, n int) error {
	t := time.NewTimer(limit.ReserveN(time.Now(), n).Delay())
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

// copyObject stores an object of a checkpoint under another name, and returns the original's size.
// It masks the blocks that live lacks, unless that is nil. The copy leaves the reserve for
// checkpoints and the collector, and on store disks the guests' room.
func (f *flattener) copyObject(
	ctx context.Context, top *format.Checkpoint, o layout.Shared, name format.Name, live blockSet,
) (size int64, _ error) {
	buf, done := f.upload.buffers.get(o.Blocks)
	defer done()
	b, err := f.readIntact(ctx, o.Object, buf)
	if err != nil {
		return 0, err
	}
	size = int64(len(b))
	if live != nil && o.Kind != format.KindPages {
		if err := maskObject(b, o.Name, live.lacks); err != nil {
			return 0, err
		}
	}

	if o.Encrypted {
		buf, done := f.upload.buffers.get(o.Blocks)
		defer done()
		b, err = f.keys.encryptObject(top, b, o.Object, name, buf)
	} else {
		err = format.Rename(b, o.Name, format.Author{Volume: name.Volume, Term: name.Term})
	}
	if err != nil {
		return 0, err
	}

	err = f.reader.store.retry(ctx, "write to the store", func(ctx context.Context) (bool, error) {
		err := f.upload.tryPut(ctx, name, b, room{halves: 2, class: reserve.Background})
		return errors.Is(err, objects.ErrFull), err
	})
	if errors.Is(err, objects.ErrFull) {
		return 0, fmt.Errorf("%w: no space for the copy of object %s: %w", ErrFull, o.Name, err)
	}
	return size, err
}

// maskObject masks blocks of a whole object, in place.
func maskObject(b []byte, name format.Name, hides func(format.Block) bool) error {
	t, extents, err := format.DecodeTail(b, name)
	if err != nil {
		return err
	}
	return format.NewMask(t, extents, hides).Apply(b, 0, bytes.NewReader(b))
}

// readIntact reads a whole object into buf, from a copy of the store that has it intact.
func (f *flattener) readIntact(ctx context.Context, o layout.Object, buf []byte) ([]byte, error) {
	store, name := &f.reader.store, o.String()
	d, err := store.directory(ctx, o)
	if err != nil {
		return nil, err
	}
	if size := d.Size(); int(d.Blocks) != o.Blocks || size < 0 || size > int64(cap(buf)) {
		return nil, &DamagedError{name, fmt.Errorf("%w: it has %d blocks in %d bytes, and the table says %d blocks", format.ErrCorrupt, d.Blocks, size, o.Blocks)}
	}
	b := buf[:d.Size()]
	read := func(from objects.Store) error {
		err := store.retry(ctx, "read from the store", func(ctx context.Context) (bool, error) {
			err := from.Get(ctx, name, 0, b)
			return isWithheld(err), err
		})
		if err == nil && !format.IsAsBuilt(b, o.Name) {
			return fmt.Errorf("%w: some of its blocks", format.ErrCorrupt)
		}
		return err
	}
	if err = read(store.backend); errors.Is(err, format.ErrCorrupt) {
		err = store.tryEachCopy(name, err, read)
	}
	if lookup.IsLost(err, unusable) {
		return nil, &DamagedError{name, err}
	}
	return b, err
}

// checkpointUntil starts checkpoints until isDone, which it calls with state.mu held.
func (f *flattener) checkpointUntil(ctx context.Context, isDone func() bool) error {
	closed := false
	err := f.state.await(ctx, func() bool {
		if isDone() {
			return true
		}
		closed = f.state.closed
		f.checkpoints.startToFlattenLocked()
		return closed
	})
	if err == nil && closed {
		return ErrClosed
	}
	return err
}

// startToFlatten starts a checkpoint that records the progress of a flatten, and reports whether it
// did. It does not while a checkpoint is in progress, or the log has no space for its head.
func (c *checkpointer) startToFlatten() bool {
	c.state.mu.Lock()
	defer c.state.mu.Unlock()
	return c.startToFlattenLocked()
}

func (c *checkpointer) startToFlattenLocked() bool {
	if c.state.closed || !hasHeadRoom(c.log) { // see startEarly
		return false
	}
	next := c.state.layout.FlattenMerge()
	c.start(next, 0)
	return next != nil
}

// unshare records the progress of a flatten in the new checkpoint. With the last shared object, it
// counts again what the deletion of the oldest snapshot frees: that count has left out shared
// blocks. The count is only a hint, so unshare gives it up if it would delay other checkpoints.
func (m *merger) unshare(ctx context.Context) {
	if !m.Unshare() || len(m.Top.Snapshots) == 0 {
		return
	}
	oldest, err := m.tree(ctx, 0)
	if err != nil {
		return
	}
	next, err := m.tree(ctx, 1)
	if err != nil {
		return
	}
	alone, read := uint64(0), m.pages(ctx)
	err = layout.Diff(oldest, next, func(refs []format.Ref) ([]*format.Page, error) {
		if m.state.checkpointDue() {
			return nil, errDue
		}
		return read(refs)
	}, func(format.Ref) { alone++ })
	if err == nil {
		m.Top.Snapshots[0].Alone = alone
	}
}

package volume

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/internal/wait"
	logformat "github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/reserve"
)

// Open opens the disk that the log and the store hold, or creates it if both are new. It waits
// while the store is unavailable, unless another writer takes the log.
func Open(ctx context.Context, o Options) (*Volume, error) {
	v, err := newVolume(o)
	if err != nil {
		return nil, err
	}
	opening := v.whileLogIsOpen(ctx)
	if o.Admit != nil {
		err = v.store.retry(opening, "read from the store", o.Admit)
	}
	if err == nil {
		err = v.open(opening)
	}
	if err != nil {
		v.life.cancel()
		return nil, err
	}
	v.store.measureBy(v.state.neededObjects)
	if o.Share != nil {
		v.sharer.written = v.log.Tail()
		v.takeShare()
		v.life.running.Go(v.keepShare)
	}
	v.sweeper.start()
	v.packer.class = reserve.ClassOf(ctx)
	v.packer.start(v.limits.puts)
	v.stages.start(v.packer.class)
	v.life.running.Go(v.heads.run)
	v.life.running.Go(v.reclaim.run)
	v.life.running.Go(v.settler.run)
	v.life.running.Go(v.compressor.run)
	v.life.running.Go(func() {
		select {
		case <-v.log.Done():
			v.life.fail(v.log.Err())
		case <-v.life.ctx.Done():
		}
	})
	v.life.running.Go(v.deleter.run)
	v.life.running.Go(v.reader.prober.run)
	v.checkpoints.startIfDue()
	v.packer.notify()
	if v.stages.unstored() > 0 { // no scrub or repair looks after the blocks of a stage
		v.life.running.Go(func() { _, _ = v.packer.requestFlush(v.life.ctx) }) // it fails only when the volume ends
	}
	return v, nil
}

// whileLogIsOpen returns a context that also ends with the log, and with the volume.
func (v *Volume) whileLogIsOpen(parent context.Context) context.Context {
	ctx, cancel := context.WithCancelCause(parent)
	v.life.running.Go(func() {
		select {
		case <-v.log.Done():
			cancel(v.log.Err())
		case <-v.life.ctx.Done():
			cancel(nil)
		}
	})
	return ctx
}

// newVolume connects the parts of a volume. It starts no goroutine.
func newVolume(o Options) (*Volume, error) {
	o.setDefaults()
	limits, err := limitsOf(&o)
	if err != nil {
		return nil, err
	}
	life := newLifetime(&o)
	v := &Volume{
		opts: o, limits: limits, log: o.Log, maxWrite: o.Log.MaxPayload() / block * block,
		life: life, state: newState(life, &o), order: appendOrder{life: life},
	}
	if v.maxWrite < block || o.Ring < 8*headReserve {
		return nil, fmt.Errorf("volume: its log has a capacity of %d bytes, at least %d are needed", o.Ring, 8*headReserve)
	}
	v.slow.Interval = slowEvery
	v.allowance.Store(limits.whole())
	v.sharer.wakeup, v.sharer.slowed.Interval = wait.NewSignal(), time.Hour
	var cancel context.CancelFunc
	v.canceled, cancel = context.WithCancel(context.Background())
	cancel()

	st := &v.state
	if err := v.reader.init(life, &o, limits, st); err != nil {
		return nil, err
	}
	v.store, v.reader.allowance = &v.reader.store, &v.allowance
	v.upload = uploader{life: life, id: o.ID, term: o.Term, store: v.store, onFull: v.storeIsFull, onStored: v.reclaim.noteBytes}

	v.stages.init(life, &o, limits, &v.upload)
	st.stages, v.stages.allowance = &v.stages, &v.allowance

	v.deleter = newDeleter(life, v.store, o.Reports, v.upload.deleted)
	v.sweeper = newSweeper(life, st, v.store, &v.upload, v.deleter)
	io := checkpointIO{state: st, reader: &v.reader, upload: &v.upload}
	v.checkpoints = newCheckpointer(life, &o, limits, io, v.deleter, v.heads.notify)
	v.packer = newPacker(life, &o, st, &v.upload, &v.throttle, &v.allowance, v.heads.notify)
	v.heads = newHeadWriter(life, &o, &v.order, st, &v.throttle, v.checkpoints, v.logTrimmed)
	v.snapshots = newSnapshotter(life, o.Log, st, v, v.checkpoints.startIfDue)
	v.flattener = newFlattener(io, v.checkpoints, limits)
	v.compressor = compressor{life: life, state: st, checkpoints: v.checkpoints, period: o.CompressAfter}
	v.settler = newSettler(life, v.settleAll)
	v.ahead = newPrefetcher(life, &o, &v.allowance, st, v.loadWindow, v.store.logNoDirectIO)
	v.reclaim = newReclaimer(life, &o, &v.reader, &v.ahead, v.memory, v.checkpoints.startToShrinkIndex)
	return v, nil
}

func (v *Volume) open(ctx context.Context) error {
	newest, changes, err := v.readLog()
	if err != nil {
		return err
	}
	if err := v.checkHandover(); err != nil {
		return err
	}
	if err := v.beginStore(ctx, newest); err != nil {
		return err
	}
	if newest == nil {
		return v.create(ctx)
	}
	if newest.Upto < v.log.TrimLSN() {
		return fmt.Errorf("%w: the store holds it up to LSN %d, and the log begins at %d", ErrLogBehind, newest.Upto, v.log.TrimLSN())
	}
	top, err := v.loadTop(ctx, newest)
	if err != nil {
		return err
	}
	if err := v.useKeys(ctx, top); err != nil {
		return err
	}
	segments, err := v.loadSegments(ctx, newest, top.LastSegment)
	if err != nil {
		return err
	}
	if err := v.stages.load(ctx, &v.opts, changes, newest.Upto); err != nil {
		return err
	}
	if err := v.withdrawHandover(ctx, newest, changes); err != nil {
		return err
	}
	v.setLayout(newest, top, segments, changes)
	return v.upgrade(ctx, newest.Version)
}

// upgrade gives a volume of an earlier format the format 3, by one head that names the same objects as the last head.
// The store does not change, so a crash leaves a whole volume of either format. The head is committed before any other
// record, because a head of format 1 must not precede the record of a snapshot.
func (v *Volume) upgrade(ctx context.Context, from uint32) error {
	if from == format.Version3 {
		return nil
	}
	head := v.state.layout.Head()
	if err := v.heads.append(ctx, &head); err != nil {
		return fmt.Errorf("volume: upgrade it from format %d: %w", from, err)
	}
	return nil
}

func (v *Volume) setLayout(head *format.Head, top *format.Checkpoint, segments []layout.Directory, changes []layout.Change) {
	v.state.size.Store(head.Size)
	v.state.layout = layout.New(layout.Options{
		Volume: v.opts.ID, Term: v.opts.Term, Ring: v.limits.log, FullSnapshots: v.opts.FullSnapshots,
		SegmentBlocks: v.opts.SegmentBlocks, CheckpointSegments: v.opts.CheckpointSegments,
	}, head, top, segments, changes)
	v.state.layout.SetCompress(v.opts.Compress)
}

// readLog returns the newest head, or nil if there is none, and the log's changes.
func (v *Volume) readLog() (*format.Head, []layout.Change, error) {
	var newest *logformat.Header
	var changes []layout.Change
	payloads := map[int]uint32{} // lengths of those that have to be decoded, by index in changes
	_, err := v.log.Headers(v.log.TrimLSN(), func(h logformat.Header) error {
		c, err := format.DecodeChange(h.Meta, h.Length)
		switch v.announced = 0; {
		case err != nil:
			return fmt.Errorf("volume: record at LSN %d of its log: %w", h.LSN, err)
		case c.Op == format.OpHandover:
			v.announced = h.Epoch
		case c.Op == format.OpHead:
			newest = &h
		default:
			if c.Op == format.OpSnapshot || c.Op == format.OpStaged {
				payloads[len(changes)] = h.Length
			}
			changes = append(changes, layout.Change{
				Place: c.Offset / block, Blocks: uint64(c.Length) / block, At: logRef(h.LSN, c.Op), End: h.End(),
			})
		}
		return nil
	})
	if err != nil || newest == nil {
		return nil, nil, err
	}
	for i, n := range payloads {
		b, err := v.readRecord(changes[i].At.LSN, n)
		if err != nil {
			return nil, nil, err
		}
		if err := decodePayload(&changes[i], b); err != nil {
			return nil, nil, fmt.Errorf("volume: record at LSN %d of its log: %w", changes[i].At.LSN, err)
		}
	}
	b, err := v.readRecord(newest.LSN, newest.Length)
	if err != nil {
		return nil, nil, err
	}
	head, err := format.DecodeHead(b)
	return head, changes, err
}

// logRef returns the place of the first block of the record at an LSN.
func logRef(lsn uint64, op format.Op) layout.LogRef {
	return layout.LogRef{LSN: lsn, Zero: op == format.OpZero, Staged: op == format.OpStaged}
}

// decodePayload completes a staged write, or the change of a snapshot.
func decodePayload(c *layout.Change, b []byte) (err error) {
	if c.At.Staged {
		c.Staged, err = format.DecodeStaged(b, c.Blocks)
		return err
	}
	s, err := format.DecodeSnapshotChange(b)
	c.Snapshot = &s
	return err
}

func (v *Volume) readRecord(lsn uint64, n uint32) ([]byte, error) {
	b := make([]byte, n)
	return b, v.log.ReadAt(b, lsn, 0)
}

// create initializes a new disk. A disk's first record is a head, so a log without a head either is
// new or has lost all records.
func (v *Volume) create(ctx context.Context) error {
	if v.log.Tail() != 0 {
		return fmt.Errorf("%w: it has records up to LSN %d, and none says what the store holds", ErrLogBehind, v.log.Tail())
	}
	stored := errors.New("stored")
	err := v.store.retry(ctx, "list the store", func(ctx context.Context) (bool, error) {
		err := v.store.backend.List(ctx, v.opts.ID.String()+"/", func(name string, _ int64) error {
			if n, _ := format.ParseName(name); n.Kind == format.KindCheckpoint && n.Number.Number == 1 && v.beginsWithCheckpoint() {
				return nil // left by an interrupted create
			}
			return stored
		})
		return errors.Is(err, stored), err
	})
	if errors.Is(err, stored) {
		return fmt.Errorf("%w: it is empty, and the store has objects of the volume", ErrLogBehind)
	}
	if err != nil {
		return fmt.Errorf("volume: look for its objects in the store: %w", err)
	}
	head, top, err := v.first(ctx)
	if err != nil {
		return err
	}
	v.setLayout(head, top, nil, nil)
	if err := v.heads.append(ctx, head); err != nil || top.Keys == nil {
		return err
	}
	// No write may depend on a single copy of the keys.
	object := top.Encode(format.Trailer{Name: v.upload.name(format.KindCheckpoint, 1)})
	return v.upload.putObject(ctx, v.upload.name(format.KindCopy, 1), object)
}

// first returns the first head, and the checkpoint that it names.
func (v *Volume) first(ctx context.Context) (*format.Head, *format.Checkpoint, error) {
	if v.opts.Origin != nil {
		return v.clone(ctx, v.opts.Origin)
	}
	if err := checkSize(v.opts.Size); err != nil {
		return nil, nil, err
	}
	head, top := &format.Head{Size: v.opts.Size, Stores: []format.ID{v.opts.StoreID}}, layout.EmptyTop(v.opts.Size)
	if !v.beginsWithCheckpoint() {
		return head, top, nil
	}
	name := v.upload.name(format.KindCheckpoint, 1)
	head.Checkpoint, top.Time = name.Number, time.Now().UnixMilli()
	if err := v.giveKeys(ctx, top, nil); err != nil {
		return nil, nil, err
	}
	return head, top, v.upload.putObject(ctx, name, top.Encode(format.Trailer{Name: name}))
}

// largeDisk is the size above which a disk begins with a checkpoint. A gateway of 0.12.0 continues the encoding of the
// last checkpoint, and would otherwise give such a disk long checkpoints of many megabytes.
const largeDisk = 1 << 40

// beginsWithCheckpoint reports whether a new disk starts with a checkpoint. A clone does, an encrypted
// disk does, and so does a large disk.
func (v *Volume) beginsWithCheckpoint() bool {
	return v.opts.Origin != nil || v.opts.Encryption.isOn() || v.opts.Size > largeDisk
}

// loadSegments reads the directories of the segments after last, which is the checkpoint's last
// segment.
func (v *Volume) loadSegments(ctx context.Context, head *format.Head, last uint64) ([]layout.Directory, error) {
	if head.LastSegment <= last {
		return nil, nil
	}
	all := make([]layout.Directory, head.LastSegment-last)
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(gets)
	var read atomic.Int64
	for i := range all {
		number := last + 1 + uint64(i)
		term, ok := head.TermOf(number)
		if !ok {
			return nil, fmt.Errorf("%w: no writer of segment %d is known", format.ErrCorrupt, number)
		}
		name := format.Name{Volume: v.opts.ID, Kind: format.KindSegment, Number: format.Number{Number: number, Term: term}}
		g.Go(func() error {
			err := v.store.tail(gctx, name, format.MaxTail, func(b []byte) (err error) {
				all[i].Trailer, all[i].Extents, err = format.DecodeTail(b, name)
				return err
			})
			v.opts.Progress(int(read.Add(1)), len(all))
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, fmt.Errorf("volume: what its store holds can't be read: %w", err)
	}
	for i, d := range all {
		if i > 0 && d.Before != all[i-1].Number {
			return nil, &DamagedError{d.String(), fmt.Errorf("%w: it follows another segment than %s", format.ErrCorrupt, all[i-1].Name)}
		}
	}
	return all, nil
}

// loadTop reads the checkpoint that a head names, or its second copy.
func (v *Volume) loadTop(ctx context.Context, head *format.Head) (*format.Checkpoint, error) {
	if head.Checkpoint.Number == 0 {
		return layout.EmptyTop(head.Size), nil
	}
	top, first, err := v.store.readCheckpointOrCopy(ctx, v.opts.ID, head.Checkpoint, head.Size)
	if first != nil && err == nil {
		v.opts.Logger.Warn("the checkpoint is damaged or missing, and its second copy is used", "err", first)
		v.sweeper.checkpointDamaged = true
	}
	return top, err
}

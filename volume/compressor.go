package volume

import (
	"context"
	"fmt"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/internal/layout"
)

const (
	// busySegments is how many new segments in idleAfter show a guest that writes fast: 8 MiB a second. Such a guest
	// keeps the disks and the CPU for itself.
	busySegments = 10
	// stalledPause is the pause after a checkpoint that has converted nothing, for example in a full store.
	stalledPause = 5 * time.Minute
	// stuckPause is how long after the last conversion the stuck objects are tried again. The store may only have been
	// down, and a guest that writes nothing causes no other checkpoint that would end their pause.
	stuckPause = time.Hour

	// compactSpeedup is how many times faster than a collection [Volume.Compact] may convert objects. compactTime sets
	// the budget of each of its checkpoints: until that is registered, the store holds the objects in both forms.
	compactSpeedup, compactTime = 16, time.Second
	maxCollectRate              = 64 << 20 // that counts for this

	recordEvery = 200 * time.Millisecond // see awaitFreed
)

// CompressionStats says how much of a volume is compressed, in bytes. They concern the volume's snapshots, too.
type CompressionStats struct {
	// On says that the volume compresses its cold data.
	On bool
	// Saved is how much more the volume's objects would take without compression.
	Saved uint64
	// Waiting is the data that remains to be compressed, or to be expanded.
	Waiting uint64
	// Held and Shared are the data that stays as it is. Held data is not newer than a snapshot with clones, and shared
	// data belongs to the volume's origin.
	Held, Shared uint64
	// Stuck is the data that could not be converted at the last attempt, for example because it is damaged.
	Stuck uint64
}

// compressionOf needs state.mu.
func compressionOf(l *layout.Layout, upto uint64) CompressionStats {
	u := l.Unconverted(upto)
	return CompressionStats{
		On: l.Compresses(), Saved: l.Saved(),
		Waiting: u.Waiting * block, Held: u.Held * block, Shared: u.Shared * block, Stuck: u.Stuck * block,
	}
}

// SetCompress changes [Options.Compress].
func (v *Volume) SetCompress(on *bool) {
	v.state.mu.Lock()
	defer v.state.mu.Unlock()
	v.state.layout.SetCompress(on)
}

// compressor starts the checkpoints that convert cold objects in the background.
type compressor struct {
	life        lifetime
	state       *state
	checkpoints *checkpointer
	period      time.Duration // see Options.CompressAfter
	last        time.Time     // when its last checkpoint ended
}

func (c *compressor) run() {
	look := min(idleAfter, c.period)
	cooled, segment := time.Now(), c.state.lastSegment()
	for pause := look; wait.Sleep(c.life.ctx, pause) == nil; {
		if time.Since(cooled) >= c.period {
			cooled = time.Now()
			c.state.mu.Lock()
			c.state.layout.Cool()
			c.state.mu.Unlock()
		}
		isBusy := time.Duration(c.state.lastSegment()-segment)*look >= busySegments*pause // pauses differ in length
		pause = look
		if gc := &c.checkpoints.gc; !isBusy && gc.compacting.Load() == 0 && !gc.isDegraded() {
			pause = c.convertSome(look)
		}
		segment = c.state.lastSegment()
	}
}

// convertSome builds one checkpoint that converts objects, if any is due. It returns when to call it again.
func (c *compressor) convertSome(look time.Duration) (again time.Duration) {
	isFreeing := c.checkpoints.noteFill() && !c.checkpoints.deleter.isIdle()
	if isFreeing || !hasHeadRoom(c.checkpoints.log) { // new objects would take the room that is about to be freed
		return look
	}
	if c.checkpoints.deleter.lastRefusal() != nil { // the store would keep the data in both forms
		return look
	}
	m := &merger{collectTime: idleCollectTime, unhurried: true, optional: true}
	c.state.mu.Lock()
	if !c.state.closed {
		m.Merge = c.state.layout.ColdMerge(time.Since(c.last) >= stuckPause)
	}
	c.state.mu.Unlock()
	if m.Merge == nil || c.checkpoints.buildAndAwait(c.life.ctx, m) != nil {
		return look
	}
	c.last = time.Now()
	if m.refusal != nil && m.converted == 0 {
		return min(stalledPause, c.period)
	}
	return look / 4
}

// CompactOptions configure [Volume.Compact].
type CompactOptions struct {
	// Record must register the newest checkpoint, and call [Volume.Reported].
	Record func(context.Context) error
	// Progress gets the bytes that are converted, and their total. It is called from any goroutine, also shortly after
	// an interrupted Compact has returned.
	Progress func(done, of int64)
	// Unhurried has it take turns with other work on the store's disks, as a collection does. It then ends early
	// where the conversion in the background would pause.
	Unhurried bool
	// Enough, unless 0, ends it with the checkpoint that has converted so many bytes in all.
	Enough uint64
}

// Compact gives all data the form that [Options.Compress] asks for, without waiting for it to cool, and collects
// garbage. Guests may write meanwhile; their new data is left out. The result says what stays as it was. A Compact that
// is interrupted keeps what it has converted.
func (v *Volume) Compact(ctx context.Context, o CompactOptions) (CompressionStats, error) {
	v.checkpoints.gc.compacting.Add(1)
	defer v.checkpoints.gc.compacting.Add(-1)
	packing, stop := v.unlessFull(ctx)
	err := v.packRegistering(packing, o.Record)
	stop()
	if err != nil {
		return CompressionStats{}, err
	}

	limiter := newPace(max(v.opts.CollectRate, compactSpeedup*min(v.opts.CollectRate, maxCollectRate)))
	upto, total := v.state.lastSegment(), uint64(0)
	for first := true; ; first = false {
		if err := v.awaitFreed(ctx, o.Record); err != nil { // the store need not hold more than one step in both forms
			return CompressionStats{}, err
		}
		if err := v.checkDeletions(upto); err != nil {
			return CompressionStats{}, err
		}
		tight, degraded := v.checkpoints.noteFill(), v.checkpoints.gc.isDegraded()

		var left CompressionStats
		m := &merger{collectTime: compactTime, convertPace: limiter}
		if o.Unhurried {
			m = &merger{collectTime: idleCollectTime, unhurried: true}
		}
		err := v.state.await(ctx, func() bool {
			left = compressionOf(v.state.layout, upto)
			if v.state.closed || v.state.layout.Merging() || !hasHeadRoom(v.log) {
				return v.state.closed
			}
			isEnough := o.Enough > 0 && total >= left.Waiting+o.Enough
			if isEnough || (o.Unhurried && (degraded || (tight && !left.On))) {
				return true
			}
			if left.Waiting > 0 || (first && left.Stuck > 0) || v.state.layout.HasGarbage(upto) {
				m.Merge = v.state.layout.ConvertMerge(upto, first)
			}
			return true
		})
		if err != nil {
			return left, err
		}
		total = max(total, left.Waiting)
		done, of := int64(total-left.Waiting), int64(total)
		o.Progress(done, of)
		m.onConverted = func(blocks int) {
			done = min(of, done+int64(blocks*block))
			o.Progress(done, of)
		}
		if m.Merge == nil && v.state.isClosed() {
			return left, ErrClosed
		}
		if m.Merge == nil {
			return left, nil
		}

		if err := v.checkpoints.buildAndAwait(ctx, m); err != nil {
			return left, err
		}
		if m.refusal != nil && m.converted == 0 && !m.HasFreed() {
			return left, fmt.Errorf("%w: no space for the converted objects: %w", ErrFull, m.refusal)
		}
	}
}

// checkDeletions returns an error if a conversion would only fill the store, because that keeps the former objects.
func (v *Volume) checkDeletions(upto uint64) error {
	v.state.mu.Lock()
	waiting := v.state.layout.Unconverted(upto).Waiting
	v.state.mu.Unlock()
	if err := v.deleter.lastRefusal(); err != nil && waiting > 0 {
		return fmt.Errorf("volume: the store does not delete objects, so it would keep the data in both forms: %w", err)
	}
	return nil
}

// awaitFreed returns when the objects that checkpoints have dropped are deleted. It keeps registering the newest
// checkpoint, because snapshots and the guest's writes cause further checkpoints meanwhile.
func (v *Volume) awaitFreed(ctx context.Context, record func(context.Context) error) error {
	for {
		if err := record(ctx); err != nil {
			return err
		}
		moment, cancel := context.WithTimeout(ctx, recordEvery)
		err := v.deleter.awaitIdle(moment)
		again := err != nil && moment.Err() != nil && ctx.Err() == nil
		cancel()
		if !again {
			return err
		}
	}
}

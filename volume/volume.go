package volume

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
)

// Errors of a volume; test with errors.Is.
var (
	// ErrClosed: the volume was closed, or another writer has taken it over. The outcome of a write
	// that fails with it is unknown.
	ErrClosed = errors.New("volume: closed")
	// ErrRange: the range is not on the disk.
	ErrRange = errors.New("volume: beyond the end of the disk")
	// ErrDamaged: blocks can't be read any more, until they are written again.
	ErrDamaged = errors.New("volume: blocks are damaged")
	// ErrFull: log and store are full.
	ErrFull = errors.New("volume: log and store are full")
	// ErrLogBehind: the log has lost records that the store depends on.
	ErrLogBehind = errors.New("volume: the log lacks records that the store depends on")
)

// Limits of memory, and of the work of an open.
const (
	headReserve   = 256 << 10 // bytes of the ring for heads, which must not wait for space
	maxIndexed    = 1 << 20   // the default of Options.MaxIndexed
	checkpointMax = 1024      // the default of Options.CheckpointSegments
	cachedPages   = 16 << 10  // map pages; each is for 2 MiB of the disk
	cachedTrees   = 4         // maps of snapshots: 4 MiB for each TiB of the disk
	puts          = 4         // concurrent PUTs
	gets          = 32        // concurrent GETs
)

// Options configure a volume.
type Options struct {
	ID      format.ID
	Size    uint64 // in bytes; used only for a new volume
	Log     Log
	Term    format.Term // in which the log is open
	Ring    uint64      // the log's capacity, in bytes
	Store   objects.Store
	StoreID format.ID
	Logger  *slog.Logger // slog.Default() if nil

	// PackAfter is how long a change waits at most before it is stored; 30 s if zero.
	PackAfter time.Duration
	// AbsentAfter is how long a missing object is looked for before its blocks count as damaged; 1
	// minute if zero.
	AbsentAfter time.Duration
	// MissingWrites is called every few seconds while Open lacks blocks of staged writes that may still
	// return: a file is missing or unreadable, or one copy is damaged and another is unavailable. With
	// giveUp, the blocks are damaged until they are written again. An error ends the open. If
	// MissingWrites is nil, Open fails after AbsentAfter, and gives nothing up.
	MissingWrites func(ctx context.Context, blocks int, first *DamagedError) (giveUp bool, err error)

	// Observe is called after each request, from any goroutine. It must not block, or keep its argument.
	Observe func(*Request)
	// SlowAfter is how long a request takes that is logged as slow; 1 s if zero.
	SlowAfter time.Duration
	// Progress is called from any goroutine while Open reads the store, with the number of objects
	// that it has read and their total.
	Progress func(done, of int)

	// Memory is how many bytes the gateway may use, the log included; 0 for no limit. See
	// [PlanMemory].
	Memory uint64
	// Share, unless nil, divides a host's memory among its volumes. It gets the bytes that this volume wants, and
	// returns those that it may use for its log, buffers and caches. With less than it wants, writes are throttled
	// earlier. It is called every few seconds, by one goroutine at a time.
	Share func(wants uint64) uint64
	// Rested is called after a burst of requests, when the volume has left its buffers to Go's
	// garbage collector.
	Rested func()

	// NoStaging has all writes go through the log. Otherwise large writes are staged on store disks.
	NoStaging bool
	// Origin is the snapshot from which a new disk is cloned; nil for an empty disk of the given
	// Size.
	Origin *Origin
	// Encryption has the keys of an encrypted volume.
	Encryption Encryption
	// FullSnapshots makes each new snapshot keep a full checkpoint, and not only its map. It has no effect while the
	// volume has a map-only snapshot.
	FullSnapshots bool
	// PageCache makes the first read of a block on this host fill the page cache. Otherwise only a
	// read that is repeated within a minute does.
	PageCache bool
	// Reports means that the caller registers each checkpoint, and then calls [Volume.Reported].
	// Until then, the volume keeps the objects of older checkpoints.
	Reports bool
	// CollectRate is how many bytes a second garbage collection may move while the volume is idle;
	// 32 MiB if zero.
	CollectRate int
	// Compress has cold data compressed in the background if it is true, and expanded if it is false. With nil, data
	// stays as it is. An encrypted volume compresses nothing.
	Compress *bool
	// CompressAfter is the least age of cold data, and half of its highest age; 10 minutes if zero. Data from before
	// the open is cold.
	CompressAfter time.Duration
	// Turn, unless nil, lets the collection of an idle volume take turns with other work on the store's disks. It gets
	// how long the collection has worked, and returns how long that pauses.
	Turn func(ctx context.Context, took time.Duration) (pause time.Duration)
	// Tight reports whether the store is so full that garbage is collected as far as possible, at the cost of more
	// writes. It is called every few seconds from any goroutine, and must not block. nil means never.
	Tight func() bool
	// Degraded reports whether a copy of the store is unavailable or incomplete. Nothing is compressed or expanded in
	// the background meanwhile. It is called like Tight, and nil means never.
	Degraded func() bool
	// Admit, unless nil, may refuse an open by what it finds in the store. Open calls it before any other use of the
	// store, and repeats it after an error that is not final.
	Admit func(context.Context) (final bool, err error)

	// SegmentBlocks is the maximum number of blocks in a segment; format.MaxBlocks if zero.
	SegmentBlocks int
	// CheckpointSegments is the maximum number of segments between two checkpoints; 1024 if zero.
	// An open reads the directory of each such segment.
	CheckpointSegments int
	// MaxIndexed bounds the extents in the log's index, and the changes that are in no segment yet;
	// 1 Mi if zero. Writes wait at this limit. A trim takes more memory in the index than space in
	// the log.
	MaxIndexed int
}

func (o *Options) setDefaults() {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.PackAfter == 0 {
		o.PackAfter = 30 * time.Second
	}
	if o.AbsentAfter == 0 {
		o.AbsentAfter = time.Minute
	}
	if o.SlowAfter == 0 {
		o.SlowAfter = time.Second
	}
	if o.Progress == nil {
		o.Progress = func(int, int) {}
	}
	if o.Rested == nil {
		o.Rested = func() {}
	}
	if o.CollectRate == 0 {
		o.CollectRate = 32 << 20
	}
	if o.CompressAfter == 0 {
		o.CompressAfter = 10 * time.Minute
	}
	if o.SegmentBlocks == 0 {
		o.SegmentBlocks = format.MaxBlocks
	}
	if o.CheckpointSegments == 0 {
		o.CheckpointSegments = checkpointMax
	}
	if o.MaxIndexed == 0 {
		o.MaxIndexed = maxIndexed
	}
}

// Volume is an open disk. Make it with [Open].
type Volume struct {
	opts     Options
	limits   limits
	log      Log
	maxWrite int // the largest payload of a record, in bytes
	life     lifetime
	state    state

	allowance allowance

	// The paths of reads and writes. Parts that each request uses are held by value.
	order    appendOrder
	throttle throttle
	stages   stages
	keys     *keyring // nil for a plain volume
	refusing bool     // a write has failed with ErrFull, and the log is still full; guarded by state.mu
	reader   reader
	canceled context.Context // for reads that must not wait
	slow     slowLog

	store  *storeClient // the reader's
	upload uploader

	// The jobs; doc.go lists their goroutines.
	packer      packer
	heads       headWriter
	checkpoints *checkpointer
	snapshots   *snapshotter
	flattener   *flattener
	deleter     *deleter
	sweeper     *sweeper
	settler     settler
	ahead       prefetcher
	reclaim     reclaimer
	compressor  compressor
	sharer      sharer

	announced uint64 // set by readLog: the epoch of the last record if that announces a handover, or 0
}

// Size returns the size of the disk in bytes. [Volume.Resize] changes it.
func (v *Volume) Size() uint64 { return v.state.size.Load() }

// Done returns a channel that is closed when the volume is closed, or another writer has taken it
// over.
func (v *Volume) Done() <-chan struct{} { return v.life.ctx.Done() }

// Err returns why the volume can't be used any more, or nil.
func (v *Volume) Err() error { return v.life.err() }

func checkRange(size, off, n uint64) error {
	if off > size || n > size-off {
		return fmt.Errorf("%w: %d bytes at %d of %d", ErrRange, n, off, size)
	}
	return nil
}

// Close stores all changes that only the log has, so that the next open is quick, and ends the
// volume. If ctx ends first, the remainder stays in the log. Waiting writes fail.
func (v *Volume) Close(ctx context.Context) error {
	v.state.mu.Lock()
	first := !v.state.closed
	v.state.closed = true
	v.state.mu.Unlock()
	var err error
	if first && v.life.ctx.Err() == nil {
		err = v.pack(ctx)
	}
	v.life.cancel()
	v.life.running.Wait()
	return err
}

// pack stores all appended changes, and returns when a committed head names them. A job does not wait
// for room that is kept for guests.
func (v *Volume) pack(ctx context.Context) error {
	if v.packer.class == reserve.Background {
		var stop func()
		ctx, stop = v.unlessFull(ctx)
		defer stop()
	}
	if err := v.settleAll(background(ctx)); err != nil {
		return err
	}
	if err := v.packer.flush(ctx); err != nil {
		return err
	}
	v.stages.awaitDeleted(ctx)
	return nil
}

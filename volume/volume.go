package volume

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// Errors of a volume; test with errors.Is.
var (
	// ErrClosed: the volume was closed, or another writer has taken it over. The outcome of a write that
	// fails with it is unknown.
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

// Limits of what is kept in memory, and of what an open has to read.
const (
	headReserve   = 256 << 10 // bytes of the ring that only heads use: they free space, and must not wait for it
	maxIndexed    = 1 << 20   // extents in the index, or changes that wait for a segment, by default
	checkpointMax = 1024      // segments since the last checkpoint, by default
	cachedPages   = 16 << 10  // map pages; each is for 2 MiB of the disk
	cachedTrees   = 4         // maps of snapshots: 4 MiB for each TiB of the disk
	puts          = 4         // concurrent
	gets          = 32        // concurrent, while a volume is opened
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
	// AbsentAfter is how long a missing object is looked for before its blocks count as damaged; 1 minute if
	// zero.
	AbsentAfter time.Duration

	// Observe is called after each request, from any goroutine. It must not keep its argument.
	Observe func(*Request)
	// SlowAfter is how long a request takes that is logged as slow; 1 s if zero.
	SlowAfter time.Duration
	// Progress is called while Open reads the store, from any goroutine: how many of its objects it has read, and of how many.
	Progress func(done, of int)

	// Memory is how many bytes the gateway may use, the log included; 0 for no limit. See [PlanMemory].
	Memory uint64
	// Rested is called when a burst of requests is over, and its memory is left to the garbage collector.
	Rested func()

	// Version is the format of a new volume; the newest if zero. See package volume/format.
	Version uint32
	// Origin is what a new disk begins with; nil for an empty one, which has the given Size.
	Origin *Origin
	// Upgrade gives the volume the newest format.
	Upgrade bool
	// Shorten gives a disk of more than 1 TiB short checkpoints, which new ones have; see [Volume.Shorten]. It needs the newest format.
	Shorten bool
	// Reports says that the caller puts the names of checkpoints on record, and then calls [Volume.Reported]. Until then, what older ones
	// need is not deleted.
	Reports bool
	// CollectRate is how many bytes a second may be moved to free space while the guest rests; 32 MiB if zero.
	CollectRate int

	// SegmentBlocks is the maximum number of blocks in a segment; format.MaxBlocks if zero.
	SegmentBlocks int
	// CheckpointSegments is after how many segments a checkpoint is made at the latest; 1024 if zero. An open reads as many
	// directories.
	CheckpointSegments int
	// MaxIndexed is how many extents the index of the log may have, and how many changes may be in no segment, before writes wait; 1 Mi if zero. A trim takes
	// more memory there than space in the log.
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
	if o.Version == 0 {
		o.Version = format.Version2
	}
	if o.CollectRate == 0 {
		o.CollectRate = 32 << 20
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

	// The paths of reads and writes. What a request touches is held by value, to save it a pointer.
	order    appendOrder
	pace     pace
	refusing bool // a write has failed with ErrFull, and the log is still full; guarded by state.mu
	reader   reader
	canceled context.Context // for reads that must not wait
	slow     slowLog

	store  *storeClient // the reader's
	upload uploader

	// The jobs; see the package's documentation.
	packer      packer
	heads       headWriter
	checkpoints *checkpointer
	snapshots   *snapshotter
	deleter     *deleter
	sweeper     *sweeper
	settler     settler
	ahead       prefetcher
	reclaim     reclaimer
}

// Size returns the size of the disk in bytes. [Volume.Resize] changes it.
func (v *Volume) Size() uint64 { return v.state.size.Load() }

// Done returns a channel that is closed when the volume is closed, or another writer has taken it over.
func (v *Volume) Done() <-chan struct{} { return v.life.ctx.Done() }

// Err returns why the volume can't be used any more, or nil.
func (v *Volume) Err() error { return v.life.err() }

func checkRange(size, off, n uint64) error {
	if off > size || n > size-off {
		return fmt.Errorf("%w: %d bytes at %d of %d", ErrRange, n, off, size)
	}
	return nil
}

// Close stores everything that only the log has, so that the next open is quick, and ends the volume. If ctx
// ends first, the rest stays in the log. Writes that are waiting fail.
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

// pack stores everything that has been appended, and returns when a head says so.
func (v *Volume) pack(ctx context.Context) error {
	if err := v.settleAll(background(ctx)); err != nil {
		return err
	}
	return v.packer.flush(ctx)
}

func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

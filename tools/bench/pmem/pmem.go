package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/gravenio/graven/pmemlog"
)

// PMemOptions are those of PMem.
type PMemOptions struct {
	// Media are pmem, volatile or file.
	Media []string
	// Appenders is how many append to one pool on media file at a time, besides one alone.
	Appenders int
	// Ring is the ring of one appender, in bytes.
	Ring int64
	// OpenRing is the ring of the pool in memory whose opening is measured, in bytes.
	OpenRing int64
	// Rounds is how often each case is measured, for Duration.
	Rounds   int
	Duration time.Duration
	// Dir is the folder for files on the disk, or "" for the system's temporary one.
	Dir string
	// PMemDir is the folder for files on persistent memory, whose stores last for the reason in
	// Durability.
	PMemDir    string
	Durability pmemlog.Durability
	// Baseline is the folder of pmem_baseline, or "" for that of this program.
	Baseline string
}

const (
	appenderRing  = 1 << 20 // of each of many appenders, in bytes
	pmemBatchSize = 1 << 20 // of records that are appended at once, in bytes
)

// pmemBench is one run of PMem.
type pmemBench struct {
	*PMemOptions
	result  *PMemResult
	dir     string // for temporary files, on the disk
	pmemDir string // and on persistent memory
	vouched bool   // stores to pmemDir are persistent
	pools   []*pmemlog.Pool
	cases   []*pmemCase
}

// pmemCase is a measurement, and the baseline beside it.
type pmemCase struct {
	item     *PMemItem
	measure  measurement
	baseline measurement // nil if it is missing
}

// measurement repeats an operation for a duration, at least once.
type measurement func(ctx context.Context, d time.Duration) (work, error)

// work counts what a measurement has done.
type work struct {
	ops     int
	bytes   int64 // of all operations: payload, or what was scanned
	elapsed time.Duration
}

// PMem measures pools, and the baselines beside them.
func PMem(ctx context.Context, o PMemOptions) (_ *PMemResult, err error) {
	b := &pmemBench{PMemOptions: &o, result: newPMemResult(&o)}
	defer func() { err = errors.Join(err, b.close()) }()
	if b.dir, err = os.MkdirTemp(o.Dir, "graven-bench-"); err != nil {
		return nil, fmt.Errorf("-dir: %w", err)
	}
	if b.pmemDir, err = os.MkdirTemp(o.PMemDir, "graven-bench-"); err != nil {
		return nil, fmt.Errorf("-pmem-dir: %w", err)
	}
	for _, media := range o.Media {
		if err := b.prepare(media); err != nil {
			return nil, fmt.Errorf("media %s: %w", media, err)
		}
	}
	if err := b.rounds(ctx); err != nil {
		return nil, err
	}
	b.result.scale()
	return b.result, nil
}

// rounds measures every case in every round.
func (b *pmemBench) rounds(ctx context.Context) error {
	for round := range b.Rounds {
		for _, c := range b.cases {
			if err := c.round(ctx, round, b.Duration); err != nil {
				return fmt.Errorf("%s: %w", c.item.name(), err)
			}
		}
		fmt.Fprintf(os.Stderr, "round %d of %d done\n", round+1, b.Rounds)
	}
	return nil
}

// round measures both sides once. They take turns to be first, because the first one may be
// slowed by what ran before.
func (c *pmemCase) round(ctx context.Context, round int, d time.Duration) error {
	sides := []struct {
		name    string
		measure measurement
	}{{subjectGraven, c.measure}, {c.item.Beside, c.baseline}}
	for i := range sides {
		side := sides[(i+round)%len(sides)]
		if side.measure == nil {
			continue
		}
		if err := ctx.Err(); err != nil {
			return context.Cause(ctx)
		}
		w, err := side.measure(ctx, d)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", side.name, err)
		}
		c.item.add(side.name, w)
	}
	return nil
}

func (b *pmemBench) close() error {
	var errs []error
	for _, p := range b.pools {
		errs = append(errs, p.Close())
	}
	for _, dir := range []string{b.dir, b.pmemDir} {
		if dir != "" {
			errs = append(errs, os.RemoveAll(dir))
		}
	}
	return errors.Join(errs...)
}

// makePool makes a pool on a medium, with room for this many bytes of rings.
func (b *pmemBench) makePool(media string, room int64) (*pmemlog.Pool, error) {
	opts := pmemlog.FormatOptions{PoolID: benchID(1), ClusterID: benchID(2), Size: room + 32<<20}
	var p *pmemlog.Pool
	var err error
	switch media {
	case mediaFile:
		p, err = pmemlog.CreateFilePool(filepath.Join(b.dir, "pool"), opts)
	case mediaPMem:
		p, err = b.makePMem(opts)
	default:
		p, err = makeVolatile(opts)
	}
	if err != nil {
		return nil, err
	}
	b.pools = append(b.pools, p)
	return p, nil
}

// makePMem makes a pool on persistent memory, or on other memory: that takes the same
// instructions, and the result says so.
func (b *pmemBench) makePMem(opts pmemlog.FormatOptions) (*pmemlog.Pool, error) {
	path := filepath.Join(b.pmemDir, "pool")
	d := b.Durability
	p, err := pmemlog.CreatePMemPool(path, opts, d)
	if d == pmemlog.DurabilityAuto && errors.Is(err, pmemlog.ErrNotPersistent) {
		b.result.Notes = append(b.result.Notes, fmt.Sprintf("%s is not known to be persistent memory: the figures for pmem show the cost of the instructions only", b.PMemDir))
		return pmemlog.CreatePMemPool(path, opts, pmemlog.DurabilityFlush)
	}
	b.vouched = err == nil && d == pmemlog.DurabilityAuto
	return p, err
}

func makeVolatile(opts pmemlog.FormatOptions) (*pmemlog.Pool, error) {
	m, err := pmemlog.NewVolatile(opts.Size)
	if err != nil {
		return nil, err
	}
	p, err := pmemlog.Format(m, opts)
	if err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return p, nil
}

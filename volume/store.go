package volume

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/layout"
	"github.com/gravenio/graven/volume/internal/lookup"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

// storeClient sends requests to a volume's object store. It retries them while the store is
// unavailable, and tracks the store's health.
type storeClient struct {
	life    lifetime
	backend objects.Store
	copies  Copies // backend, if it keeps several copies; otherwise nil
	logger  *slog.Logger
	health  health

	// givesUp ends the retries after readerPatience. It is for readers on which no guest depends.
	givesUp bool

	noDirectIO sync.Once // logs that the store refuses direct I/O
}

func newStoreClient(life lifetime, o *Options) storeClient {
	copies, _ := o.Store.(Copies)
	return storeClient{life: life, backend: o.Store, copies: copies, logger: o.Logger}
}

const (
	firstRetry   = 50 * time.Millisecond
	slowestRetry = 5 * time.Second
	fullRetry    = time.Second // the longest backoff at a full store: writes fail meanwhile
	failingAfter = time.Second // a request counts as failing after this time

	readerPatience = 30 * time.Second
)

// ErrStoreDown means that a reader without the volume's gateway has given up waiting for the store.
var ErrStoreDown = errors.New("volume: the store does not answer")

// retry calls f until it succeeds or says that the error is final.
func (s *storeClient) retry(ctx context.Context, what string, f func(context.Context) (final bool, err error)) error {
	pauses, begun := wait.Backoff(firstRetry, slowestRetry), time.Now()
	var failing uint64
	defer func() {
		if s.life.ctx.Err() == nil { // otherwise the last report would call the store healthy
			s.health.ended(failing)
		}
	}()
	for {
		final, err := f(ctx)
		if err == nil || final {
			return err
		}
		if time.Since(begun) > failingAfter {
			failing = s.health.fail(failing, err)
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if s.life.ctx.Err() != nil {
			return s.life.err()
		}
		if s.givesUp && time.Since(begun) > readerPatience {
			return fmt.Errorf("%w: %w", ErrStoreDown, err)
		}
		pause := pauses.NextBackOff()
		if pause == firstRetry {
			s.logger.Warn("the store does not work; retrying", "op", what, "err", err)
		}
		if errors.Is(err, objects.ErrFull) || errors.Is(err, errOlderFirst) {
			pause = min(pause, fullRetry)
		}
		t := time.NewTimer(pause)
		select {
		case <-t.C:
		case <-ctx.Done():
		case <-s.life.ctx.Done():
		}
		t.Stop()
	}
}

// tail reads and decodes the end of an object. If the object is missing or damaged, the error is a
// [DamagedError]. That error ends an open, which would otherwise serve stale blocks.
func (s *storeClient) tail(ctx context.Context, name format.Name, most int64, decode func([]byte) error) error {
	err := s.tailOf(ctx, s.backend, name, most, decode)
	if errors.Is(err, format.ErrCorrupt) {
		err = s.tryEachCopy(name.String(), err, func(one objects.Store) error { return s.tailOf(ctx, one, name, most, decode) })
	}
	return err
}

// tailOf is tail for one copy of the store.
func (s *storeClient) tailOf(ctx context.Context, store objects.Store, name format.Name, most int64, decode func([]byte) error) error {
	var b []byte
	err := s.retry(ctx, "read from the store", func(ctx context.Context) (bool, error) {
		var err error
		b, err = store.Tail(ctx, name.String(), most)
		return isWithheld(err), err
	})
	if err == nil {
		err = decode(b)
	}
	if lookup.IsLost(err, unusable) {
		return &DamagedError{name.String(), err}
	}
	return err
}

// tryEachCopy calls f for one copy after another, until a copy has the object intact. It follows a
// read that has returned corrupt data, with the error why.
func (s *storeClient) tryEachCopy(name string, why error, f func(one objects.Store) error) error {
	if s.copies == nil {
		return why
	}
	s.copies.Suspect(name)
	// Two rounds: a damaged copy may have been repaired while the last copy was read.
	for round, changed := 0, false; round < 2 || changed; round++ {
		changed = false
		for _, one := range s.copies.Each(name) {
			err := f(one)
			if !lookup.IsLost(err, unusable) {
				return err
			}
			if errors.Is(err, format.ErrCorrupt) {
				why = err
			}
			// Another copy may have the object now.
			changed = changed || errors.Is(err, objects.ErrLeft)
		}
	}
	return why
}

// readIntact is a [needs.Reader] for whole objects. It looks for a copy of the store that has the object intact.
func (s *storeClient) readIntact(ctx context.Context, text string, most int64) (object []byte, err error) {
	name, _ := format.ParseName(text)
	err = s.tail(ctx, name, most, func(b []byte) error {
		object = b
		_, err := format.Verify(b, name)
		return err
	})
	return object, err
}

// firstTail is the size of the first read of a directory. Most directories are short.
const firstTail = 4 << 10

// directory reads the directory of an object.
func (s *storeClient) directory(ctx context.Context, o layout.Object) (*layout.Directory, error) {
	d := &layout.Directory{}
	decode := func(b []byte) (err error) {
		d.Trailer, d.Extents, err = format.DecodeTail(b, o.Name)
		return err
	}
	if s.tailOf(ctx, s.backend, o.Name, firstTail, decode) == nil {
		return d, nil
	}
	return d, s.tail(ctx, o.Name, format.MaxTail, decode)
}

// readCheckpointOrCopy reads a checkpoint, or its second copy if the first copy is damaged or
// missing. first is then the error of the first copy.
func (s *storeClient) readCheckpointOrCopy(ctx context.Context, volume format.ID, number format.Number, size uint64) (top *format.Checkpoint, first, err error) {
	if top, first, err = s.readMapOrCopy(ctx, volume, number, size); err == nil && top.MapOnly {
		return nil, nil, fmt.Errorf("%w: %v", format.ErrMapOnly, number)
	}
	return top, first, err
}

// readMapOrCopy is readCheckpointOrCopy for the checkpoint of a snapshot, which may be map-only.
func (s *storeClient) readMapOrCopy(ctx context.Context, volume format.ID, number format.Number, size uint64) (top *format.Checkpoint, first, err error) {
	return s.checkpoints(volume, size, unusable).Read(ctx, number)
}

// checkpoints returns a reader of a volume's checkpoints. Unless size is 0, the disk must have that size.
func (s *storeClient) checkpoints(volume format.ID, size uint64, lost lookup.Loss) lookup.Reader {
	object := func(ctx context.Context, n format.Name) (*format.Checkpoint, error) {
		top, _, err := s.readCheckpoint(ctx, n, size)
		return top, err
	}
	return lookup.Reader{Volume: volume, Object: object, Lost: lost}
}

// readCheckpoint reads one copy of any checkpoint. Unless size is 0, the disk must have that size.
func (s *storeClient) readCheckpoint(ctx context.Context, name format.Name, size uint64) (top *format.Checkpoint, object []byte, err error) {
	err = s.tail(ctx, name, 1<<40, func(b []byte) (err error) {
		object = b
		if top, err = lookup.Decode(b, name); err == nil && size > 0 && top.Size != size {
			err = errWrongSize(top.Size, size)
		}
		return err
	})
	return top, object, err
}

func errWrongSize(is, want uint64) error {
	return fmt.Errorf("%w: it is of a disk of %d bytes, not %d", format.ErrCorrupt, is, want)
}

const (
	// unusable has the reasons of a [DamagedError].
	unusable = lookup.Withheld | lookup.Corrupt
	// beyondRepair has the reasons for which data is given up. Denied access says nothing about the data.
	beyondRepair = unusable &^ lookup.Refused
)

// isWithheld reports whether the store is available, but does not return the requested bytes.
func isWithheld(err error) bool { return lookup.IsLost(err, lookup.Withheld) }

func isMissing(err error) bool { return errors.Is(err, objects.ErrNotExist) }

// measureBy gives a store that audits its copies the source of the volume's needed objects.
func (s *storeClient) measureBy(source needs.Source) {
	if m, ok := s.backend.(needs.Measured); ok {
		m.Measure(source)
	}
}

func (s *storeClient) logNoDirectIO(err error) {
	s.noDirectIO.Do(func() {
		s.logger.Info("the store's file system refuses direct I/O in blocks of 4 KiB; long sequential transfers use the page cache, and are slower", "err", err)
	})
}

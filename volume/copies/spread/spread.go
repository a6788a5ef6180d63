package spread

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/volumes/partid"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/direct"
	"github.com/gravenio/graven/volume/objects/gather"
)

// Store is a volume's parts, and those of its origins. Make it with New.
type Store struct {
	opts    mirror.Options
	ctx     context.Context // ends when the store is closed
	cancel  context.CancelFunc
	running sync.WaitGroup

	first     *mirror.Store // also reads the first parts of the origins
	own       *family
	directory *directory
	grower    *grower
	fills     *fills

	source atomic.Pointer[needs.Source]
	hooks  atomic.Pointer[hooks] // nil before Begin
}

// New returns the parts as the control plane has them. Until Begin is called, the store is for reading, or for deleting the
// objects of a volume that was deleted.
func New(ctx context.Context, o mirror.Options) (*Store, error) {
	o = o.Shared()
	s := &Store{opts: o, fills: newFills(o.Rate)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.own, s.grower = newFamily(s, o.Volume), &grower{store: s}
	s.directory = newDirectory(s)
	state, err := o.Control.Change(ctx, mirror.Change{})
	if err != nil {
		s.cancel()
		return nil, fmt.Errorf("find the volume's copies: %w", err)
	}
	first := s.own.newPart(partid.First, state)
	s.first = first.Store
	s.own.add(first)
	s.directory.learn(ctx, state)
	return s, nil
}

// Close implements [objects.Store].
func (s *Store) Close() error {
	s.directory.mu.Lock()
	s.cancel()
	s.directory.mu.Unlock()
	s.running.Wait()
	errs := []error{s.first.Close()}
	s.directory.turn <- struct{}{} // no part is added after this turn
	<-s.directory.turn
	for _, f := range s.directory.all() {
		for _, p := range f.all()[1:] {
			errs = append(errs, p.Close())
		}
	}
	s.opts.Pool.Close()
	return errors.Join(errs...)
}

// background runs f, unless the store is closed.
func (s *Store) background(f func()) bool {
	s.directory.mu.Lock()
	defer s.directory.mu.Unlock()
	if s.ctx.Err() == nil {
		s.running.Go(f)
	}
	return s.ctx.Err() == nil
}

// Measure implements [needs.Measured].
func (s *Store) Measure(source needs.Source) {
	s.source.Store(&source)
	for _, p := range s.own.all() {
		p.Measure(source)
	}
}

// Settled reports whether nothing can be done about the copies of any part.
func (s *Store) Settled() bool {
	return !slices.ContainsFunc(s.own.all(), func(p *part) bool { return !p.Settled() })
}

// Progress sums up the rebuilds of all parts.
func (s *Store) Progress() (sum mirror.Progress) {
	rate := 0.0
	for _, p := range s.own.all() {
		one := p.Progress()
		if sum.Bytes, sum.Err = sum.Bytes+one.Bytes, cmp.Or(sum.Err, one.Err); one.Left > 0 {
			rate += float64(one.Bytes) / float64(one.Left)
		}
	}
	if rate > 0 {
		sum.Left = time.Duration(float64(sum.Bytes) / rate)
	}
	return sum
}

// Origins returns the volumes from which this one was cloned.
func (s *Store) Origins() []format.ID { return s.first.Origins() }

// IsRetired reports whether one of the origins was deleted.
func (s *Store) IsRetired(origin format.ID) bool { return s.first.IsRetired(origin) }

// IsRemote reports whether most parts of this volume, or of one of its origins, have no copy on this host.
func (s *Store) IsRemote(volume format.ID) bool {
	if f := s.directory.family(volume); f != nil && f.isSpread() {
		return f.remote.Load()
	}
	return s.first.IsRemote(volume)
}

// GathersAll implements [gather.Store].
func (s *Store) GathersAll() bool { return !s.directory.someLocal.Load() && s.first.GathersAll() }

// KeepsReserve implements [reserve.Keeper].
func (*Store) KeepsReserve() bool { return true }

var (
	_ direct.Store     = (*Store)(nil)
	_ gather.Store     = (*Store)(nil)
	_ needs.Inspected  = (*Store)(nil)
	_ needs.Replicated = (*Store)(nil)
	_ objects.Store    = (*Store)(nil)
	_ objects.Quick    = (*Store)(nil)
	_ objects.Fetcher  = (*Store)(nil)
	_ objects.Roomy    = (*Store)(nil)
	_ objects.ByRecipe = (*Store)(nil)
)

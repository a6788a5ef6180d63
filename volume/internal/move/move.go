package move

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/objects"
)

// Errors of Begin and MoveTo.
var (
	// ErrElsewhere means that the newest head names a place that the record lacks: etcd was restored to a state from before a move.
	ErrElsewhere = errors.New("the volume has moved to another store")
	// ErrMoving means that the volume is on its way to another place, or has just arrived there.
	ErrMoving = errors.New("the volume is being moved")
)

// Copies is a place that keeps several copies of the objects, such as a mirror.Store. Its IDs are those of copies.
type Copies interface {
	Begin(ctx context.Context, named []format.ID, isNew bool, renamed, sweep func()) error
	ToName() []format.ID
	Named(ids []format.ID)
	Each(name string) []objects.Store
	Suspect(name string)
	MustName() bool
}

// Place is a store of the volume's objects.
type Place struct {
	ID    format.ID // in the store's marker
	Store objects.Store
	// Kept says that the objects need not be removed when the volume has left the place: that is done for the volume's record.
	Kept bool
}

// Options of New.
type Options struct {
	Volume format.ID
	Logger *slog.Logger
	// Patience is how long the place to which the volume moves may take for an object before the volume goes on without it; 10 s if zero.
	Patience time.Duration
	// Rate is how many bytes a second are copied to the new place; 100 MB if zero.
	Rate int
	Control
}

// Store is a volume's store, wherever it is. Make it with New.
type Store struct {
	opts Options
	log  *slog.Logger

	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	hooks   atomic.Pointer[hooks]
	needs   atomic.Pointer[needs.Source] // nil without Measure
	current atomic.Pointer[place]        // has everything; nil before Begin

	mu      sync.Mutex // never held during I/O; to change current, too
	places  []*place   // as on record: the volume shall be in the last one
	target  *filling   // nil unless the volume moves
	naming  bool       // a head may have been committed that names the target
	leaving int        // places that are being given up, or emptied
	failed  error      // why the move does not go on; nil if it does
}

// hooks are what Begin got last.
type hooks struct{ renamed, sweep func() }

type place struct {
	Place
	copies Copies         // nil if it has only one
	using  sync.WaitGroup // objects that are being stored; added under the lock of the store, while the place is used
}

// New returns a store in one place, or in two if the volume is being moved. Until Begin is called, it is for reading, or for deleting the objects of a
// volume that was deleted.
func New(o Options, places ...Place) *Store {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.Patience == 0 {
		o.Patience = 10 * time.Second
	}
	if o.Rate == 0 {
		o.Rate = 100e6
	}
	s := &Store{opts: o, log: o.Logger}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	for _, p := range places {
		s.places = append(s.places, newPlace(p))
	}
	return s
}

func newPlace(p Place) *place {
	c, _ := p.Store.(Copies)
	return &place{Place: p, copies: c}
}

// Close implements [objects.Store].
func (s *Store) Close() error {
	s.cancel()
	s.running.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	var errs []error
	for _, p := range s.places {
		errs = append(errs, p.Store.Close())
	}
	return errors.Join(errs...)
}

// Stores implements [objects.Joined].
func (s *Store) Stores() (all []objects.Store) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.places {
		all = append(all, p.Store)
	}
	return all
}

// Current returns the place that counts; the first one before Begin.
func (s *Store) Current() Place {
	if p := s.current.Load(); p != nil {
		return p.Place
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.places[0].Place
}

// Begin implements volume.Copies: the volume's gateway uses the store from now on. It may be called again, if the volume could not be opened.
func (s *Store) Begin(ctx context.Context, named []format.ID, isNew bool, renamed, sweep func()) error {
	s.hooks.Store(&hooks{renamed, sweep})
	s.mu.Lock()
	places := slices.Clone(s.places)
	s.mu.Unlock()
	if len(named) == 0 && len(places) > 1 && s.current.Load() == nil {
		return s.unite(ctx, places, isNew)
	}
	i := slices.IndexFunc(places, func(p *place) bool { return slices.Contains(named, p.ID) })
	switch {
	case len(named) == 0:
		i = 0
	case i < 0:
		return fmt.Errorf("%w: its log names %v", ErrElsewhere, named[0])
	}
	if err := s.begin(ctx, places[i], named, isNew); err != nil {
		return err
	}
	s.settle(places[i])
	return nil
}

// settle uses the place that counts, and does what is left of a move.
func (s *Store) settle(current *place) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.current.CompareAndSwap(nil, current) {
		return
	}
	if last := s.places[len(s.places)-1]; last != current {
		s.moveTo(last)
	} else if len(s.places) > 1 {
		s.leave(s.places[0], nil)
	}
}

// begin lets the volume's gateway use the copies in a place.
func (s *Store) begin(ctx context.Context, p *place, named []format.ID, isNew bool) error {
	if p.copies == nil {
		return nil
	}
	own := slices.DeleteFunc(slices.Clone(named), func(id format.ID) bool { return id == p.ID })
	renamed := func() {
		// The place that the log names counts before its Begin returns. Some of its parts may be
		// rebuilding copies while another part still needs the log's names to find its copies.
		if current := s.current.Load(); current == p || current == nil && len(named) > 0 {
			s.hooks.Load().renamed()
		} else { // no head names it yet, and it is compared before one does
			p.copies.Named(p.copies.ToName())
		}
	}
	s.measure(p)
	return p.copies.Begin(ctx, own, isNew, renamed, func() { s.hooks.Load().sweep() })
}

// ToName implements volume.Copies. When the place to which the volume moves has everything, the next head names it.
func (s *Store) ToName() []format.ID {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.target.isReady() {
		s.naming = true
		return s.target.names()
	}
	return s.current.Load().names()
}

// names returns what a head names if the place counts.
func (p *place) names() []format.ID {
	if p.copies == nil {
		return []format.ID{p.ID}
	}
	return append([]format.ID{p.ID}, p.copies.ToName()...)
}

// Named implements volume.Copies.
func (s *Store) Named(ids []format.ID) {
	s.mu.Lock()
	arrived := s.target != nil && ids[0] == s.target.ID
	if arrived {
		f, former := s.target, s.current.Load()
		f.cancel()
		s.current.Store(f.place)
		s.target, s.naming = nil, false
		s.log.Info("the volume has moved to another store", "from", former.ID, "to", f.ID)
		s.leave(former, f.done)
	}
	p := s.current.Load()
	s.mu.Unlock()
	if p.copies != nil {
		p.copies.Named(ids[1:])
	}
	if arrived {
		s.measure(p)
		s.hooks.Load().sweep() // it may have got what was deleted meanwhile
	}
}

// MustName implements volume.Copies.
func (s *Store) MustName() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	current := s.current.Load()
	return s.target.isReady() || current.copies != nil && current.copies.MustName()
}

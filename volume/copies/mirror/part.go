package mirror

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/copies/parts"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/internal/reserve"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/gather"
)

// The calls in this file let several stores be the parts of one volume.

// Part is a further part of a volume or of an origin, as the control plane has it.
type Part struct {
	Volume format.ID
	ID     string
	Number uint64
	// Pending says that it has never had a complete copy, so it has no objects.
	Pending bool
	Copies  []Copy
	Grant   string
}

// Shared returns the options with their defaults, and with a Pool, which the caller closes. Stores with these options share
// their connections and their limit of open files.
func (o Options) Shared() Options {
	o.setDefaults()
	o.Pool, o.folders = copies.NewPool(o.TLS, o.requestTimeout), new(atomic.Int64)
	return o
}

// Of is New for a copy set that the caller has just read.
func Of(o Options, state *State) *Store {
	o.setDefaults()
	return newStore(o, state)
}

// Reload reads the copy set again.
func (s *Store) Reload(ctx context.Context) error { return s.registry.reload(ctx) }

// Poll has the copy set and the copies checked soon. It does not wait.
func (s *Store) Poll() {
	s.settled.Store(false)
	s.reconciler.due.Notify()
}

// VolumeNeeds returns what the whole volume needs; nil if nobody says that.
func (s *Store) VolumeNeeds(ctx context.Context) (*needs.Set, error) {
	return s.requirements.ofVolume(ctx)
}

// Survey lists all copies for [Options.Part], and reports whether each has answered or is lost.
func (s *Store) Survey(ctx context.Context) bool { return s.auditor.survey(ctx) }

// VerifySuspects has the daemons verify the suspect objects, and so have them repaired. It is for a store without Begin.
func (s *Store) VerifySuspects(ctx context.Context) {
	for n, some := s.suspects.next(); some && ctx.Err() == nil; n, some = s.suspects.next() {
		s.auditor.inspect(ctx, n, false)
	}
}

// GatherFrom is Gather from several stores, with one round trip to each disk. storeOf may return nil.
func (s *Store) GatherFrom(ctx context.Context, ranges []*gather.Part, storeOf func(format.Name) *Store) {
	s.reader.gather(ctx, ranges, func(n format.Name) route {
		if from := storeOf(n); from != nil {
			return from.reader.routeOf(ctx, n)
		}
		return route{}
	})
}

// Turn is [copies.Client.Turn] for all complete copies, and returns the longest pause. A copy that fails has no say,
// and does not count as silent for that.
func (s *Store) Turn(ctx context.Context, took time.Duration) (pause time.Duration) {
	for _, m := range s.registry.all() {
		if !m.registered().Complete || !m.answers() {
			continue
		}
		brief, cancel := context.WithTimeout(ctx, soon)
		own, err := m.client.Turn(brief, took)
		cancel()
		if err != nil {
			s.log.Debug("a store disk has named no pause for background work", "err", err)
		}
		pause = max(pause, own)
	}
	return pause
}

// Load returns how well the copies can take objects.
func (s *Store) Load() parts.Load { return s.writer.load(reserve.Guests) }

// LoadFor is Load for the PUTs of a context. Those of a job find less room than those of guests.
func (s *Store) LoadFor(ctx context.Context) parts.Load { return s.writer.load(reserve.ClassOf(ctx)) }

// Fits returns false if a complete copy has too little room for the PUT of n bytes.
func (s *Store) Fits(ctx context.Context, n int) bool {
	return !slices.ContainsFunc(s.registry.all(), func(m *member) bool {
		return m.registered().Complete && m.answers() && errors.Is(m.fits(ctx, n), objects.ErrFull)
	})
}

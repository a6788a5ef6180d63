package mirror

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/gravenio/graven/internal/wait"
)

// Store is a volume's copies. Make it with New.
type Store struct {
	*common
	cancel context.CancelFunc

	// Each component uses only the components above it.
	suspects     *suspects
	registry     *registry
	heads        *heads
	policy       *policy
	recovery     *recovery
	writer       *writer
	reader       *reader
	requirements *requirements
	auditor      *auditor
	salvager     *salvager
	rebuilder    *rebuilder
	reconciler   *reconciler
}

// common is shared by all components of a store.
type common struct {
	opts Options
	log  *slog.Logger
	ctx  context.Context // ends when the store is closed

	wake    wait.Signal // the reconciler has work
	settled atomic.Bool // the reconciler found no work in its last round
	sweep   func()      // has the gateway delete the objects that nothing needs
}

// New returns the copies as the control plane has them. Until Begin is called, the store is for reading, or for deleting the objects of a volume that was deleted.
func New(ctx context.Context, o Options) (*Store, error) {
	o.setDefaults()
	state, err := o.Control.Change(ctx, Change{})
	if err != nil {
		return nil, fmt.Errorf("find the volume's copies: %w", err)
	}
	if slices.ContainsFunc(state.Parts, func(p Part) bool { return !p.Pending }) {
		return nil, errors.New("the volume, or its origin, has several parts: open it with package volume/manage")
	}
	return newStore(o, state), nil
}

func newStore(o Options, state *State) *Store {
	ctx, cancel := context.WithCancel(context.Background())
	c := &common{opts: o, log: o.Logger, ctx: ctx, wake: wait.NewSignal(), sweep: func() {}}
	s, lost := &Store{common: c, cancel: cancel, suspects: newSuspects(c.wake), registry: newRegistry(c, state)}, newLosses()
	s.heads = &heads{common: c, registry: s.registry, request: func() {}}
	s.policy = &policy{registry: s.registry}
	s.recovery = &recovery{common: c, heads: s.heads, registry: s.registry}
	s.writer = &writer{common: c, heads: s.heads, policy: s.policy, registry: s.registry}
	s.reader = &reader{common: c, registry: s.registry, suspects: s.suspects, whole: s}
	s.requirements = &requirements{common: c, reader: s.reader, registry: s.registry}
	s.auditor = &auditor{common: c, losses: lost, registry: s.registry, requirements: s.requirements, suspects: s.suspects}
	s.salvager = &salvager{common: c, losses: lost, reader: s.reader, registry: s.registry, requirements: s.requirements}
	s.rebuilder = &rebuilder{common: c, auditor: s.auditor, heads: s.heads, losses: lost, registry: s.registry, requirements: s.requirements, salvager: s.salvager}
	s.reconciler = &reconciler{
		due: wait.NewSignal(), common: c, auditor: s.auditor, heads: s.heads, policy: s.policy,
		rebuilder: s.rebuilder, recovery: s.recovery, registry: s.registry, requirements: s.requirements,
		suspects: s.suspects,
	}
	return s
}

// Close implements [objects.Store].
func (s *Store) Close() error {
	s.cancel()
	s.reconciler.running.Wait()
	return s.registry.close()
}

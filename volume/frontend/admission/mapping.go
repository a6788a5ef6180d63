package admission

import (
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/internal/volumes/roster"
)

// A gate asks the control plane about unknown mappings at most this often, because any host can name one.
const lookUpsPerSecond, lookUpBurst = 5, 20

var errUnmapped = errors.New("it is no longer mapped to this host")

// findMapping returns a mapping, or the zero value if that has ended. A host gives its path up permanently after that
// answer. So the gate gives it only after the control plane's word: its own roster may lag.
func (g *Gate) findMapping(ctx context.Context, id string) (none roster.Mapping, _ error) {
	if err := g.volume.Confirm(ctx); err != nil { // a fenced gateway would name an old size, and shrink the host's disk
		return none, err
	}
	if m, err := g.awaitMapping(ctx, id); m.ID != "" || err != nil {
		return m, err
	}

	if !g.lookUps.Allow() {
		return none, errors.New("hosts have named too many unknown mappings")
	}
	now, err := g.propose(ctx, 0, "", "")
	if err != nil {
		return none, fmt.Errorf("an unknown mapping needs the control plane: %w", err)
	}
	g.Obey(now)
	return g.awaitMapping(ctx, id)
}

// awaitMapping returns the zero value if the gate's roster lacks a mapping. It waits while the mapping is unconfirmed,
// so the host sees what it sees without a gateway.
func (g *Gate) awaitMapping(ctx context.Context, id string) (none roster.Mapping, _ error) {
	for {
		g.mu.Lock()
		m, changed := g.roster.MappingByID(id), g.changed
		g.mu.Unlock()
		if !m.Unconfirmed {
			return m, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return none, errors.New("etcd was restored, and no operator has confirmed the mapping since")
		}
	}
}

// mismatch returns why a roster rules out the way in which the session has connected, or nil.
func (s *session) mismatch(r roster.Roster) error {
	switch {
	case r.MappingOf(s.name).ID == s.mapping:
		return nil
	case s.mapping != "":
		return errUnmapped
	}
	return fmt.Errorf("client %s has it by NVMe: for NBD, first run `graven volume unmap`", s.name)
}

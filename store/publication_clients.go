package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/published/roster"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// Clients lists the clients of a published volume.
type Clients struct {
	roster.Roster
	Connections map[string]roster.Connection // by name
	Restored    bool                         // the roster is from before a restore of etcd; set only by [Store.Clients]
}

func (h *hostEntries) clients() *Clients {
	out := &Clients{Roster: h.record.Roster, Restored: h.record.Generation < h.generation}
	if p := h.publication(); p != nil && h.log.writerRec != nil {
		out.Connections = p.Connections
	}
	return out
}

// Clients reads a volume's clients from etcd. Errors: ErrInvalid; ErrNotFound; ErrUnavailable.
func (s *Store) Clients(ctx context.Context, idOrName string) (*Clients, error) {
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	h, err := s.readHosts(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	c := publicationChange{roster: h.record.Roster, tx: txn.Unguarded()}
	err = s.inheritClients(ctx, h, &c)
	h.record.Roster = c.roster
	return h.clients(), err
}

// ClientChange is an action on one client of a published volume.
type ClientChange struct {
	Action roster.Action
	Client string
}

func (c *publicationChange) apply(volume string, change ClientChange) error {
	if !roster.IsName(change.Client) {
		return invalid("client", "must have 1 to %d bytes and no control characters, not %q", roster.MaxName, clip(change.Client))
	}
	next, err := c.roster.Apply(change.Action, change.Client)
	if err != nil {
		return &messageError{ErrOtherHost, fmt.Sprintf("volume %s: %v", volume, err)}
	}
	if !slices.Equal(next.Clients, c.roster.Clients) || !slices.Equal(next.Dormant, c.roster.Dormant) {
		c.kind, c.detail = JournalVolumeClient, fmt.Sprintf("%s %s; clients now: %s", change.Action, change.Client, cmp.Or(strings.Join(next.Active(), ", "), "none"))
	}
	c.roster = next
	return nil
}

func isConnected(p *schema.Publication, client string) (found bool) {
	if p != nil {
		_, found = p.Connections[client]
	}
	return found
}

// ChangeClient records a change, and returns when the log's writer has confirmed it. From then on, no request of a client that
// has lost the disk takes effect.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrOtherHost if other clients don't allow the change; ErrGatewaySilent if wait is closed
// before the confirmation; ErrConflict; ErrUnavailable.
func (s *Store) ChangeClient(ctx context.Context, idOrName string, change ClientChange, wait <-chan struct{}) (*Clients, error) {
	if change.Action == roster.Release {
		s.awaitLeave(ctx, idOrName, func(rec *schema.HostsRecord) bool { return !isConnected(rec.Publication, change.Client) })
	}
	h, err := s.changePublication(ctx, idOrName, func(ctx context.Context, h *hostEntries, c *publicationChange) error {
		if err := cmp.Or(h.log.mayOwn(ctx), h.checkPublicationSettled()); err != nil {
			return err
		}
		if c.Publication == nil && change.Action != roster.Admit {
			return &messageError{ErrConflict, fmt.Sprintf("volume %s is not published, so it has no clients", h.rec.Name)}
		}
		if err := s.inheritClients(ctx, h, c); err != nil {
			return err
		}
		if c.Publication != nil {
			c.Missed = true
		}
		switch {
		case c.Publication == nil && c.roster.StateOf(change.Client) == "" && !c.roster.IsDormant(change.Client):
			return nil
		case change.Action == roster.Release && h.log.writerRec != nil && isConnected(c.Publication, change.Client): // so it has not stopped
			return c.apply(h.rec.Name, ClientChange{roster.Suspend, change.Client})
		}
		return c.apply(h.rec.Name, change)
	})
	if err != nil {
		return nil, err
	}
	if h.publication() == nil {
		return h.clients(), nil
	}
	now, confirmed, err := s.awaitHosts(ctx, h.id, wait, func(now *hostEntries) bool {
		p := now.publication()
		return p != nil && now.generation == h.generation && p.Confirmed >= h.record.Roster.Number
	})
	switch {
	case err != nil:
		return nil, err
	case !confirmed:
		return nil, &messageError{ErrGatewaySilent, fmt.Sprintf("the change is recorded, but no gateway of volume %s has confirmed it yet", h.rec.Name)}
	}
	return now.clients(), nil
}

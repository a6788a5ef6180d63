package publications

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// Clients lists the clients of a published volume.
type Clients struct {
	roster.Roster
	Connections map[string]roster.Connection // by name
	Restored    bool                         // the roster is from before a restore of etcd; set only by [Store.Clients]
	VolumeID    string
	Paths       map[string][]Path // of the clients with mappings, by name
}

func (s *Service) clientsIn(h *records.Hosts) *Clients {
	out := &Clients{Roster: h.Record.Roster, Restored: h.Record.Generation < h.Generation}
	if p := h.Publication(); p != nil && h.Log.WriterRec != nil {
		out.Connections = p.Connections
	}
	s.view.RLock()
	defer s.view.RUnlock()
	s.view.t.addPaths(h.ID, out)
	return out
}

// Clients reads a volume's clients from etcd.
func (s *Service) Clients(ctx context.Context, idOrName string) (*Clients, error) {
	ctx, cancel := s.DB.Deadline(ctx)
	defer cancel()
	h, err := s.ReadHosts(ctx, idOrName)
	if err != nil {
		return nil, err
	}
	c := publicationChange{roster: h.Record.Roster, tx: txn.Unguarded()}
	err = s.inheritClients(ctx, h, &c)
	h.Record.Roster = c.roster
	return s.clientsIn(h), err
}

// ClientChange is an action on one client of a published volume.
type ClientChange struct {
	Action roster.Action
	Client string
}

func (c *publicationChange) apply(volume string, change ClientChange) error {
	if !roster.IsName(change.Client) {
		return refuse.Invalid("client", "must have 1 to %d bytes and no control characters, not %q", roster.MaxName,
			refuse.Clip(change.Client))
	}
	next, err := c.roster.Apply(change.Action, change.Client)
	if err != nil {
		return refuse.As(refuse.ErrOtherHost, "volume %s: %v", volume, err)
	}
	if !slices.Equal(next.Clients, c.roster.Clients) || !slices.Equal(next.Dormant, c.roster.Dormant) {
		c.kind, c.detail = schema.JournalVolumeClient, fmt.Sprintf("%s %s; clients now: %s", change.Action,
			change.Client, cmp.Or(strings.Join(next.Active(), ", "), "none"))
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

// ChangeClient records a change, and returns when the log's writer has confirmed it.
func (s *Service) ChangeClient(
	ctx context.Context, idOrName string, change ClientChange, wait <-chan struct{},
) (*Clients, error) {
	if change.Action == roster.Release {
		s.awaitLeave(ctx, idOrName, func(rec *schema.HostsRecord) bool { return !isConnected(rec.Publication, change.Client) })
	}
	h, err := s.changePublication(ctx, idOrName,
		func(ctx context.Context, h *records.Hosts, c *publicationChange) error {
			if err := cmp.Or(h.Log.MayOwn(ctx), checkPublicationSettled(h)); err != nil {
				return err
			}
			if c.Publication == nil && change.Action != roster.Admit {
				return refuse.As(refuse.ErrConflict, "volume %s is not published, so it has no clients", h.Rec.Name)
			}
			if err := s.inheritClients(ctx, h, c); err != nil {
				return err
			}
			if c.Publication != nil {
				c.Missed = true
			}
			switch isLeaving := change.Action == roster.Release || change.Action == roster.Leave; {
			case isLeaving && c.roster.MappingOf(change.Client).ID != "":
				// programs send these by themselves when a guest has stopped, which says nothing about the mounts
				return refuse.As(refuse.ErrOtherHost, "volume %s is mapped to host %s: stop using it there, then run "+
					"`graven volume unmap`", h.Rec.Name, change.Client)
			case c.Publication == nil && c.roster.StateOf(change.Client) == "" && !c.roster.IsDormant(change.Client):
				return nil
			case change.Action == roster.Release && h.Log.WriterRec != nil && isConnected(c.Publication, change.Client):
				// so it has not stopped
				return c.apply(h.Rec.Name, ClientChange{roster.Suspend, change.Client})
			}
			return c.apply(h.Rec.Name, change)
		})
	if err != nil {
		return nil, err
	}
	if h.Publication() == nil {
		return s.clientsIn(h), nil
	}
	return s.awaitConfirmation(ctx, h, wait)
}

// awaitConfirmation returns the clients when the log's writer has put a volume's roster into effect.
func (s *Service) awaitConfirmation(ctx context.Context, h *records.Hosts, wait <-chan struct{}) (*Clients, error) {
	now, confirmed, err := s.awaitHosts(ctx, h.ID, wait, func(now *records.Hosts) bool {
		p := now.Publication()
		return p != nil && now.Generation == h.Generation && p.Confirmed >= h.Record.Roster.Number
	})
	switch {
	case err != nil:
		return nil, err
	case !confirmed:
		return nil, refuse.As(refuse.ErrGatewaySilent,
			"the change is recorded, but no gateway of volume %s has confirmed it yet", h.Rec.Name)
	}
	return s.clientsIn(now), nil
}

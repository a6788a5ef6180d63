package store

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/published/roster"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// HostedGateway says how proxies reach the gateway of a published volume.
type HostedGateway = schema.HostedGateway

// PublicationReport is what an agent, or the gateway that it runs, says about a published volume.
type PublicationReport struct {
	DaemonID, EntryID string
	Ticket            string
	Gateway           HostedGateway // zero until it has opened the log
	Clients           *Clients      // unless nil, the gateway has put these into effect
	Known             int64         // the number of the gateway's newest roster
	Change            *ClientChange // made only to that roster
	Exited            bool
	Error             string // with Exited, why the gateway fails; otherwise its Trouble
	// Unreachable says that the report is from a proxy that can't reach Gateway. With Error, a peer has confirmed that.
	Unreachable bool
}

// PublicationOrders is what the gateway of a published volume has to obey.
type PublicationOrders struct {
	Roster roster.Roster
	Ticket string
	Stop   bool
}

// ticket proves an assignment, also to an etcd that was restored to before that assignment.
func (r *PublicationReport) ticket(id *identity, volumeID string) string {
	mac := hmac.New(sha256.New, id.watermarkKey)
	_, _ = fmt.Fprintln(mac, "publication", volumeID, r.DaemonID, r.EntryID) // a hash never fails
	return hex.EncodeToString(mac.Sum(nil))
}

func (r *PublicationReport) isOf(p *schema.Publication) bool {
	return p != nil && p.EntryID == r.EntryID && p.DaemonID == r.DaemonID
}

func errNotHosted(volume string) error {
	return &messageError{ErrOtherHost, fmt.Sprintf("volume %s has another gateway, or is no longer published", volume)}
}

func errUnconfirmed(volume string) error {
	return fmt.Errorf("etcd was restored, and the gateway of volume %s is not confirmed yet: %w", volume, ErrConflict)
}

// ReportPublication records a report. Unless wait is nil, it then waits for new orders until wait is closed.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignDaemon; ErrOtherHost if the gateway has to exit; ErrConflict; ErrUnavailable.
func (s *Store) ReportPublication(ctx context.Context, idOrName string, r PublicationReport, wait <-chan struct{}) (*PublicationOrders, error) {
	if _, err := netip.ParseAddrPort(r.Gateway.Address); r.Gateway.Epoch > 0 && err != nil {
		return nil, invalid("gateway.address", "must be an IP address and a port, not %q", clip(r.Gateway.Address))
	}
	id, err := s.requireIdentity()
	if err = cmp.Or(err, s.checkRegistered(ctx, r.DaemonID)); err != nil {
		return nil, err
	}
	h, err := s.changePublication(ctx, idOrName, func(_ context.Context, h *hostEntries, c *publicationChange) error {
		if r.Unreachable {
			c.takeComplaint(h, &r)
			return nil
		}
		if h.record.Generation < h.generation && hmac.Equal([]byte(r.Ticket), []byte(r.ticket(id, h.id))) {
			return s.reinstate(h, c, &r)
		}
		return c.takeReport(h, &r)
	})
	if err == nil && wait != nil {
		h, _, err = s.awaitHosts(ctx, h.id, wait, func(h *hostEntries) bool {
			p := h.publication()
			return !r.isOf(p) || p.Stopping || h.record.Roster.Number != r.Known
		})
	}
	if err != nil {
		return nil, err
	}
	if r.Unreachable {
		return &PublicationOrders{}, nil
	}
	if !r.isOf(h.publication()) && !r.Exited { // the repeated report finds out whether etcd was restored
		return nil, fmt.Errorf("the publication of volume %s has changed: %w", h.rec.Name, ErrConflict)
	}
	return &PublicationOrders{h.record.Roster, r.ticket(id, h.id), r.Exited || h.publication().Stopping}, nil
}

// takeComplaint ignores a complaint about a gateway that already has a successor.
func (c *publicationChange) takeComplaint(h *hostEntries, r *PublicationReport) {
	if c.Publication != nil && c.EntryID == r.EntryID && r.Gateway.Epoch > 0 && c.Gateway == r.Gateway && r.Gateway.Epoch == h.log.rec.Epoch {
		c.Missed, c.Trouble = true, cmp.Or(c.Trouble, txn.ClipDetail(r.Error))
	}
}

// withFailed adds a daemon to Publication.Failed.
func withFailed(failed []string, daemonID string) []string {
	if slices.Contains(failed, daemonID) {
		return failed
	}
	return append(slices.Clone(failed[max(0, len(failed)+1-maxFailed):]), daemonID)
}

// maxFailed bounds Publication.Failed.
const maxFailed = 8

func (c *publicationChange) takeReport(h *hostEntries, r *PublicationReport) error {
	switch {
	case !r.isOf(c.Publication) && r.Gateway.Epoch > h.log.rec.Epoch: // no daemon has shown the restore yet
		return errUnconfirmed(h.rec.Name)
	case !r.isOf(c.Publication):
		return errNotHosted(h.rec.Name)
	case r.Exited && c.Stopping:
		c.Publication = nil
		return nil
	case r.Exited && r.Error != "":
		c.Error, c.Trouble, c.Gateway, c.Failed = txn.ClipDetail(r.Error), "", HostedGateway{}, withFailed(c.Failed, r.DaemonID)
		return nil
	case r.Gateway.Epoch == 0:
		c.Trouble = txn.ClipDetail(r.Error)
		return nil
	case r.Gateway.Epoch < h.log.rec.Epoch:
		return errNotHosted(h.rec.Name)
	}
	c.tx.If(h.log.log.Unchanged()) // only the log's writer confirms
	c.Gateway, c.Failed, c.Error, c.Trouble, c.Missed = r.Gateway, nil, "", txn.ClipDetail(r.Error), false
	if r.Clients != nil {
		c.Confirmed, c.Connections = max(c.Confirmed, min(r.Clients.Number, c.roster.Number)), stamped(r.Clients.Connections, c.Connections)
		if r.Clients.Number == c.roster.Number && len(r.Clients.Dormant) == 0 { // a gateway of 0.9.0 would not report the next write
			c.roster = c.roster.Resume("")
		}
	}
	if r.Change == nil || r.Known != c.roster.Number || c.Stopping {
		return nil
	}
	return c.apply(h.rec.Name, *r.Change)
}

// stamped gives new connections the present time.
func stamped(reported, known map[string]roster.Connection) map[string]roster.Connection {
	all := map[string]roster.Connection{}
	for name, c := range reported {
		if c.Since = time.Now().UTC(); known[name].Address == c.Address {
			c.Since = cmp.Or(known[name].Since, c.Since)
		}
		all[name] = c
	}
	return all
}

// reinstate records a gateway that has outlasted a restore of etcd, with its clients. The daemons must confirm that it is not fenced.
func (s *Store) reinstate(h *hostEntries, c *publicationChange, r *PublicationReport) error {
	switch p := s.view.promises(&h.log.rec, h.generation); {
	case r.Gateway.Epoch == 0, r.Gateway.Epoch < max(p.epoch, h.log.rec.Epoch):
		return errNotHosted(h.rec.Name)
	case r.Clients == nil, r.Clients.Number < r.Known, p.epoch != r.Gateway.Epoch, len(p.silent) >= h.log.rec.OpenQuorum():
		return errUnconfirmed(h.rec.Name)
	}
	c.Publication = &schema.Publication{Since: time.Now().UTC(), DaemonID: r.DaemonID, EntryID: r.EntryID, Gateway: r.Gateway, Connections: stamped(r.Clients.Connections, nil)}
	if r.Clients.Number >= c.roster.Number {
		c.roster = r.Clients.Roster
	}
	c.tx.If(h.log.log.Unchanged())
	c.detail = fmt.Sprintf("still published on agent %s, after etcd was restored", r.DaemonID)
	return nil
}

// checkRegistered returns an error unless the caller is this daemon, and the cluster knows it.
func (s *Store) checkRegistered(ctx context.Context, daemonID string) error {
	if err := s.view.checkAgent(ctx, daemonID); err != nil || s.view.isDaemonCaller(ctx, daemonID) {
		return err
	}
	return fmt.Errorf("daemon %s: %w", clip(daemonID), ErrNotFound)
}

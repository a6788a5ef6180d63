package publications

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

	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/rollback"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// PublicationReport is what an agent, or the gateway that it runs, says about a published volume.
type PublicationReport struct {
	DaemonID, EntryID string
	Ticket            string
	Mark              rollback.EtcdMark    // of the agent, while the gateway starts
	Gateway           schema.HostedGateway // zero until it has opened the log
	Clients           *Clients             // unless nil, the gateway has put these into effect
	Known             int64                // the number of the gateway's newest roster
	Change            *ClientChange        // made only to that roster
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
func (r *PublicationReport) ticket(id *rollback.Identity, volumeID string) string {
	mac := hmac.New(sha256.New, id.WatermarkKey)
	_, _ = fmt.Fprintln(mac, "publication", volumeID, r.DaemonID, r.EntryID) // a hash never fails
	return hex.EncodeToString(mac.Sum(nil))
}

func (r *PublicationReport) isOf(p *schema.Publication) bool {
	return p != nil && p.EntryID == r.EntryID && p.DaemonID == r.DaemonID
}

func errNotHosted(volume string) error {
	return refuse.As(refuse.ErrOtherHost, "volume %s has another gateway, or is no longer published", volume)
}

func errUnconfirmed(volume string) error {
	return fmt.Errorf("etcd was restored, and the gateway of volume %s is not confirmed yet: %w", volume,
		refuse.ErrConflict)
}

// ReportPublication records a report.
func (s *Service) ReportPublication(
	ctx context.Context, idOrName string, r PublicationReport, wait <-chan struct{},
) (*PublicationOrders, error) {
	if _, err := netip.ParseAddrPort(r.Gateway.Address); r.Gateway.Epoch > 0 && err != nil {
		return nil, refuse.Invalid("gateway.address", "must be an IP address and a port, not %q",
			refuse.Clip(r.Gateway.Address))
	}
	id, err := s.Rollback.Require()
	if err = cmp.Or(err, s.checkRegistered(ctx, r.DaemonID)); err != nil {
		return nil, err
	}
	take := func(_ context.Context, h *records.Hosts, c *publicationChange) error {
		if r.Unreachable {
			c.takeComplaint(h, &r)
			return nil
		}
		if h.Record.Generation < h.Generation && hmac.Equal([]byte(r.Ticket), []byte(r.ticket(id, h.ID))) {
			return s.reinstate(h, c, &r)
		}
		c.isUnfenced = c.Publication != nil && s.view.isConnected(h.ID, c.Fence)
		return c.takeReport(h, &r)
	}
	h, err := s.changePublication(ctx, idOrName, take)
	if err == nil && wait != nil {
		h, _, err = s.awaitHosts(ctx, h.ID, wait, func(h *records.Hosts) bool {
			p := h.Publication()
			return !r.isOf(p) || p.Stopping || h.Record.Roster.Number != r.Known
		})
	}
	if err != nil {
		return nil, err
	}
	if r.Unreachable {
		return &PublicationOrders{}, nil
	}
	if !r.isOf(h.Publication()) && !r.Exited { // the repeated report finds out whether etcd was restored
		return nil, fmt.Errorf("the publication of volume %s has changed: %w", h.Rec.Name, refuse.ErrConflict)
	}
	stops := r.Exited || s.view.mayStop(h.ID, h.Publication())
	return &PublicationOrders{h.Record.Roster, r.ticket(id, h.ID), stops}, nil
}

// takeComplaint ignores a complaint about a gateway that already has a successor.
func (c *publicationChange) takeComplaint(h *records.Hosts, r *PublicationReport) {
	if c.Publication != nil && c.EntryID == r.EntryID && r.Gateway.Epoch > 0 && c.Gateway == r.Gateway &&
		r.Gateway.Epoch == h.Log.Rec.Epoch {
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

func (c *publicationChange) takeReport(h *records.Hosts, r *PublicationReport) error {
	switch {
	case !r.isOf(c.Publication) && r.Gateway.Epoch > h.Log.Rec.Epoch: // no daemon has shown the restore yet
		return errUnconfirmed(h.Rec.Name)
	case !r.isOf(c.Publication):
		return errNotHosted(h.Rec.Name)
	case r.Exited && c.Stopping && !c.isUnfenced:
		c.Publication = nil
		return nil
	case r.Exited && r.Error != "":
		c.Error, c.Trouble, c.Gateway, c.Failed = txn.ClipDetail(r.Error), "", schema.HostedGateway{},
			withFailed(c.Failed, r.DaemonID)
		return nil
	case r.Gateway.Epoch == 0:
		c.Trouble = txn.ClipDetail(r.Error)
		return nil
	case r.Gateway.Epoch < h.Log.Rec.Epoch:
		return errNotHosted(h.Rec.Name)
	}
	c.tx.If(h.Log.Entry.Unchanged()) // only the log's writer confirms
	c.Fence = nil                    // its open has fenced all former gateways
	c.Gateway, c.Failed, c.Error, c.Trouble, c.Missed = r.Gateway, nil, "", txn.ClipDetail(r.Error), false
	if r.Clients != nil {
		c.Connections = stamped(r.Clients.Connections, c.Connections)
		c.takeConfirmation(r.Clients.Roster)
	}
	if r.Change == nil || r.Known != c.roster.Number || c.Stopping {
		return nil
	}
	return c.apply(h.Rec.Name, *r.Change)
}

// takeConfirmation records which roster the log's writer has applied.
//
// A gateway whose roster has etcd's number or a higher one, but other clients, has outlasted a rollback that nothing
// has shown yet. Its roster is the newer one, and counts once a watermark has shown the rollback. But a change of
// clients since the rollback hides that, and the gateway would ignore the change.
func (c *publicationChange) takeConfirmation(gateways roster.Roster) {
	switch {
	case gateways.Number < c.roster.Number, c.roster.IsKeptBy(gateways):
		c.Confirmed = max(c.Confirmed, min(gateways.Number, c.roster.Number))
	case c.Confirmed < c.roster.Number:
		c.roster = c.roster.Overrule(gateways)
		c.detail = "the gateway had clients that etcd has lost in a rollback; etcd's clients count now"
	}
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
func (s *Service) reinstate(h *records.Hosts, c *publicationChange, r *PublicationReport) error {
	switch p := s.view.Promises(&h.Log.Rec, h.Generation); {
	case r.Gateway.Epoch == 0, r.Gateway.Epoch < max(p.Epoch, h.Log.Rec.Epoch):
		return errNotHosted(h.Rec.Name)
	case r.Clients == nil, r.Clients.Number < r.Known, p.Epoch != r.Gateway.Epoch,
		len(p.Silent) >= h.Log.Rec.OpenQuorum():
		return errUnconfirmed(h.Rec.Name)
	}
	c.Publication = &schema.Publication{Since: time.Now().UTC(), DaemonID: r.DaemonID, EntryID: r.EntryID, Gateway: r.Gateway, Connections: stamped(r.Clients.Connections, nil)}
	if r.Clients.Number >= c.roster.Number {
		c.roster = r.Clients.Roster
	} else { // the gateway may stem from the restore of an older backup
		c.roster = c.roster.DoubtMappings()
	}
	c.tx.If(h.Log.Entry.Unchanged())
	c.detail = fmt.Sprintf("still published on agent %s, after etcd was restored", r.DaemonID)
	return nil
}

// checkRegistered returns an error unless the caller is this daemon, and the cluster knows it.
func (s *Service) checkRegistered(ctx context.Context, daemonID string) error {
	if err := s.view.CheckAgent(ctx, daemonID); err != nil || s.view.IsDaemonCaller(ctx, daemonID) {
		return err
	}
	return fmt.Errorf("daemon %s: %w", refuse.Clip(daemonID), refuse.ErrNotFound)
}

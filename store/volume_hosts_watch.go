package store

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// HostGateway is the address and key of a gateway, with which its peer in a live migration reaches
// and authenticates it.
type HostGateway = schema.HostGateway

// VolumeHosts is the state that determines which of a volume's gateways may serve it.
type VolumeHosts struct {
	// Version changes with every other field, except for Rewritten, the sockets and the tenures.
	Version    string
	Generation uint64
	hostlist.List
	Gateways  map[string]HostGateway // by the ID of the entry
	Writer    *Writer                // nil if no process has the log's lease
	SizeBytes int64
	// Rewritten says that a command has changed the disk since a gateway last opened the log.
	// Clients that connected before the change must not use the disk.
	Rewritten bool `json:",omitempty"`
	// Tenure names the last writer that may have changed the disk.
	Tenure hostlist.Tenure `json:",omitzero"`
	Limits VolumeLimits    `json:",omitzero"`
	// Compress is the option. It is nil until a volume has compressed.
	Compress *bool `json:",omitempty"`
}

func publicHosts(h *records.Hosts) *VolumeHosts {
	out := &VolumeHosts{
		Generation: h.Generation, List: h.List, Tenure: h.Tenure, SizeBytes: h.Rec.SizeBytes,
		Rewritten: h.Log.Rec.RewrittenIn(h.Generation), Gateways: map[string]HostGateway{},
	}
	for i, e := range h.Gateways {
		if rec, err := txn.DecodeIf[schema.GatewayRecord](e); err == nil && rec.Key != "" {
			// the gateway rewrites a damaged record
			out.Gateways[h.List.Entries[i].ID] = rec.HostGateway
		}
	}
	if w := h.Log.WriterRec; w != nil {
		out.Writer = &w.Writer
	}
	out.Limits = h.Limits
	if h.Rec.Compressed {
		out.Compress = h.Rec.Compress
	}
	out.Version = out.digest()
	return out
}

// digest omits the fields that change only together with the writer. Servers of 0.12.0 must compute the same version.
func (h *VolumeHosts) digest() string {
	known := *h
	known.Entries, known.Rewritten, known.Tenure = slices.Clone(h.Entries), false, hostlist.Tenure{}
	for i := range known.Entries {
		known.Entries[i].Socket, known.Entries[i].Tenure = "", hostlist.Tenure{}
	}
	sum := sha256.Sum256([]byte(schema.Encode(known)))
	return hex.EncodeToString(sum[:8])
}

// VolumeHosts reads a volume's hosts from etcd, never from the view, which may lag. While their
// version equals known, it waits for a change, until wait is closed.
//
// Errors: ErrInvalid; ErrNotFound; ErrUnavailable.
func (s *Store) VolumeHosts(ctx context.Context, idOrName, known string, wait <-chan struct{}) (*VolumeHosts, error) {
	for {
		// before the read, so that no change is missed
		changed := s.view.core.CheckOrSubscribe(idOrName, func(row *view.VolumeRow) bool { return row == nil })
		call, cancel := s.db.Deadline(ctx)
		h, err := s.records.ReadHosts(call, idOrName)
		cancel()
		if err != nil {
			return nil, err
		}
		now := publicHosts(h)
		switch {
		case now.Version != known, changed == nil && idOrName == h.ID:
			// or the view lacks the volume yet: the client asks again
			return now, nil
		case changed == nil:
			idOrName = h.ID
			continue
		}
		select {
		case <-changed:
		case <-wait:
			return now, nil
		}
	}
}

// AnnounceGateway records for a minute that the gateway of an entry is running, and how to reach
// it. With ending, it records instead that the gateway is stopping while it still has clients.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrOtherHost if the entry is no longer listed;
// ErrConflict; ErrUnavailable.
func (s *Store) AnnounceGateway(ctx context.Context, idOrName, entryID string, g HostGateway, ending bool) error {
	if _, err := netip.ParseAddrPort(g.Address); g.Address != "" && err != nil {
		return refuse.Invalid("address", "must be an IP address and a port, not %q", refuse.Clip(g.Address))
	}
	if err := refuse.CheckClientKey(g.Key); err != nil {
		return err
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	var volumeID string
	_, err := s.changeHosts(ctx, idOrName, func(h *records.Hosts) (hostlist.List, error) {
		volumeID = h.ID
		switch {
		case h.List.IndexOfID(entryID) < 0:
			return h.List, fmt.Errorf("its list of hosts has no entry %s: %w", refuse.Clip(entryID), ErrOtherHost)
		case ending:
			return h.List.Keep(entryID), nil
		}
		return h.List, nil
	})
	if err != nil || ending {
		return err
	}
	tx := s.db.Begin()
	if err := s.putGateway(ctx, tx, volumeID, entryID, g); err != nil {
		return err
	}
	return tx.Commit(ctx) // if the entry was removed meanwhile, the record is ignored and expires
}

// putGateway adds the write that announces an entry's gateway for joinedTTL.
func (s *Store) putGateway(ctx context.Context, tx *txn.Txn, volumeID, entryID string, g HostGateway) error {
	lease, _, err := s.etcd.GrantLease(ctx, joinedTTL)
	tx.Put(schema.GatewayKey(volumeID, entryID), schema.GatewayRecord{Header: schema.NewHeader(), HostGateway: g},
		clientv3.WithLease(lease))
	return err
}

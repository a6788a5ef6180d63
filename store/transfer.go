package store

import (
	"context"
	"net/netip"

	"github.com/google/uuid"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Transfer is a download or an upload that needs an owner.
type Transfer = schema.Transfer

// TransferOwner says where the owner of a transfer waits for the server.
type TransferOwner = schema.TransferOwner

// ReadableSnapshots returns the ID of a volume whose data the caller may read, and the volume's
// snapshots, the oldest first.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrConflict if the volume is being deleted; ErrUnavailable.
func (s *Store) ReadableSnapshots(ctx context.Context, idOrName string) (volumeID string, _ []Snapshot, _ error) {
	v, err := s.records.ReadForSnapshot(ctx, idOrName)
	if err != nil {
		return "", nil, err
	}
	return v.ID, v.Snapshots, nil
}

// OfferTransfer offers a transfer to the owners that wait at any server, and returns the first that
// accepts, or nil when ctx ends. The caller has checked the client's rights.
//
// Errors: ErrUnavailable.
func (s *Store) OfferTransfer(ctx context.Context, t Transfer) (owner *TransferOwner, _ error) {
	id := uuid.NewString()
	if err := s.putTransfer(ctx, schema.PrefixTransfers+id, &schema.TransferRecord{Header: schema.NewHeader(), Transfer: t}); err != nil {
		return nil, err
	}
	defer s.dropTransfer(ctx, id)
	s.view.core.AwaitChange(ctx, transferWaits(t.VolumeID), func(_ *view.VolumeRow) bool {
		if row, ok := s.view.t.transfers[id]; ok {
			owner = row.rec.Owner
		}
		return owner != nil
	})
	return owner, nil
}

// putTransfer waits for etcd even if the client gives up, because only then can the record be removed again.
func (s *Store) putTransfer(ctx context.Context, key string, rec *schema.TransferRecord) error {
	ctx, cancel := s.db.Deadline(context.WithoutCancel(ctx))
	defer cancel()
	return s.db.Run(ctx, "a transfer of volume "+rec.VolumeID, func(ctx context.Context, tx *txn.Txn) error {
		tx.If(txn.HasRevision(key, 0))
		tx.PutShared(key, rec, s.snapshotLease)
		return tx.Try(ctx)
	})
}

func (s *Store) dropTransfer(ctx context.Context, id string) {
	ctx, cancel := s.db.Deadline(context.WithoutCancel(ctx))
	defer cancel()
	if _, err := s.client.Delete(ctx, schema.PrefixTransfers+id); err != nil {
		s.log.Debug("could not remove the offer of a transfer; it will expire", "transfer", id, "error", err)
	}
}

// AcceptTransfer makes the caller the owner of a transfer. It returns nil if the transfer is not
// offered to the caller, or no longer.
//
// Errors: ErrInvalid; ErrUnavailable.
func (s *Store) AcceptTransfer(ctx context.Context, by TransferTaker, transferID, address, key string) (*TransferOffer, error) {
	if at, err := netip.ParseAddrPort(address); err != nil || at.Addr().IsUnspecified() {
		return nil, refuse.Invalid("accept.address", "must be IP:PORT, not %q", refuse.Clip(address))
	}
	ctx, cancel := s.db.Deadline(ctx)
	defer cancel()
	row, err := txn.Get[schema.TransferRecord](ctx, s.db, schema.PrefixTransfers+transferID)
	if err != nil || !row.Exists() {
		return nil, err
	}
	rec := row.Rec
	offer := &TransferOffer{TransferID: transferID, Key: rec.Key}
	if rec.Owner != nil && rec.Owner.Key == key { // the request is repeated
		return offer, nil
	}
	s.view.core.RLock()
	name := s.view.t.takerOf(ctx, &rec, &by)
	s.view.core.RUnlock()
	if name == "" {
		return nil, nil
	}
	rec.Owner = &TransferOwner{Name: name, Address: address, Key: key}
	tx := s.db.Begin()
	tx.If(row.Unchanged())
	tx.Put(row.Key, &rec, clientv3.WithLease(row.Lease))
	if err := tx.Try(ctx); tx.Revision() == 0 {
		return nil, err
	}
	return offer, nil
}

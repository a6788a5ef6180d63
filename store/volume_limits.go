package store

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// VolumeLimits are the limits on a volume's clients. Gateways get them with the volume's hosts.
type VolumeLimits = schema.VolumeLimits

// SetLimits replaces a volume's limits.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrOlderServers; ErrConflict, also while a gateway of an older
// release serves the volume; ErrUnavailable.
func (s *Store) SetLimits(ctx context.Context, idOrName string, to VolumeLimits) error {
	switch {
	case to.IOPS < 0 || to.BytesPerSecond < 0 || to.BurstSeconds < 0:
		return refuse.Invalid("limits", "must not be negative")
	case to.BurstSeconds > 0 && to.IOPS == 0 && to.BytesPerSecond == 0:
		return refuse.Invalid("burst_seconds", "needs a limit: add iops or bytes_per_second")
	}
	return s.db.Run(ctx, "limits of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		h, err := s.records.ReadHosts(ctx, idOrName)
		if err != nil {
			return err
		}
		idOrName = h.ID // only once: another volume may take the name before a retry
		if err := h.Log.MayOwn(ctx); err != nil || h.Limits == to {
			return err
		}
		if err := s.checkLimitsHold(h); err != nil && to != (VolumeLimits{}) {
			return err
		}
		tx.Journal(s.records.EntryOfLog(h.Log, JournalEntry{
			Kind: JournalVolumeLimits, Volume: h.Rec.Name,
			Detail: fmt.Sprintf("to %s; before: %s", describeLimits(to), describeLimits(h.Limits)),
		}))
		tx.Put(schema.PrefixLimits+h.ID, schema.LimitsRecord{Header: schema.NewHeader(), VolumeLimits: to})
		tx.If(h.Unchanged()...)
		return tx.Commit(ctx)
	})
}

// checkLimitsHold returns an error if a running server or the volume's gateway would ignore limits.
func (s *Store) checkLimitsHold(h *records.Hosts) error {
	if err := s.view.core.RequireLevel(view.LimitsLevel); err != nil {
		return err
	}
	if h.Log.User().Gateway && h.Log.Rec.WriterLevel < view.ThrottlingLevel {
		return refuse.As(ErrConflict, "the gateway of volume %s is older than 0.10.0, "+
			"and would ignore limits: upgrade and restart the gateway", h.Rec.Name)
	}
	return nil
}

func describeLimits(l VolumeLimits) string {
	return words.Limits(l.IOPS, l.BytesPerSecond, l.BurstSeconds)
}

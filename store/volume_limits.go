package store

import (
	"cmp"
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
	if err := checkVolumeLimits(to); err != nil {
		return err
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
		if (h.Limits.Locked || to.Locked) && records.IsTenant(ctx) {
			return refuse.As(ErrForeignLog, "only an admin may lock the limits of volume %s, or change locked limits",
				h.Rec.Name)
		}
		if err := s.checkLimitsHold(h); err != nil && to != (VolumeLimits{}) {
			return err
		}
		tx.Journal(s.records.EntryOfLog(h.Log, JournalEntry{
			Kind: JournalVolumeLimits, Volume: h.Rec.Name,
			Detail: fmt.Sprintf("to %s; before: %s", describeLimits(to), describeLimits(h.Limits)),
		}))
		if err := s.putLimits(ctx, tx, h.ID, to); err != nil {
			return err
		}
		h.RaiseETag(tx)
		return tx.Commit(ctx)
	})
}

func checkVolumeLimits(l VolumeLimits) error {
	switch none := l.IOPS == 0 && l.BytesPerSecond == 0; {
	case l.IOPS < 0 || l.BytesPerSecond < 0 || l.BurstSeconds < 0:
		return refuse.Invalid("limits", "must not be negative")
	case none && l.BurstSeconds > 0:
		return refuse.Invalid("burst_seconds", "needs a limit: add iops or bytes_per_second")
	case none && l.Locked:
		return refuse.Invalid("locked", "needs a limit: add iops or bytes_per_second")
	}
	return nil
}

func (s *Store) putLimits(ctx context.Context, tx *txn.Txn, volumeID string, l VolumeLimits) error {
	tx.Put(schema.PrefixLimits+volumeID, schema.LimitsRecord{Header: schema.NewHeader(), VolumeLimits: l})
	if l.Locked {
		return s.useRelease11(ctx, tx, "a lock on limits")
	}
	return nil
}

// addFirstLimits stores the limits of a new volume. A clone gets the locked limits of its origin, unless an admin
// names others: a tenant could otherwise lift them with a clone.
func (s *Store) addFirstLimits(ctx context.Context, tx *txn.Txn, v *volumeCreation) error {
	to, none := v.wanted.Limits, VolumeLimits{}
	if v.from != nil {
		origin, err := txn.Get[schema.LimitsRecord](ctx, s.db, schema.PrefixLimits+v.rec.Origin.VolumeID)
		switch {
		case err != nil:
			return err
		case !origin.Rec.Locked:
		case to == none:
			to = origin.Rec.VolumeLimits
		case to != origin.Rec.VolumeLimits && records.IsTenant(ctx):
			return refuse.As(ErrForeignLog, "the limits of volume %s are locked, and its clones inherit them: "+
				"leave the limits out", v.rec.Origin.Volume)
		}
	}
	if to == none {
		return nil
	}
	return cmp.Or(s.view.core.RequireLevel(view.LimitsLevel), s.putLimits(ctx, tx, v.id, to))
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
	text := words.Limits(l.IOPS, l.BytesPerSecond, l.BurstSeconds)
	if l.Locked {
		text += " (locked)"
	}
	return text
}

package store

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// VolumeLimits are the limits on a volume's clients. Gateways get them with the volume's hosts.
type VolumeLimits = schema.VolumeLimits

// SetLimits replaces a volume's limits.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrConflict; ErrUnavailable.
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
		tx.Journal(s.records.EntryOfLog(h.Log, JournalEntry{
			Kind: JournalVolumeLimits, Volume: h.Rec.Name,
			Detail: fmt.Sprintf("to %s; before: %s", describeLimits(to), describeLimits(h.Limits)),
		}))
		putLimits(tx, h.ID, to)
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
	if to != none {
		putLimits(tx, v.id, to)
	}
	return nil
}

func putLimits(tx *txn.Txn, volumeID string, l VolumeLimits) {
	tx.Put(schema.PrefixLimits+volumeID, schema.LimitsRecord{Header: schema.NewHeader(), VolumeLimits: l})
}

func describeLimits(l VolumeLimits) string {
	text := words.Limits(l.IOPS, l.BytesPerSecond, l.BurstSeconds)
	if l.Locked {
		text += " (locked)"
	}
	return text
}

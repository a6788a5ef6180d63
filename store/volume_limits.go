package store

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// throttlingLevel is the first client level whose gateways obey limits.
const throttlingLevel = 2

// VolumeLimits are the limits on a volume's clients. Gateways get them with the volume's hosts.
type VolumeLimits = schema.VolumeLimits

// SetLimits replaces a volume's limits.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrOlderServers; ErrConflict, also while a gateway of an older
// release serves the volume; ErrUnavailable.
func (s *Store) SetLimits(ctx context.Context, idOrName string, to VolumeLimits) error {
	switch {
	case to.IOPS < 0 || to.BytesPerSecond < 0 || to.BurstSeconds < 0:
		return invalid("limits", "must not be negative")
	case to.BurstSeconds > 0 && to.IOPS == 0 && to.BytesPerSecond == 0:
		return invalid("burst_seconds", "needs a limit: add iops or bytes_per_second")
	}
	return s.db.Run(ctx, "limits of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		h, err := s.readHosts(ctx, idOrName)
		if err != nil {
			return err
		}
		idOrName = h.id // only once: another volume may take the name before a retry
		if err := h.log.mayOwn(ctx); err != nil || h.limits == to {
			return err
		}
		if err := s.checkLimitsHold(h); err != nil && to != (VolumeLimits{}) {
			return err
		}
		tx.Journal(s.entryOfLog(h.log, JournalEntry{
			Kind: JournalVolumeLimits, Volume: h.rec.Name,
			Detail: fmt.Sprintf("to %s; before: %s", describeLimits(to), describeLimits(h.limits)),
		}))
		tx.Put(schema.PrefixLimits+h.id, schema.LimitsRecord{Header: schema.NewHeader(), VolumeLimits: to})
		tx.If(h.unchanged()...)
		return tx.Commit(ctx)
	})
}

// checkLimitsHold returns an error if a running server or the volume's gateway would ignore limits.
func (s *Store) checkLimitsHold(h *hostEntries) error {
	if err := s.view.requireLevel(limitsLevel); err != nil {
		return err
	}
	if h.log.user().Gateway && h.log.rec.WriterLevel < throttlingLevel {
		return &messageError{ErrConflict, fmt.Sprintf("the gateway of volume %s is older than 0.10.0, "+
			"and would ignore limits: upgrade and restart the gateway", h.rec.Name)}
	}
	return nil
}

func describeLimits(l VolumeLimits) string {
	return words.Limits(l.IOPS, l.BytesPerSecond, l.BurstSeconds)
}

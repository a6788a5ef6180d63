package store

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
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
	ctx, cancel := s.call(ctx)
	defer cancel()
	return etcd.Retry(ctx, fmt.Errorf("limits of volume %s: %w", idOrName, ErrConflict), func() (bool, error) {
		h, err := s.readHosts(ctx, idOrName)
		if err != nil {
			return false, err
		}
		idOrName = h.id // only once: another volume may take the name before a retry
		if err := h.log.mayOwn(ctx); err != nil || h.limits == to {
			return err == nil, err
		}
		if err := s.checkLimitsHold(h); err != nil && to != (VolumeLimits{}) {
			return false, err
		}
		journalOp, err := s.logJournalOp(ctx, h.log, JournalEntry{
			Kind: JournalVolumeLimits, Volume: h.rec.Name,
			Detail: fmt.Sprintf("to %s; before: %s", describeLimits(to), describeLimits(h.limits)),
		})
		if err != nil {
			return false, err
		}
		write := put(schema.PrefixLimits+h.id, schema.LimitsRecord{Header: schema.NewHeader(), VolumeLimits: to})
		_, ok, err := s.commit(ctx, h.unchanged(), []clientv3.Op{write, journalOp})
		return ok, err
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

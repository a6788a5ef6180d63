package store

import (
	"context"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
)

// Commands check for guests before they change or delete a volume's disk; see hostlist.List.User.
// The check in this file covers guests that a command can't detect.

// checkNoMigration returns an error while the gateway on the target of a live migration is running.
// Its guest may be connected although no process has the log open. A migration begins only while a
// gateway has the log open, so the caller's comparison of the writer guards the result.
func (s *Store) checkNoMigration(ctx context.Context, v *records.Volume) error {
	h, err := s.records.ReadHosts(ctx, v.ID)
	if err != nil {
		return err
	}
	if now := h.Now(); !now.Second || now.Gateway {
		return nil
	}
	return refuse.As(ErrConflict, "volume %s is being migrated from host %s to %s, so a guest may be connected to it: "+
		"stop the guest and its gateways, then run `graven volume release %[1]s --hostname %[3]s`", v.Rec.Name,
		h.List.Entries[0].Host, h.List.Entries[1].Host)
}

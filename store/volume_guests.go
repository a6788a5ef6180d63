package store

import (
	"context"
	"fmt"
)

// Commands look for guests themselves before they change or delete a volume's disk; see [hostlist.List.User]. This file is for those that don't, and
// for guests that they can't know of.

// noTarget returns an error while the gateway on the target of a live migration runs. Its guest may be connected although no process has the log.
// A migration begins only while one has, so the caller's comparison of the writer guards the answer.
func (s *Store) noTarget(ctx context.Context, v *volumeEntries) error {
	h, err := s.readHosts(ctx, v.id)
	if err != nil {
		return err
	}
	if now := h.now(); !now.Second || now.Gateway {
		return nil
	}
	return &worded{ErrConflict, fmt.Sprintf("volume %s is being migrated from host %s to %s, so a guest may be connected to it: "+
		"stop the guest and its gateways, then run `graven volume release %[1]s --hostname %[3]s`", v.rec.Name, h.list.Entries[0].Host, h.list.Entries[1].Host)}
}

// spareTarget refuses a command of an older release under the guest of a migration, since such a command does not say whether it changes the disk.
func (s *Store) spareTarget(ctx context.Context, o *opening, v *volumeEntries) error {
	if v == nil || o.req.Name != commandName || o.keepsClones {
		return nil
	}
	return s.noTarget(ctx, v)
}

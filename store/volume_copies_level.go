package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// Releases before 0.9.0 take a third copy for a spare, and remove it. So their clients may read such a volume, but may
// neither open it nor change its copies. They would take the objects in further parts for lost, so they
// may not even read a volume with several parts, or its clones. The version of the copy set's record stops their servers.

// checkServersFor returns an error if a running API server can't read the set's record.
func (v *View) checkServersFor(set *schema.CopySetRecord) error {
	if set.V == schema.Version {
		return nil
	}
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.t.requireSpreadLevel()
}

// checkClientLevel refuses a client that can't maintain the set.
func checkClientLevel(level int, name string, set *schema.CopySetRecord) error {
	if level >= set.ClientLevel() {
		return nil
	}
	if set.IsSpread() {
		return errPartsUnknown(name)
	}
	if set.Wanted() == newCopies {
		return &messageError{ErrInvalid, fmt.Sprintf("a copy of volume %s is moving between the disks of one daemon, which this program can't maintain: upgrade it to 0.9.0 or later, or wait", name)}
	}
	return &messageError{ErrInvalid, fmt.Sprintf("volume %s has %d copies, which this program can't maintain: upgrade it to 0.9.0 or later", name, set.Wanted())}
}

func errPartsUnknown(name string) error {
	return &messageError{ErrInvalid, fmt.Sprintf("volume %s, or its origin, has several parts, which this program can't read: upgrade it to 0.9.0 or later", name)}
}

// checkOriginsLevel refuses a client that can't read a volume's origins.
func (v *View) checkOriginsLevel(volumeID string, level int) error {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if level < schema.SpreadLevel && slices.ContainsFunc(v.t.originIDs(volumeID), func(id string) bool { return len(v.t.setsOf(id)) > 1 }) {
		return errPartsUnknown(v.t.volumeName(volumeID, ""))
	}
	return nil
}

// protectCopies refuses the open of a volume by such a client, before that client fences the running gateway.
func (s *Store) protectCopies(ctx context.Context, tx *txn.Txn, o *opening, v *volumeEntries) error {
	if v == nil || !o.req.Volume {
		return nil
	}
	if err := checkFormatLevel(o.req.ClientLevel, v.rec.Name, v.rec.InitialFormat); err != nil || !v.rec.UsesStoreDisks() || o.req.ClientLevel >= schema.SpreadLevel {
		return err
	}
	stored, err := txn.Get[schema.CopySetRecord](ctx, s.db, schema.PrefixCopies+v.id)
	if err != nil {
		return err
	}
	tx.If(stored.Unchanged())
	return cmp.Or(checkClientLevel(o.req.ClientLevel, v.rec.Name, &stored.Rec), s.view.checkOriginsLevel(v.id, o.req.ClientLevel))
}

// checkWriterLevel returns an error if the volume's writer, which may have lost its lease, can't maintain the set.
func (l *logEntries) checkWriterLevel(v *volumeEntries, set *schema.CopySetRecord) error {
	if l.writerRec == nil && l.unleased == nil || l.rec.WriterLevel >= set.ClientLevel() {
		return nil
	}
	return &messageError{ErrConflict, fmt.Sprintf("volume %s can't have %d copies yet: its gateway is older than 0.9.0, or was started before the API servers were upgraded; "+
		"upgrade and restart the gateway", v.rec.Name, set.Wanted())}
}

// CheckClientLevel returns ErrInvalid if a client of this level can't open the volume. Such a client must neither evict
// the volume's host, nor become the target of a live migration.
func (v *View) CheckClientLevel(idOrName string, level int) error {
	vol, _ := v.Volume(idOrName)
	return cmp.Or(checkFormatLevel(level, vol.Name, vol.InitialFormat), checkClientLevel(level, vol.Name, new(v.copySetOf(vol.VolumeID))), v.checkOriginsLevel(vol.VolumeID, level))
}

// checkNoTarget returns an error during a live migration, because the level of the target's gateway is not known.
func (s *Store) checkNoTarget(ctx context.Context, v *volumeEntries) error {
	h, err := s.readHosts(ctx, v.id)
	if err == nil && h.now().Second {
		return &messageError{ErrConflict, fmt.Sprintf("the guest of volume %s is migrating: repeat this when the migration has ended", v.rec.Name)}
	}
	return err
}

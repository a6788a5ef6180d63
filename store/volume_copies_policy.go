package store

import (
	"cmp"
	"context"
	"fmt"

	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// checkCopyCount accepts 0 for the default.
func checkCopyCount(field string, n int) error {
	if n != 0 && (n < schema.DefaultCopies || n > schema.MaxWanted) {
		return invalid(field, "must be %d or %d, not %d", schema.DefaultCopies, schema.MaxWanted, n)
	}
	return nil
}

// DefaultCopies returns how many copies a new volume on store disks gets, unless its request says so.
func (s *Store) DefaultCopies() int { return cmp.Or(s.opts.VolumeCopies, schema.DefaultCopies) }

// CopyPolicy is a change of the settings for a volume's copies on store disks. Zero values change nothing.
type CopyPolicy struct {
	Copies int
	// Locality says whether a copy follows the volume's gateway to its host.
	Locality *bool
}

// SetCopyPolicy changes these settings. The volume's gateway, or an agent, then adds or removes a copy.
//
// Errors: ErrInvalid; ErrNotFound; ErrForeignLog; ErrOlderServers; NoDiskError; ErrConflict, also while a gateway of
// an older release serves the volume; ErrUnavailable.
func (s *Store) SetCopyPolicy(ctx context.Context, idOrName string, p CopyPolicy) error {
	if err := checkCopyCount("copies", p.Copies); err != nil {
		return err
	}
	return s.db.Run(ctx, "copies of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.readVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		stored := txn.At[schema.CopySetRecord](schema.PrefixCopies + v.id)
		l, err := s.readLog(ctx, v.rec.LogID, stored)
		if err != nil {
			return err
		}
		if err := l.mayOwn(ctx); err != nil {
			return err
		}
		if !stored.Exists() {
			return invalid("volume", "must have the store %s: %s has no copies on the cluster's own disks", ClusterStore, v.rec.Name)
		}
		return s.trySetCopyPolicy(ctx, tx, v, l, stored, p)
	})
}

func (s *Store) trySetCopyPolicy(ctx context.Context, tx *txn.Txn, v *volumeEntries, l *logEntries, stored *txn.Row[schema.CopySetRecord], p CopyPolicy) error {
	set, before := stored.Rec, stored.Rec
	if set.Want(cmp.Or(p.Copies, set.Wanted())); p.Locality != nil {
		set.NoLocality = !*p.Locality
	}
	if set.Wanted() == before.Wanted() && set.NoLocality == before.NoLocality {
		return nil
	}
	set.Renumber() // a removal that was decided for the former count must fail
	if set.Wanted() > before.Wanted() {
		if err := cmp.Or(s.view.checkServersFor(&set), l.checkWriterLevel(v, &set), s.checkNoTarget(ctx, v), s.view.checkOrigins(v.rec.Origin, &set), s.view.checkRoomFor(&set)); err != nil {
			return err
		}
	}
	detail := fmt.Sprintf("wanted: %d copies", set.Wanted())
	if set.NoLocality {
		detail += ", without locality"
	}
	tx.Journal(s.entryOfLog(l, JournalEntry{Kind: JournalVolumeCopies, Volume: v.rec.Name, Detail: detail}))
	tx.If(l.log.Unchanged(), stored.Unchanged())
	tx.Put(stored.Key, set)
	return tx.Commit(ctx)
}

// checkRoomFor returns a NoDiskError if the copies that a set lacks can't be placed.
func (v *View) checkRoomFor(set *schema.CopySetRecord) (err error) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if lacking := set.Wanted() - len(set.Copies); lacking > 0 {
		_, err = v.t.place(set, lacking, placementHints{})
	}
	return err
}

// restoreCopyCount raises a volume's number of copies to the number in its description. A restored
// etcd may have forgotten that the volume got a third copy.
func (s *Store) restoreCopyCount(ctx context.Context, tx *txn.Txn, v *volumeEntries, described int) error {
	stored, err := txn.Get[schema.CopySetRecord](ctx, s.db, schema.PrefixCopies+v.id)
	if err != nil || !stored.Exists() {
		return err
	}
	set := stored.Rec
	if described <= set.Wanted() {
		return nil
	}
	set.Want(described)
	set.Renumber()
	tx.If(stored.Unchanged())
	tx.Put(stored.Key, set)
	return s.view.checkServersFor(&set)
}

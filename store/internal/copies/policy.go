package copies

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// CheckCopyCount accepts 0 for the default.
func CheckCopyCount(field string, n int) error {
	if n != 0 && (n < schema.DefaultCopies || n > schema.MaxWanted) {
		return refuse.Invalid(field, "must be %d or %d, not %d", schema.DefaultCopies, schema.MaxWanted, n)
	}
	return nil
}

// DefaultCopies returns how many copies a new volume on store disks gets, unless its request says so.
func (s *Service) DefaultCopies() int { return cmp.Or(s.settings.VolumeCopies, schema.DefaultCopies) }

// CopyPolicy is a change of the settings for a volume's copies on store disks. Zero values change nothing.
type CopyPolicy struct {
	Copies int
	// Locality says whether a copy follows the volume's gateway to its host.
	Locality *bool
}

// SetCopyPolicy changes these settings.
func (s *Service) SetCopyPolicy(ctx context.Context, idOrName string, p CopyPolicy) error {
	if err := CheckCopyCount("copies", p.Copies); err != nil {
		return err
	}
	return s.DB.Run(ctx, "copies of volume "+idOrName, func(ctx context.Context, tx *txn.Txn) error {
		v, err := s.ReadVolume(ctx, idOrName)
		if err != nil {
			return err
		}
		stored := txn.At[schema.CopySetRecord](schema.PrefixCopies + v.ID)
		l, err := s.ReadLog(ctx, v.Rec.LogID, stored)
		if err != nil {
			return err
		}
		if err := l.MayOwn(ctx); err != nil {
			return err
		}
		if !stored.Exists() {
			return refuse.Invalid("volume", "must have the store %s: %s has no copies on the cluster's own disks",
				schema.ClusterStore, v.Rec.Name)
		}
		return s.trySetCopyPolicy(ctx, tx, v, l, stored, p)
	})
}

func (s *Service) trySetCopyPolicy(
	ctx context.Context, tx *txn.Txn, v *records.Volume, l *records.Log, stored *txn.Row[schema.CopySetRecord],
	p CopyPolicy,
) error {
	set, before := stored.Rec, stored.Rec
	if set.Want(cmp.Or(p.Copies, set.Wanted())); p.Locality != nil {
		set.NoLocality = !*p.Locality
	}
	if set.Wanted() == before.Wanted() && set.NoLocality == before.NoLocality {
		return nil
	}
	set.Renumber() // a removal that was decided for the former count must fail
	if set.Wanted() > before.Wanted() {
		if err := cmp.Or(s.view.checkOrigins(v.Rec.Origin, &set), s.view.checkRoomFor(&set)); err != nil {
			return err
		}
	}
	detail := fmt.Sprintf("wanted: %d copies", set.Wanted())
	if set.NoLocality {
		detail += ", without locality"
	}
	tx.Journal(s.EntryOfLog(l, schema.JournalEntry{
		Kind: schema.JournalVolumeCopies, Volume: v.Rec.Name, Detail: detail,
	}))
	tx.If(l.Entry.Unchanged(), stored.Unchanged())
	tx.Put(stored.Key, set)
	v.RaiseETag(tx)
	return tx.Commit(ctx)
}

// checkRoomFor returns a NoDiskError if the copies that a set lacks can't be placed.
func (v *View) checkRoomFor(set *schema.CopySetRecord) (err error) {
	v.RLock()
	defer v.RUnlock()
	if lacking := set.Wanted() - len(set.Copies); lacking > 0 {
		_, err = v.t.place(set, lacking, PlacementHints{})
		if err != nil && v.t.diskIndex.FitsWithAllUp(v.t.placementRequest(set, lacking, PlacementHints{})) {
			return nil // the copy is built when its host is back
		}
	}
	return err
}

// RestoreCopyCount raises a volume's number of copies to the number in its description. A restored
// etcd may have forgotten that the volume got a third copy.
func (s *Service) RestoreCopyCount(ctx context.Context, tx *txn.Txn, v *records.Volume, described int) error {
	stored, err := txn.Get[schema.CopySetRecord](ctx, s.DB, schema.PrefixCopies+v.ID)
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
	return nil
}

// Settings are those of store.Options.
type Settings struct {
	VolumeCopies              int
	PartBytes                 int64
	RecoverAfter, ReportEvery time.Duration
}

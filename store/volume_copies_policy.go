package store

import (
	"cmp"
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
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
	ctx, cancel := s.call(ctx)
	defer cancel()
	return etcd.Retry(ctx, fmt.Errorf("copies of volume %s: %w", idOrName, ErrConflict), func() (bool, error) {
		v, err := s.readVolume(ctx, idOrName)
		if err != nil {
			return false, err
		}
		l, err := s.readLog(ctx, v.rec.LogID, schema.PrefixCopies+v.id)
		if err != nil {
			return false, err
		}
		if err := l.mayOwn(ctx); err != nil {
			return false, err
		}
		if !l.extra[0].Exists() {
			return false, invalid("volume", "must have the store %s: %s has no copies on the cluster's own disks", ClusterStore, v.rec.Name)
		}
		return s.trySetCopyPolicy(ctx, v, l, p)
	})
}

func (s *Store) trySetCopyPolicy(ctx context.Context, v *volumeEntries, l *logEntries, p CopyPolicy) (bool, error) {
	set, err := decodeEntry[schema.CopySetRecord](l.extra[0])
	if err != nil {
		return false, err
	}
	before := set
	if set.Want(cmp.Or(p.Copies, set.Wanted())); p.Locality != nil {
		set.NoLocality = !*p.Locality
	}
	if set.Wanted() == before.Wanted() && set.NoLocality == before.NoLocality {
		return true, nil
	}
	set.Renumber() // a removal that was decided for the former count must fail
	if set.Wanted() > before.Wanted() {
		if err := cmp.Or(s.view.checkServersFor(&set), l.checkWriterLevel(v, &set), s.checkNoTarget(ctx, v), s.view.checkOrigins(v.rec.Origin, &set), s.view.checkRoomFor(&set)); err != nil {
			return false, err
		}
	}
	detail := fmt.Sprintf("wanted: %d copies", set.Wanted())
	if set.NoLocality {
		detail += ", without locality"
	}
	journalOp, err := s.logJournalOp(ctx, l, JournalEntry{Kind: JournalVolumeCopies, Volume: v.rec.Name, Detail: detail})
	if err != nil {
		return false, err
	}
	_, ok, err := s.commit(ctx, []clientv3.Cmp{l.log.Unchanged(), l.extra[0].Unchanged()}, []clientv3.Op{put(l.extra[0].Key, set), journalOp})
	return ok, err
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

// restoreCopyCount returns the change that raises a volume's number of copies to the number in its description. A
// restored etcd may have forgotten that the volume got a third copy.
func (s *Store) restoreCopyCount(ctx context.Context, v *volumeEntries, described int) (setChange, error) {
	es, _, err := s.read(ctx, schema.PrefixCopies+v.id)
	if err != nil || !es[0].Exists() {
		return setChange{}, err
	}
	set, err := decodeEntry[schema.CopySetRecord](es[0])
	if err != nil || described <= set.Wanted() {
		return setChange{}, err
	}
	set.Want(described)
	set.Renumber()
	return setChange{[]clientv3.Cmp{es[0].Unchanged()}, []clientv3.Op{put(es[0].Key, set)}}, s.view.checkServersFor(&set)
}

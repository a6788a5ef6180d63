package store

import (
	"cmp"
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/schema"
)

// DrainDisk moves all copies off one store disk of a daemon, or with drain false ends that. It is idempotent.
//
// Errors: ErrInvalid; ErrNotFound; ErrOlderServers; ErrConflict; ErrUnavailable.
func (s *Store) DrainDisk(ctx context.Context, daemonID string, number int, drain bool) error {
	return s.changeDisk(ctx, daemonID, number, func(_ *tables, key string, rec *schema.DiskRecord) (ops []clientv3.Op, what string, err error) {
		if rec.Draining == drain {
			return nil, "", nil
		}
		if rec.Draining, what = drain, "draining"; !drain {
			what = "no longer draining"
		}
		return []clientv3.Op{put(key, rec)}, what, nil
	})
}

// ForgetDisk deletes the record of a store disk that its daemon no longer offers, and that no volume uses.
//
// Errors: those of DrainDisk.
func (s *Store) ForgetDisk(ctx context.Context, daemonID string, number int) error {
	return s.changeDisk(ctx, daemonID, number, func(t *tables, key string, rec *schema.DiskRecord) ([]clientv3.Op, string, error) {
		name, why := diskName(daemonID, number), ""
		switch volumes := t.volumeIDsOn(rec.DiskID); {
		case len(volumes) > 0 && t.diskOwners[rec.DiskID] == name:
			why = fmt.Sprintf("it has a copy of %s; run `graven store drain %s:%d --wait`", t.titleOfVolume(volumes[0]), daemonID, number)
		case t.offers(name):
			why = fmt.Sprintf("the agent uses it; remove %s from its store-dir, and restart it", rec.Dir)
		default:
			return []clientv3.Op{clientv3.OpDelete(key), clientv3.OpDelete(schema.PrefixDiskChanges + name)}, "forgotten", nil
		}
		return nil, "", &messageError{ErrConflict, fmt.Sprintf("store disk %s:%d can't be forgotten: %s", daemonID, number, why)}
	})
}

// diskChange returns the operations for a disk's record, and a text for the journal.
type diskChange func(t *tables, key string, rec *schema.DiskRecord) (ops []clientv3.Op, what string, err error)

func (s *Store) changeDisk(ctx context.Context, daemonID string, number int, change diskChange) error {
	if err := checkID("daemon_id", daemonID); err != nil {
		return err
	}
	ctx, cancel := s.call(ctx)
	defer cancel()
	title := fmt.Sprintf("store disk %s:%d", daemonID, number)
	return etcd.Retry(ctx, fmt.Errorf("%s: %w", title, ErrConflict), func() (bool, error) {
		es, seen, err := s.read(ctx, schema.PrefixDisks+diskName(daemonID, number))
		if err != nil {
			return false, err
		}
		if !es[0].Exists() || number < 1 {
			return false, &messageError{ErrNotFound, fmt.Sprintf("there is no %s; `graven df` lists the disks", title)}
		}
		rec, err := decodeEntry[schema.DiskRecord](es[0])
		if err = cmp.Or(err, s.view.WaitRevision(ctx, seen)); err != nil {
			return false, err
		}
		s.view.mu.RLock()
		ops, what, err := change(s.view.t, es[0].Key, &rec)
		err = cmp.Or(err, s.view.t.requireSpreadLevel())
		s.view.mu.RUnlock()
		if err != nil || ops == nil {
			return true, err
		}
		entry, err := s.journalOp(ctx, signed(ctx, JournalEntry{Kind: JournalVolumeCopies, DaemonID: daemonID, Detail: title + " is " + what}))
		if err != nil {
			return false, err
		}
		cmps := []clientv3.Cmp{es[0].Unchanged()}
		if ops[0].IsDelete() {
			cmps = append(cmps, nothingNewer(schema.PrefixCopies, seen))
		}
		_, ok, err := s.commit(ctx, cmps, append(ops, entry))
		return ok, err
	})
}

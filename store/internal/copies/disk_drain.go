package copies

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// DrainDisk moves all copies off one store disk of a daemon, or with drain false ends that.
func (s *Service) DrainDisk(ctx context.Context, daemonID string, number int, drain bool) error {
	return s.changeDisk(ctx, daemonID, number,
		func(_ *Table, key string, rec *schema.DiskRecord) (ops []clientv3.Op, what string, err error) {
			if rec.Draining == drain {
				return nil, "", nil
			}
			if rec.Draining, what = drain, "draining"; !drain {
				what = "no longer draining"
			}
			return []clientv3.Op{txn.Put(key, rec)}, what, nil
		})
}

// ForgetDisk deletes the record of a store disk that its daemon no longer offers, and that no volume uses.
func (s *Service) ForgetDisk(ctx context.Context, daemonID string, number int) error {
	return s.changeDisk(ctx, daemonID, number,
		func(t *Table, key string, rec *schema.DiskRecord) ([]clientv3.Op, string, error) {
			name, why := DiskName(daemonID, number), ""
			switch volumes := t.volumeIDsOn(rec.DiskID); {
			case len(volumes) > 0 && t.diskOwners[rec.DiskID] == name:
				why = fmt.Sprintf("it has a copy of %s; run `graven store drain %s:%d --wait`",
					t.TitleOfVolume(volumes[0]), daemonID, number)
			case t.Offers(name):
				why = fmt.Sprintf("the agent uses it; remove %s from its store-dir, and restart it", rec.Dir)
			default:
				return []clientv3.Op{clientv3.OpDelete(key), clientv3.OpDelete(schema.PrefixDiskChanges + name)}, "forgotten", nil
			}
			return nil, "", refuse.As(refuse.ErrConflict, "store disk %s:%d can't be forgotten: %s", daemonID, number,
				why)
		})
}

// diskChange returns the operations for a disk's record, and a text for the journal.
type diskChange func(t *Table, key string, rec *schema.DiskRecord) (ops []clientv3.Op, what string, err error)

func (s *Service) changeDisk(ctx context.Context, daemonID string, number int, change diskChange) error {
	if err := refuse.CheckID("daemon_id", daemonID); err != nil {
		return err
	}
	title := fmt.Sprintf("store disk %s:%d", daemonID, number)
	return s.DB.Run(ctx, title, func(ctx context.Context, tx *txn.Txn) error {
		disk := txn.At[schema.DiskRecord](schema.PrefixDisks + DiskName(daemonID, number))
		at, err := s.DB.Load(ctx, disk)
		if err != nil {
			return err
		}
		if !disk.Exists() || number < 1 {
			return refuse.As(refuse.ErrNotFound, "there is no %s; `graven df` lists the disks", title)
		}
		if err := s.view.WaitRevision(ctx, at.Revision); err != nil {
			return err
		}
		s.view.RLock()
		ops, what, err := change(s.view.t, disk.Key, &disk.Rec)
		s.view.RUnlock()
		if err != nil || ops == nil {
			return err
		}
		tx.Journal(schema.JournalEntry{
			Kind: schema.JournalVolumeCopies, DaemonID: daemonID, Detail: title + " is " + what,
		})
		tx.If(disk.Unchanged())
		if ops[0].IsDelete() {
			tx.If(txn.NothingNewer(schema.PrefixCopies, at.Revision))
		}
		tx.Do(ops...)
		return tx.Commit(ctx)
	})
}
